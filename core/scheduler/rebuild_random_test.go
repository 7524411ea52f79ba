package scheduler_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/abi"
)

// TestPicturesStandFromCycleToCycle lets a cluster live at random, and has every picture that a policy is shown drawn
// from scratch as well: what is kept from one to the next must make no difference.
func TestPicturesStandFromCycleToCycle(t *testing.T) {
	for range 12 {
		seed := rand.Uint64()
		t.Run(fmt.Sprint(seed), func(t *testing.T) { newLife(t, seed).live(60) })
	}
}

// life is a cluster to which things happen.
type life struct {
	*cluster
	*rand.Rand
	drawn int
}

func newLife(t *testing.T, seed uint64) *life {
	l := &life{newCluster(t, size(8, 1000), size(8, 1000), size(4, 500)), rand.New(rand.NewPCG(seed, 0)), 0}
	l.ruled()
	return l
}

func (l *life) live(cycles int) {
	var s *scheduler.Scheduler
	checked := func(p *abi.Picture) (*abi.Plan, error) {
		l.drawn++
		if diff := s.Rebuild(p); diff != "" {
			l.t.Fatalf("cycle %d: what stood from earlier pictures (+) is not what is drawn from scratch (-):\n%s", p.Cycle, diff)
		}
		return firstFit(p)
	}
	seat := newSeat(newPolicy("one@1.0.0", checked))
	seat.own = map[string]scheduler.Policy{"second": newPolicy("two@1.0.0", checked)}
	s = scheduler.New(scheduler.Config{MaxJobs: 12}, l.store.View, l, seat, newPolicy("fallback@1.0.0", firstFit), l.clock, hclog.NewNullLogger())
	for range cycles {
		for range l.IntN(6) {
			l.happen()
		}
		if l.IntN(10) == 0 {
			delete(seat.own, "second")
		}
		l.pass(time.Duration(l.IntN(1200)) * time.Second)
		if _, err := s.Cycle(context.Background()); err != nil {
			l.t.Fatal(err)
		}
	}
	if l.drawn == 0 {
		l.t.Error("no policy was shown anything")
	}
}

func (l *life) pass(d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.now = l.now.Add(d)
}

// happen applies a command. The state may refuse it.
func (l *life) happen() {
	node := fmt.Sprintf("n%d", 1+l.IntN(5))
	job := core.JobSelection{Refs: []core.JobRef{{ID: core.JobID(1 + l.IntN(int(l.store.View().NextJob())))}}}
	switch n := l.IntN(40); {
	case n < 18:
		_, _ = l.apply(core.SubmitJobs{RequestKey: fmt.Sprint(l.Uint64()), Jobs: []core.Submission{{
			Spec: l.spec(), Payload: core.Payload{Argv: []string{"true"}},
		}}})
	case n < 27:
		for running := range l.store.View().Allocated() {
			if l.IntN(3) == 0 {
				l.end(running.ID)
				break
			}
		}
	case n < 29:
		_, _ = l.apply(core.HoldJobs{JobSelection: job, Hold: core.HeldByUser, By: "ada"})
	case n < 31:
		_, _ = l.apply(core.ReleaseJobs{JobSelection: job, By: "ada"})
	case n < 32:
		_, _ = l.apply(core.CancelJobs{JobSelection: job, By: "ada"})
	case n < 34:
		_, _ = l.apply(core.RequeueJobs{JobSelection: job, By: "root"})
	case n < 35:
		priority := uint32(l.IntN(1 << 20))
		_, _ = l.apply(core.UpdateJobs{JobSelection: job, Changes: core.JobChanges{Priority: &priority}, By: "root"})
	case n < 36:
		_, _ = l.apply(core.DrainNode{Name: node, Drain: l.IntN(2) == 0, Reason: fmt.Sprint("reason ", l.IntN(3)), By: "root"})
	case n < 37:
		_, _ = l.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: node, Down: l.IntN(2) == 0, Reason: "silent"}}})
	case n < 39:
		_, _ = l.apply(core.RegisterNode{
			Name: node, Agent: fmt.Sprint(l.Uint64()), Labels: map[string]string{"rack": fmt.Sprint(l.IntN(2))},
			Capacity: core.Resources{CPUs: uint32(4 << l.IntN(2)), MemoryMiB: 1000, Gres: pick[core.Gres](l, "", "gpu:2", "gpu:a:1,nic:1")},
		})
	default:
		l.ruled()
	}
}

// ruled gives the cluster other rules, of which some depend on the time and on what runs.
func (l *life) ruled() {
	l.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "main", Default: true}, {Name: "second", Nodes: "n[1-2]", Tier: uint32(l.IntN(2))}}
		s.QOS = []core.QOS{{Name: "small", Priority: 5, Limits: core.Limits{Group: core.Bounds{CPUs: bound(6)}}}, {Name: "boss", Preempts: []string{"small"}}}
		s.Licenses, s.Reservations, s.Priority = "matlab:2", nil, core.PriorityRules{}
		if l.IntN(3) == 0 {
			from := l.clock().Add(time.Duration(l.IntN(4)) * time.Hour)
			s.Reservations = []core.Reservation{{Name: "course", Start: from, End: from.Add(2 * time.Hour), Nodes: "n1", Users: []string{"ada"}}}
		}
		if l.IntN(2) == 0 {
			s.Priority = core.PriorityRules{Age: 1000, FairShare: 1000, JobSize: 1000, Partition: 10, QOS: 100}
		}
	})
}

// spec asks for something that most jobs do, or for what few do.
func (l *life) spec() core.JobSpec {
	nodes := uint32(1 + l.IntN(2))
	spec := core.JobSpec{
		Name: "job", User: pick(l, "ada", "bob"), Partition: pick(l, "main", "main", "second"), QOS: pick(l, "", "", "small", "boss"),
		Nodes: nodes, Tasks: nodes, CPUsPerTask: uint32(1 + l.IntN(9)), MemoryMiB: uint64(l.IntN(3) * 400), TimeLimit: time.Duration(1+l.IntN(5)) * time.Hour,
		Nice: uint32(l.IntN(3)), Gres: pick[core.Gres](l, "", "", "gpu:1", "nic:1"), Exclusive: l.IntN(8) == 0,
	}
	terms := core.Terms{}
	switch l.IntN(24) {
	case 0:
		terms.Begin = l.clock().Add(time.Duration(l.IntN(60)) * time.Minute)
	case 1:
		terms.End = l.clock().Add(time.Duration(l.IntN(12)) * time.Hour)
	case 2:
		terms.Dependencies = []core.Dependency{{Kind: core.AfterAny, On: core.JobRef{ID: core.JobID(l.IntN(20))}}}
	case 3:
		terms.Constraint = pick(l, "rack=0", "[rack=0|rack=1]")
	case 4:
		terms.Prefer = "rack=1"
	case 5:
		terms.Licenses = "matlab:1"
	case 6:
		terms.Partitions = "main,second"
	case 7:
		terms.Reservation = "course"
	case 8:
		terms.MinTime = time.Minute
	case 9:
		terms.Spread = true
	case 10:
		terms.MailOn = "END"
	case 11:
		array("0-9%2")(&spec)
		return spec
	default:
		return spec
	}
	spec.Terms = &terms
	return spec
}

func pick[T any](l *life, from ...T) T { return from[l.IntN(len(from))] }
