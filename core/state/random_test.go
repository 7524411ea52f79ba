package state

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

var seedFlag = flag.Uint64("seed", 0, "seed of the random tests; 0 draws one")

// newRandom returns a source of random commands and prints its seed.
func newRandom(t testing.TB) *random {
	seed := *seedFlag
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("to see this again: go test ./core/state -run '^%s$' -seed %d", t.Name(), seed)
	return &random{Rand: rand.New(rand.NewPCG(seed, 0))}
}

// random makes commands that often succeed, and often do not, in a given state.
type random struct {
	*rand.Rand
	keys    int
	plugins bool // commands about plugins too, of which the model knows nothing
	limits  bool // jobs come under the limits of specifyLimits
	tiers   bool // jobs are in the partitions of specifyTiers
}

var (
	nodeNames  = []string{"n1", "n10", "n2", "n3", "n4"}
	arrayTexts = []string{"0", "0-3", "1,3,5-6", "0-5%2", "2-6:2%1"}
	endStates  = []core.JobState{
		core.JobCompleted, core.JobFailed, core.JobTimeout, core.JobCancelled, core.JobOutOfMemory, core.JobNodeFail,
	}
)

func pick[T any](r *random, from []T) T { return from[r.IntN(len(from))] }

// entry returns up to six commands for the state of v.
func (r *random) entry(t testing.TB, v *View) []core.Command {
	commands := make([]core.Command, 0, 6)
	for range r.IntN(7) {
		commands = append(commands, r.command(t, v))
	}
	return commands
}

func (r *random) command(t testing.TB, v *View) core.Command {
	if r.plugins && r.IntN(5) == 0 {
		return r.pluginCommand()
	}
	if r.plugins && r.IntN(50) == 0 {
		if r.IntN(4) == 0 {
			return core.RecordMail{Index: v.Index(), Until: v.Time()}
		}
		seen := v.SharedSettings().Version + uint64(r.IntN(4)/3)
		return core.PublishSettings{Seen: seen, ID: fmt.Sprint(r.Int()), Text: pick(r, nodeNames), Rollback: r.IntN(3) == 0, By: "root"}
	}
	if r.plugins && r.IntN(20) == 0 {
		return r.dataCommand(v)
	}
	switch n := r.IntN(100); {
	case n < 14:
		return r.submitJobs(t, v)
	case n < 48:
		return core.ApplyPlan{Plan: r.plan(v)}
	case n < 70:
		return r.reportJobs(v)
	case n < 87:
		return r.controlJobs(v)
	case n < 91:
		return core.RegisterNode{Name: pick(r, nodeNames), Agent: fmt.Sprint(r.IntN(9)), Capacity: core.Resources{
			CPUs: uint32(r.IntN(30)), MemoryMiB: uint64(r.IntN(3000)), Gres: pick(r, []core.Gres{"", "gpu:2", "gpu:5"}),
		}, Labels: map[string]string{"a": "1", "b": fmt.Sprint(r.IntN(3)), "c": "3"}}
	case n < 92 && r.IntN(2) == 0:
		return core.RemoveNodes{Names: []string{pick(r, nodeNames)}, Force: r.IntN(2) == 0}
	case n < 94:
		return core.DrainNode{Name: pick(r, nodeNames), Drain: r.IntN(3) == 0, Reason: "because", By: "ann"}
	case n < 96:
		return r.markNodes()
	case n < 99:
		return core.Forget{EndedBefore: r.before(v), HistoryIndex: v.Index() - min(v.Index(), uint64(r.IntN(10)))}
	}
	return core.AnnounceMember{Member: core.Member{ServerID: fmt.Sprint("m", r.IntN(3)), APIAddress: fmt.Sprint(r.IntN(9))}}
}

func (r *random) submitJobs(t testing.TB, v *View) core.Command {
	if r.IntN(10) > 0 || r.keys == 0 {
		r.keys++
	}
	var specs []core.JobSpec
	for range r.IntN(4) {
		spec := job()
		spec.Nodes = uint32(r.IntN(30)+8) / 10 // sometimes 0, mostly 1 or 2
		spec.Tasks = spec.Nodes + uint32(r.IntN(3))
		spec.MemoryMiB = uint64(r.IntN(100))
		spec.Gres = pick(r, []core.Gres{"", "", "", "gpu:1", "gpu:2"})
		spec.Nice = uint32(r.IntN(5))
		spec.UID = uint32(r.IntN(2))
		spec.User = pick(r, []string{"ann", "bob"})
		spec.Hold = r.IntN(10) == 0
		spec.Requeue = r.IntN(4) == 0
		spec.NoRequeue = !spec.Requeue && r.IntN(4) == 0
		if r.IntN(3) == 0 {
			array(t, pick(r, arrayTexts))(&spec)
		}
		if r.IntN(6) == 0 {
			spec.Terms = r.dependencies(v)
		}
		if r.limits {
			r.limit(&spec)
		}
		if r.tiers {
			spec.Partition = pick(r, tierNames)
		}
		specs = append(specs, spec)
	}
	return submission(fmt.Sprint("key-", r.keys), specs...)
}

