package scheduler_test

import (
	"flag"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/backfill"
	"github.com/rowelhq/rowel/sdk/cycle"
	"github.com/rowelhq/rowel/test/testenv"
)

func conservative(placement backfill.Placement) *policy {
	return newPolicy("conservative@1", func(p *abi.Picture) (*abi.Plan, error) {
		return sdk.Run(func(c *cycle.Cycle) {
			backfill.Schedule(c, backfill.Options{Mode: backfill.ModeConservative, Placement: placement, Reservations: 1000})
		}, p), nil
	})
}

// TestConservativeBackfillKeepsItsPromises has jobs end at their limits or, of some, long before, while others of all shapes
// go on coming behind them: over several nodes, with GPUs, for whole nodes, in one of several partitions, with features that
// they must or would rather have, neighbours. Now and then another controller begins to lead. None may start later than it
// was ever promised.
func TestConservativeBackfillKeepsItsPromises(t *testing.T) {
	testenv.Slow(t)
	for name, early := range map[string]int{"all run to their limits": 0, "some end early": 30, "most end early": 90} {
		t.Run(name, func(t *testing.T) {
			seed := *promiseSeed
			if seed == 0 {
				seed = rand.Uint64()
			}
			t.Logf("run again with -promises %d", seed)
			newWitness(t, rand.New(rand.NewPCG(seed, uint64(early)))).watch(early)
		})
	}
}

var promiseSeed = flag.Uint64("promises", 0, "seed of the test of promises")

// witness knows what jobs were promised.
type witness struct {
	*cluster
	random   *rand.Rand
	shapes   []func(*core.JobSpec)
	promised map[core.JobID]time.Time
	ends     map[core.JobID]time.Time
	kept     int
}

func newWitness(t *testing.T, random *rand.Rand) *witness {
	var nodes []core.Resources
	for range 6 + random.IntN(6) {
		gres := []core.Gres{"", "gpu:a100:4", "gpu:h100:4"}[random.IntN(3)]
		nodes = append(nodes, core.Resources{CPUs: uint32(4 + 4*random.IntN(2)), Gres: gres})
	}
	c := newCluster(t, append(nodes, size(8, 0), core.Resources{CPUs: 8, Gres: "gpu:a100:4"}, core.Resources{CPUs: 8, Gres: "gpu:h100:4"})...)
	c.specify(func(s *core.ClusterSpec) {
		s.Partitions = []core.Partition{{Name: "main", Default: true}, {Name: "left", Nodes: "n[1-4]"}, {Name: "right", Nodes: "n[3-7]"}}
		s.Nodes = []core.NodeSpec{{Nodes: "n[1-3]", Features: []string{"east"}}, {Nodes: "n[4-6]", Features: []string{"west"}}}
	})
	wide := func(edit func(*core.JobSpec)) func(*core.JobSpec) {
		return func(s *core.JobSpec) { onNodes(2)(s); s.CPUsPerTask = min(s.CPUsPerTask, 4); edit(s) }
	}
	exclusive := func(s *core.JobSpec) { s.Exclusive = true }
	return &witness{cluster: c, random: random, promised: map[core.JobID]time.Time{}, ends: map[core.JobID]time.Time{}, shapes: []func(*core.JobSpec){
		onNodes(1), onNodes(2), onNodes(3), gres("gpu:a100:2"), gres("gpu:h100:3"), gres("gpu:1"),
		exclusive, wide(exclusive), wide(inAny("left,right")), wide(terms(core.Terms{Prefer: "west"})),
		wide(terms(core.Terms{Constraint: "[east|west]"})), wide(terms(core.Terms{Constraint: "east*1&west*1"})),
		wide(terms(core.Terms{NodeList: "n2"})), wide(terms(core.Terms{Contiguous: true})),
		func(s *core.JobSpec) {
			inAny("right,left")(s)
			s.CPUsPerTask = min(s.CPUsPerTask, 4)
			s.Exclusive = true
		},
	}}
}

func (w *witness) watch(early int) {
	decides := conservative(backfill.Placement(w.random.IntN(3)))
	sched := w.scheduler(scheduler.Config{}, decides, decides)
	for range 600 {
		for w.random.IntN(3) > 0 && w.store.View().Counts().Of(core.JobPending) < 25 {
			w.submit(uint32(1+w.random.IntN(8)), func(s *core.JobSpec) { s.TimeLimit = time.Duration(1+w.random.IntN(20)) * 10 * time.Minute },
				w.shapes[w.random.IntN(len(w.shapes))])
		}
		if w.random.IntN(20) == 0 {
			sched = w.scheduler(scheduler.Config{}, decides, decides) // another leader's
		}
		if _, err := sched.Cycle(w.t.Context()); err != nil {
			w.t.Fatal(err)
		}
		w.hear(sched.Expected())
		w.goOn(early)
	}
	if w.kept < 100 {
		w.t.Errorf("only %d promises came due", w.kept)
	}
}

func (w *witness) hear(expected []core.ExpectedStart) {
	for _, start := range expected {
		if at, known := w.promised[start.Job]; !start.At.IsZero() && (!known || start.At.Before(at)) {
			w.promised[start.Job] = start.At
		}
	}
}

// goOn checks what has started, and lets time go by until something ends or others may come.
func (w *witness) goOn(early int) {
	next := w.now.Add(10 * time.Minute)
	for job := range w.store.View().Allocated() {
		if at, known := w.promised[job.ID]; known && job.StartedAt.After(at) {
			w.t.Fatalf("job %d (%+v, %+v) started at %v, %v later than it was promised", job.ID, *job.Spec, *job.Spec.On(), job.StartedAt, job.StartedAt.Sub(at))
		} else if known {
			w.kept++
			delete(w.promised, job.ID)
		}
		if w.ends[job.ID].IsZero() {
			w.ends[job.ID], _ = job.ExpectedEnd()
			if w.random.IntN(100) < early {
				w.ends[job.ID] = w.now.Add(time.Duration(1+w.random.Int64N(int64(job.Spec.TimeLimit)-1)).Truncate(time.Second) + time.Second)
			}
		}
		if end := w.ends[job.ID]; end.Before(next) {
			next = end
		}
	}
	w.now = next
	for _, job := range slices.Collect(w.store.View().Allocated()) {
		if !w.ends[job.ID].After(w.now) {
			w.end(job.ID)
		}
	}
}
