package state

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// costly are requests whose Apply could take quadratic time. Each prepares a state of size n and returns a command of
// size n.
var costly = []struct {
	name    string
	prepare func(r *replica, n int) core.Command
}{
	{"specification of many users", func(r *replica, n int) core.Command {
		r.specify(func(s *core.ClusterSpec) { *s = siteOf(n) })
		return r.replacement(func(s *core.ClusterSpec) { s.Priority.Age++ })
	}},
	{"specification with a long queue", func(r *replica, n int) core.Command {
		r.specify(func(s *core.ClusterSpec) { *s = siteOf(n) })
		r.submitMany(5*n, func(i int, s *core.JobSpec) { s.User = userName(i % n) })
		return r.replacement(func(s *core.ClusterSpec) { s.Priority.Age++ })
	}},
	{"first accounts for a queue", func(r *replica, n int) core.Command {
		r.submitMany(n, func(i int, s *core.JobSpec) { s.User = userName(i) })
		return r.replacement(func(s *core.ClusterSpec) {
			for i := range n {
				s.Accounts = append(s.Accounts, core.Account{Name: userName(i), Limits: core.Limits{Group: core.Bounds{Submitted: most(9)}}})
			}
		})
	}},
	{"partitions of all nodes", func(r *replica, n int) core.Command {
		return r.replacement(func(s *core.ClusterSpec) {
			for i := range n / 40 {
				s.Partitions = append(s.Partitions, core.Partition{Name: fmt.Sprint("p", i), Nodes: fmt.Sprintf("n[1-%d]", n/2)})
			}
		})
	}},
	{"simultaneous reservations", func(r *replica, n int) core.Command {
		return r.replacement(func(s *core.ClusterSpec) {
			for i := range n / 40 {
				s.Reservations = append(s.Reservations, core.Reservation{
					Name: fmt.Sprint("r", i), Nodes: fmt.Sprintf("r%dn[1-128]", i), Start: start, End: start.Add(time.Hour), Users: []string{"ann"},
				})
			}
		})
	}},
	{"submissions that exclude many nodes", func(r *replica, n int) core.Command {
		jobs := manySpecs(n / 40)
		for i := range jobs {
			jobs[i].Terms = &core.Terms{Exclude: fmt.Sprintf("x[%d-%d]", i, n/2)}
		}
		return submission("large", jobs...)
	}},
	{"starts that exclude many nodes", func(r *replica, n int) core.Command {
		r.addNode("n1", 1<<16, 1<<30)
		var plan core.Plan
		for _, id := range r.submitMany(n/40, func(i int, s *core.JobSpec) { s.Terms = &core.Terms{Exclude: fmt.Sprintf("x[%d-%d]", i, n/2)} }) {
			plan.Starts = append(plan.Starts, core.Start{Job: id, Nodes: []string{"n1"}})
		}
		return core.ApplyPlan{Plan: plan}
	}},
	{"update that excludes many nodes", func(r *replica, n int) core.Command {
		r.submitMany(n/40, func(int, *core.JobSpec) {})
		return core.UpdateJobs{JobSelection: allPending, Changes: core.JobChanges{Exclude: new(fmt.Sprintf("x[1-%d]", n/2))}, By: "root"}
	}},
	{"cancel of a long queue", func(r *replica, n int) core.Command {
		r.submitMany(5*n, func(int, *core.JobSpec) {})
		return core.CancelJobs{JobSelection: allPending, By: "root"}
	}},
	{"cancel by many names", func(r *replica, n int) core.Command {
		r.submitMany(n, func(i int, s *core.JobSpec) { s.Name = userName(i) })
		var filter core.JobFilter
		for i := range n {
			filter.Names = append(filter.Names, userName(n+i))
		}
		return core.CancelJobs{JobSelection: core.JobSelection{Filter: filter}, By: "root"}
	}},
	{"cancel of every other element", func(r *replica, n int) core.Command {
		return core.CancelJobs{JobSelection: elementsOf(r.submitArray(n/2, nil), n/2, 2), By: "root"}
	}},
	{"submissions that depend on an array", func(r *replica, n int) core.Command {
		array, jobs := r.submitSplitArray(n), manySpecs(n/10)
		for i := range jobs {
			jobs[i].Terms = &core.Terms{Dependencies: []core.Dependency{{Kind: core.AfterOK, On: core.JobRef{ID: array}}}}
		}
		return submission("large", jobs...)
	}},
	{"cancel of an array with counterparts", func(r *replica, n int) core.Command {
		array := r.submitSplitArray(n)
		r.submitArray(n, &core.Terms{Dependencies: []core.Dependency{{Kind: core.AfterCorr, On: core.JobRef{ID: array}}}})
		return core.CancelJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: array}}}, By: "root"}
	}},
	{"cancel of an array with dependents", func(r *replica, n int) core.Command {
		array := r.submitSplitArray(n)
		r.submitMany(n/40, func(_ int, s *core.JobSpec) {
			s.Name, s.Terms = "dependent", &core.Terms{Dependencies: []core.Dependency{{Kind: core.AfterAny, On: core.JobRef{ID: array}}}}
		})
		return core.CancelJobs{JobSelection: elementsOf(array, n-1, 1), By: "root"}
	}},
	{"cancel of jobs named like an array", func(r *replica, n int) core.Command {
		r.submitSplitArray(n)
		var selection core.JobSelection
		for _, id := range r.submitMany(n/10, func(int, *core.JobSpec) {}) {
			selection.Refs = append(selection.Refs, core.JobRef{ID: id})
		}
		return core.CancelJobs{JobSelection: selection, By: "root"}
	}},
}