func (r *random) dependencies(v *View) *core.Terms {
	terms := &core.Terms{AnyOf: r.IntN(2) == 0, EndIfInvalid: r.IntN(2) == 0}
	for range 1 + r.IntN(2) {
		kind := pick(r, []string{core.After, core.AfterAny, core.AfterAny, core.AfterOK, core.AfterNotOK, core.Singleton})
		on := r.jobID(v)
		for range 5 {
			if v.Job(on) != nil {
				break
			}
			on = r.jobID(v)
		}
		d := dependency(kind, whole(max(1, on)))
		if kind == core.Singleton {
			d.On = core.JobRef{}
		} else if r.IntN(8) == 0 {
			d.On = element(d.On.ID, uint32(r.IntN(7)))
		}
		terms.Dependencies = append(terms.Dependencies, d)
	}
	return terms
}

func (r *random) plan(v *View) core.Plan {
	plan := core.Plan{Policy: "random@1", Cycle: r.Uint64N(1000)}
	pending := slices.Collect(v.Pending())
	for range r.IntN(10) {
		id := r.jobID(v)
		nodes := uint32(1)
		if len(pending) > 0 && r.IntN(10) > 0 {
			record := pick(r, pending)
			id, nodes = record.ID, record.Spec.Nodes
		}
		start := core.Start{Job: id}
		for range nodes {
			start.Nodes = append(start.Nodes, pick(r, nodeNames))
		}
		plan.Starts = append(plan.Starts, start)
	}
	for range r.IntN(4) {
		plan.Preempts = append(plan.Preempts, r.preempt(v, pending))
	}
	for range r.IntN(4) {
		plan.Waits = append(plan.Waits, core.Wait{Job: r.jobID(v), Reason: pick(r, []core.Reason{core.ReasonPriority, core.ReasonResources})})
	}
	return plan
}

func (r *random) reportJobs(v *View) core.Command {
	var c core.ReportJobs
	allocated := slices.Collect(v.Allocated())
	for range r.IntN(5) {
		report := core.JobReport{Job: r.jobID(v), Attempt: uint32(r.IntN(4)), State: pick(r, endStates), ExitCode: int32(r.IntN(3))}
		if len(allocated) > 0 && r.IntN(10) > 0 {
			j := pick(r, allocated)
			report.Job, report.Attempt = j.ID, j.Attempt
		}
		if j := v.Job(r.jobID(v)); j != nil && !j.State.Allocated() && r.IntN(3) == 0 { // a late result
			report.Job, report.Attempt = j.ID, j.Attempt
		}
		c.Reports = append(c.Reports, report)
	}
	if r.IntN(20) == 0 {
		c.Reports = append(c.Reports, core.JobReport{Job: r.jobID(v), Attempt: 1, State: core.JobRunning})
	}
	return c
}

func (r *random) controlJobs(v *View) core.Command {
	jobs, by := r.selection(v), pick(r, []string{"ann", "bob", "bob", "bob", ""})
	switch n := r.IntN(13); {
	case n > 10:
		return core.ResumeJobs{JobSelection: jobs, By: by}
	case n > 9:
		return core.SuspendJobs{JobSelection: jobs, By: by}
	case n < 3:
		return core.CancelJobs{JobSelection: jobs, By: by}
	case n < 5:
		return core.HoldJobs{JobSelection: jobs, Hold: pick(r, []core.Hold{core.HeldByUser, core.HeldByOperator}), By: by}
	case n < 7:
		return core.ReleaseJobs{JobSelection: jobs, By: by}
	case n < 9:
		return core.RequeueJobs{JobSelection: jobs, Hold: pick(r, []core.Hold{core.NotHeld, core.NotHeld, core.HeldByUser}), By: by}
	}
	nice := uint32(r.IntN(9))
	return core.UpdateJobs{JobSelection: jobs, Changes: core.JobChanges{Nice: &nice}, By: by}
}

// selection names a few jobs, or all that pass a narrow filter.
func (r *random) selection(v *View) core.JobSelection {
	var s core.JobSelection
	for range r.IntN(4) {
		ref := whole(r.jobID(v))
		if r.IntN(2) == 0 {
			ref = element(ref.ID, uint32(r.IntN(7)))
		}
		s.Refs = append(s.Refs, ref)
	}
	if r.IntN(3) == 0 {
		owner := uint32(r.IntN(2))
		s.Owner = &owner
	}
	if r.IntN(4) == 0 {
		s.Filter.Users = []string{pick(r, []string{"ann", "bob", "eve"})}
		s.Filter.States = []core.JobState{pick(r, []core.JobState{core.JobPending, core.JobRunning, core.JobCompleting, core.JobSuspended})}
	}
	return s
}

func (r *random) markNodes() core.Command {
	var c core.MarkNodes
	for range r.IntN(3) {
		c.Marks = append(c.Marks, core.NodeMark{Name: pick(r, nodeNames), Down: r.IntN(4) == 0, Reason: "silent"})
	}
	return c
}

// before returns a time at or shortly before the view's.
func (r *random) before(v *View) time.Time {
	if v.Time().IsZero() {
		return start
	}
	return v.Time().Add(-time.Duration(r.IntN(20)) * time.Second)
}

// jobID returns a recent ID, or one that is not given yet.
func (r *random) jobID(v *View) core.JobID {
	next := v.NextJob()
	return next + 1 - core.JobID(r.Uint64N(min(uint64(next)+1, 60)))
}
