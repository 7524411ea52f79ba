package scheduler_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/test/testenv"
)

// TestPicturesStandFromCycleToCycle lets a cluster live at random, and has every picture that a policy is shown drawn
// from scratch as well: what is kept from one to the next must make no difference.
func TestPicturesStandFromCycleToCycle(t *testing.T) {
	testenv.Slow(t)
	for i := range *lives {
		seed := cmp.Or(*lifeSeed, rand.Uint64()/4*4+uint64(i%4))
		t.Run(fmt.Sprint(seed), func(t *testing.T) { newLife(t, seed).live(100) })
	}
}

var (
	lives    = flag.Int("lives", 12, "random clusters in TestPicturesStandFromCycleToCycle")
	lifeSeed = flag.Uint64("seed", 0, "their seed; 0: random")
)

// life is a cluster to which things happen.
type life struct {
	*cluster
	*rand.Rand
	drawn  int
	window int
	nices  uint32 // with only one, the queue can be in the order of submission
	varied bool   // many jobs have partition lists and deadlines
}

func newLife(t *testing.T, seed uint64) *life {
	l := &life{newCluster(t, size(8, 1000), size(8, 1000), size(4, 500)), rand.New(rand.NewPCG(seed, 0)), 0, 12, 1 + uint32(seed/4%2)*2, false}
	l.varied = l.IntN(2) == 0
	if l.ruled(); seed%4 == 0 { // a queue of many blocks and chunks
		l.window = 48
		for range 150 {
			l.submitAlike(10)
			l.pass(time.Minute)
		}
	}
	return l
}

type withDetails struct{ *policy }

func (withDetails) Inputs() []string {
	return []string{abi.InputJobs, abi.InputRunning, abi.InputLabels, abi.InputAges}
}