var allPending = core.JobSelection{Filter: core.JobFilter{States: []core.JobState{core.JobPending}}}

func userName(i int) string { return fmt.Sprintf("u%05d", i) }

// siteOf returns a specification as an import writes it: each partition but the default denies most users.
func siteOf(users int) core.ClusterSpec {
	limits := core.Limits{Group: core.Bounds{Submitted: most(1 << 30)}}
	s := core.ClusterSpec{Accounts: []core.Account{{Name: "top", Limits: limits}}}
	for i := range 20 {
		s.Accounts = append(s.Accounts, core.Account{Name: fmt.Sprint("a", i), Parent: "top", Limits: limits})
	}
	var names []string
	for i := range users {
		names = append(names, userName(i))
		s.Users = append(s.Users, core.User{Name: names[i], Accounts: []core.Membership{{Account: fmt.Sprint("a", i%20)}}})
	}
	s.Partitions = []core.Partition{{Name: core.DefaultPartition, Default: true, Allow: core.Access{Users: names}}}
	for i := range 7 {
		s.Partitions = append(s.Partitions, core.Partition{Name: fmt.Sprint("p", i), Deny: core.Access{Users: names[1:]}})
	}
	return s
}

func (r *replica) replacement(change func(*core.ClusterSpec)) core.ReplaceSpec {
	spec, index := r.View().Spec()
	change(&spec)
	return core.ReplaceSpec{Spec: spec, Seen: index, By: "root", Bills: true}
}

func (r *replica) submitMany(n int, change func(int, *core.JobSpec)) (ids []core.JobID) {
	for len(ids) < n {
		jobs := manySpecs(min(n-len(ids), core.MaxSubmissions))
		for i := range jobs {
			change(len(ids)+i, &jobs[i])
		}
		ids = append(ids, r.submit(jobs...)...)
	}
	return ids
}

func (r *replica) submitArray(n int, terms *core.Terms) core.JobID {
	spec := job()
	spec.Array, _ = core.ParseArray(fmt.Sprint("0-", n-1))
	spec.Terms = terms
	return r.submit(spec)[0]
}

// submitSplitArray submits an array whose elements each have a record.
func (r *replica) submitSplitArray(n int) core.JobID {
	id := r.submitArray(n, nil)
	one[core.Controlled](r, core.HoldJobs{JobSelection: elementsOf(id, n, 1), Hold: core.HeldByUser, By: "root"})
	return id
}

func elementsOf(array core.JobID, n, step int) (s core.JobSelection) {
	for i := 0; i < n; i += step {
		s.Refs = append(s.Refs, core.JobRef{ID: array, Index: new(uint32(i))})
	}
	return s
}

// applyCostly applies a command that must be accepted, and returns the bytes that this allocates.
func (r *replica) applyCostly(entry [][]byte) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	results, err := r.Apply(r.index+1, r.now, entry)
	runtime.ReadMemStats(&after)
	if err != nil {
		r.t.Fatal(err)
	}
	if refused, ok := results[0].(error); ok {
		r.t.Fatal(refused)
	}
	return after.TotalAlloc - before.TotalAlloc
}

