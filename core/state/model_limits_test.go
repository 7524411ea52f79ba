package state

import (
	"bytes"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// specifyLimits gives a cluster limits of every kind. modelLimits says in plain words what
// they mean.
func specifyLimits(s *core.ClusterSpec) {
	memory := uint64(150)
	s.QOS = []core.QOS{{Name: "small", Limits: core.Limits{
		Group:   core.Bounds{CPUs: most(6)},
		PerUser: core.Bounds{Jobs: most(2), Submitted: most(25)},
	}}}
	s.Accounts = []core.Account{
		{Name: "top", Limits: core.Limits{Group: core.Bounds{Nodes: most(5)}}},
		{Name: "low", Parent: "top", Limits: core.Limits{PerUser: core.Bounds{MemoryMiB: &memory}}},
	}
	s.Licenses, s.Jobs.DenyOnLimit = "matlab:2", new(true)
}

// modelLimit is the most that elements which are alike may take together.
type modelLimit struct {
	most   uint64
	queued bool // also by those that wait
	covers func(*core.JobSpec) bool
	alike  func(a, b *core.JobSpec) bool
	amount func(*core.JobSpec) uint64
}

func modelLimits() []modelLimit {
	everybody := func(_, _ *core.JobSpec) bool { return true }
	sameUser := func(a, b *core.JobSpec) bool { return a.User == b.User }
	small := func(s *core.JobSpec) bool { return s.QOS == "small" }
	one := func(*core.JobSpec) uint64 { return 1 }
	return []modelLimit{
		{6, false, small, everybody, func(s *core.JobSpec) uint64 { return uint64(s.Tasks * s.CPUsPerTask) }},
		{2, false, small, sameUser, one},
		{25, true, small, sameUser, one},
		{150, false, func(s *core.JobSpec) bool { return s.Account == "low" }, sameUser, func(s *core.JobSpec) uint64 { return uint64(s.Nodes) * s.MemoryMiB }},
		{2, false, func(s *core.JobSpec) bool { return s.On().Licenses != "" }, everybody, func(s *core.JobSpec) uint64 { return uint64(s.On().Licenses.Count("matlab")) }},
	}
}

// taken counts what is taken of a limit that a job comes under.
func (m *model) taken(l *modelLimit, job *core.JobSpec) uint64 {
	var sum uint64
	for _, e := range m.elements {
		if l.covers(e.spec) && l.alike(e.spec, job) && (e.state.Allocated() || l.queued && !e.state.Terminal()) {
			sum += l.amount(e.spec)
		}
	}
	return sum
}

// exceeds reports whether a job that starts would exceed a limit.
func (m *model) exceeds(job *core.JobSpec, nodes []string) bool {
	inUse := slices.Clone(nodes) // every job is below the account top
	for _, e := range m.elements {
		if e.state.Allocated() {
			inUse = append(inUse, e.nodes...)
		}
	}
	slices.Sort(inUse)
	return m.limits != nil && len(slices.Compact(inUse)) > 5 || slices.ContainsFunc(m.limits, func(l modelLimit) bool {
		return !l.queued && l.covers(job) && m.taken(&l, job)+l.amount(job) > l.most
	})
}

// enrolls returns the kind of the error that keeps jobs out of the queue, or nil.
func (m *model) enrolls(jobs []core.Submission) any {
	for i := range jobs {
		spec := &jobs[i].Spec
		for _, l := range m.limits {
			if !l.queued && l.covers(spec) && l.amount(spec) > l.most {
				return core.Denied
			}
		}
		for _, l := range m.limits {
			if !l.queued || !l.covers(spec) {
				continue
			}
			before := uint64(0)
			for _, other := range jobs[:i+1] {
				if l.covers(&other.Spec) && l.alike(&other.Spec, spec) {
					before += uint64(jobsOf(&other.Spec))
				}
			}
			if m.taken(&l, spec)+before > l.most {
				return core.Exhausted
			}
		}
	}
	return nil
}

func jobsOf(spec *core.JobSpec) uint32 {
	if spec.Array == nil {
		return 1
	}
	return spec.Array.Indices.Len()
}

// limit makes a random job come under the limits.
func (r *random) limit(spec *core.JobSpec) {
	spec.Account = pick(r, []string{"top", "low"})
	spec.QOS = pick(r, []string{"", "small", "small"})
	if spec.Terms == nil && r.IntN(4) == 0 {
		spec.Terms = &core.Terms{Licenses: pick(r, []core.Gres{"matlab:1", "matlab:2"})}
	}
}

// usageOf writes what a view counts of each limit.
func usageOf(v *View) []Usage {
	var list []Usage
	for u := range v.Usage() {
		list = append(list, *u)
	}
	return list
}

// TestUsageIsCountedAnewWithTheLimits changes limits while jobs come and go, and restores the
// state now and then.
func TestUsageIsCountedAnewWithTheLimits(t *testing.T) {
	source := newRandom(t)
	source.limits = true
	r := newReplica(t)
	r.specify(specifyLimits)
	for i := range 400 {
		r.apply(source.entry(t, r.View())...)
		if i%20 == 0 {
			r.specify(func(s *core.ClusterSpec) {
				specifyLimits(s)
				s.QOS[0].Limits.Group = core.Bounds{Nodes: most(uint32(source.IntN(9)))}
				s.Accounts[1].Limits.Group.Jobs = most(uint32(i))
			})
		}
		plain := newView(db.State{Head: db.Head{InUse: db.CountUsage(r.View().state.Read(), r.View().state.Tables.Jobs, r.View().state.Rules)}})
		want(t, "usage", usageOf(r.View()), usageOf(plain))
		if t.Failed() {
			t.Fatalf("after entry %d", r.index)
		}
	}
	copied := New()
	if err := copied.Restore(bytes.NewReader(snapshot(t, r.Store))); err != nil {
		t.Fatal(err)
	}
	want(t, "usage of the restored state", usageOf(copied.View()), usageOf(r.View()))
	if len(usageOf(copied.View())) == 0 {
		t.Error("nothing is taken of any limit: it proves little")
	}
}