func (l *life) live(cycles int) {
	var s *scheduler.Scheduler
	checked := func(p *abi.Picture) (*abi.Plan, error) {
		l.drawn++
		if diff := s.Rebuild(p); diff != "" {
			l.t.Fatalf("cycle %d: what stood from earlier pictures (+) is not what is drawn from scratch (-):\n%s", p.Cycle, diff)
		}
		return pick(l, firstFit, easy)(p)
	}
	seat := newSeat(withDetails{newPolicy("one@1.0.0", checked)})
	seat.own = map[string]scheduler.Policy{"second": newPolicy("two@1.0.0", checked)}
	s = scheduler.New(scheduler.Config{MaxJobs: l.window}, l.store.View, l, seat, newPolicy("fallback@1.0.0", firstFit), l.clock, hclog.NewNullLogger())
	for range cycles {
		for range l.IntN(pick(l, 2, 6)) {
			l.happen()
		}
		if l.IntN(10) == 0 {
			delete(seat.own, "second")
		}
		l.pass(time.Duration(l.IntN(pick(l, 2, 2, 1200))) * time.Second)
		if _, err := pick(l, s.Cycle, s.Step, s.Step)(context.Background()); err != nil {
			l.t.Fatal(err)
		}
		if diff := s.RebuildKept() + s.RebuildRanking(l.Uint64()); diff != "" {
			l.t.Fatalf("a cache (+) differs from a rebuild (-):\n%s", diff)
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
	switch n := l.IntN(44); {
	case n < 18:
		l.submitAlike(1)
	case n < 27:
		for running := range l.store.View().Allocated() {
			if l.IntN(3) == 0 {
				if l.IntN(6) == 0 {
					_, _ = l.apply(core.RequeueJobs{JobSelection: core.JobSelection{Refs: []core.JobRef{{ID: running.ID}}}, By: "root"})
				}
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
	case n < 41:
		l.submitAlike(1 + l.IntN(20))
	case n < 43: // perhaps before any cycle has seen the job end
		_, _ = l.apply(core.CancelJobs{JobSelection: job, By: "ada"})
		l.must(core.Forget{EndedBefore: l.clock().Add(time.Second), HistoryIndex: l.store.View().Index()})
	default:
		l.ruled()
	}
}

func (l *life) submitAlike(jobs int) {
	job := core.Submission{Spec: l.spec(), Payload: core.Payload{Argv: []string{"true"}}}
	_, _ = l.apply(core.SubmitJobs{RequestKey: fmt.Sprint(l.Uint64()), Jobs: slices.Repeat([]core.Submission{job}, jobs)})
}

// ruled gives the cluster other rules, of which some depend on the time and on what runs.
func (l *life) ruled() {
	s, seen := l.store.View().Spec()
	s.Partitions = []core.Partition{{Name: "main", Default: true}, {Name: "second", Nodes: "n[1-2]", Tier: uint32(l.IntN(2))}}
	s.Partitions = append(s.Partitions, core.Partition{Name: "third", Nodes: "n[3-5]", QOS: pick(l, "", "", "small")})
	s.QOS = []core.QOS{{Name: "small", Priority: 5, Limits: core.Limits{Group: core.Bounds{CPUs: bound(6)}}}, {Name: "boss", Preempts: []string{"small"}}}
	s.QOS[1].Limits.Group = pick(l, core.Bounds{}, core.Bounds{Nodes: bound(2)}, core.Bounds{CPUs: bound(24)})
	s.Licenses, s.Reservations, s.Priority = "matlab:2", nil, core.PriorityRules{}
	if l.IntN(3) == 0 {
		from := l.clock().Add(time.Duration(l.IntN(4)) * time.Hour)
		s.Reservations = []core.Reservation{{Name: "course", Start: from, End: from.Add(2 * time.Hour), Nodes: "n1", Users: []string{"ada"}}}
	}
	if l.IntN(2) == 0 {
		s.Priority = core.PriorityRules{Age: 1000, FairShare: 1000, JobSize: 1000, Partition: 10, QOS: 100}
	}
	s.QOS[0].Limits.PerUser = pick(l, core.Bounds{}, core.Bounds{CPUs: bound(4)}, core.Bounds{Jobs: bound(2)})
	s.Accounts, s.Users = nil, nil
	if l.IntN(2) == 0 {
		s.Accounts = []core.Account{{Name: "lab", Shares: 2}, {Name: "guests", Limits: core.Limits{Group: core.Bounds{CPUs: bound(12)}}}}
		for _, name := range []string{"ada", "bob", "cy", "dee"} {
			s.Users = append(s.Users, core.User{Name: name, Accounts: []core.Membership{{Account: pick(l, "lab", "guests")}}})
		}
		s.Normalize()
	}
	l.must(core.ReplaceSpec{Spec: s, Seen: seen, By: "root", Bills: true})
}

// spec asks for something that most jobs do, or for what few do.
func (l *life) spec() core.JobSpec {
	nodes := uint32(1 + l.IntN(2))
	spec := core.JobSpec{
		Name: fmt.Sprint("job", l.IntN(50)), User: pick(l, "ada", "bob", "cy"), Partition: pick(l, "main", "main", "second"), QOS: pick(l, "", "", "small", "boss"),
		Nodes: nodes, Tasks: nodes, CPUsPerTask: uint32(1 + l.IntN(9)), MemoryMiB: uint64(l.IntN(3) * 400), TimeLimit: time.Duration(1+l.IntN(5)) * time.Hour,
		Nice: l.Uint32N(l.nices), Gres: pick[core.Gres](l, "", "", "gpu:1", "nic:1"), Exclusive: l.IntN(8) == 0,
	}
	terms := core.Terms{}
	if l.varied && l.IntN(2) == 0 {
		terms.Partitions = pick(l, "main,second", "second,main", "main,third", "third,second,main")
		spec.Partition, _, _ = strings.Cut(terms.Partitions, ",")
		spec.CPUsPerTask, spec.Gres, spec.Terms = 1+spec.CPUsPerTask/3, "", &terms
	}
	if l.varied && l.IntN(3) == 0 {
		terms.End, spec.Terms = l.clock().Add(time.Duration(l.IntN(600))*time.Minute), &terms
		spec.TimeLimit = pick(l, spec.TimeLimit, spec.TimeLimit, core.Unlimited)
	}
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
		spec.Partition, terms.Partitions = "main", "main,second"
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