// Allocations stand in for time, which a busy machine distorts.
func TestApplyCostIsLinear(t *testing.T) {
	testenv.Slow(t)
	for _, request := range costly {
		t.Run(request.name, func(t *testing.T) {
			allocated := func(n int) uint64 {
				r := newReplica(t)
				return r.applyCostly(encode(t, request.prepare(r, n)))
			}
			if small, large := allocated(400), allocated(1600); large > 8*small {
				t.Errorf("four times the size allocates %d bytes instead of %d", large, small)
			}
		})
	}
}

func TestApplyCountsItsProgress(t *testing.T) {
	r := newReplica(t)
	r.submitMany(100, func(int, *core.JobSpec) {})
	for _, command := range []core.Command{
		r.replacement(func(s *core.ClusterSpec) { s.Priority.Age++ }),
		core.CancelJobs{JobSelection: core.JobSelection{Filter: core.JobFilter{Names: []string{"none"}}}, By: "root"},
	} {
		before := r.Progress()
		if r.apply(command); r.Progress() < before+100 {
			t.Errorf("%T looked at 100 jobs in %d steps", command, r.Progress()-before)
		}
	}
}

// The hash of an array with many ranges is deferred.
func TestDigestOfAFragmentedArray(t *testing.T) {
	r := newReplica(t)
	array := r.submitArray(200, nil)
	for _, step := range []int{4, 2} {
		one[core.Controlled](r, core.CancelJobs{JobSelection: elementsOf(array, 200, step), By: "root"})
		var saved bytes.Buffer
		snapshot, err := r.Snapshot()
		if err == nil {
			_, err = snapshot.WriteTo(&saved)
		}
		restored := New()
		if err := errors.Join(err, restored.Restore(&saved)); err != nil {
			t.Fatal(err)
		}
		want(t, "digest", r.View().Digest(), restored.View().Digest())
	}
}

func TestCheckCost(t *testing.T) {
	r := newReplica(t)
	array := r.submitSplitArray(100)
	jobs := func(n int, terms core.Terms) core.Command {
		spec := job()
		spec.Array, _ = core.ParseArray("0-99999")
		spec.Terms = &terms
		return submission("key", slices.Repeat([]core.JobSpec{spec}, n)...)
	}
	partitions := func(list func(i int) string) core.Command {
		return core.Audited{Command: r.replacement(func(s *core.ClusterSpec) {
			for i := range 500 {
				s.Partitions = append(s.Partitions, core.Partition{Name: fmt.Sprint("p", i), Nodes: list(i)})
			}
		})}
	}
	update := func(list string) core.Command {
		return core.UpdateJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: array}}}, Changes: core.JobChanges{NodeList: &list}}
	}
	for name, test := range map[string]struct {
		command core.Command
		says    string
	}{
		"long exclusions":     {jobs(10_000, core.Terms{Exclude: "n[1-65536]"}), ""},
		"repeated exclusions": {jobs(1, core.Terms{Exclude: strings.Repeat("n[1-65536],", 300) + "n1"}), "request too large"},
		"one long node list":  {jobs(1, core.Terms{NodeList: "n[1-65536]"}), ""},
		"many long lists":     {jobs(100, core.Terms{NodeList: "n[1-65536]"}), "request too large"},
		"a mistyped list":     {jobs(100, core.Terms{Exclude: "n[1-2"}), "is not closed"},
		"many counterparts":   {jobs(100, core.Terms{Dependencies: []core.Dependency{{Kind: core.AfterCorr, On: core.JobRef{ID: array}}}}), "request too large"},
		"equal partitions":    {partitions(func(int) string { return "n[1-10000]" }), ""},
		"distinct partitions": {partitions(func(i int) string { return fmt.Sprintf("n[%d-10000]", i) }), "specification too large"},
		"a short update":      {update("n[1-100]"), ""},
		"a long update":       {update("n[1-65536]"), "request too large"},
	} {
		if err := r.View().CheckCost(test.command); (err == nil) != (test.says == "") || err != nil && !strings.Contains(err.Error(), test.says) {
			t.Errorf("%s: %v, want %q", name, err, test.says)
		}
	}
}

// BenchmarkCostlyRequests applies each as one command, as the log of an older leader may have it.
func BenchmarkCostlyRequests(b *testing.B) {
	for _, request := range costly {
		b.Run(request.name, func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				r := newReplica(b)
				entry := encode(b, request.prepare(r, 20_000))
				b.StartTimer()
				r.applyCostly(entry)
			}
		})
	}
}
