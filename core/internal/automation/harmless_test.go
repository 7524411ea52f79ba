package automation

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

// The event that a seed adds to users' bugs, to jobs that fill a disk or overload their nodes, and to slow checks.
const (
	nodeBreaks = iota
	jobTripsACheck
	sharedOutage
	nothingElse
	kindsOfEvent
)

// mostTouched has how many nodes may be evicted or rebooted, by event.
var mostTouched = [kindsOfEvent]int{nodeBreaks: 1, jobTripsACheck: 2}

func newWorld(t *testing.T, seed uint64, found findings) *world {
	const nodes = 16
	w := &world{
		site: newSite(t, nodes), rng: rand.New(rand.NewPCG(seed, 0)), findings: found,
		jobs: map[core.JobID]behaviour{}, faulty: map[string]bool{}, reports: map[string]map[string]core.CheckReport{},
		nextRun: map[string]time.Time{}, failed: map[attemptKey]bool{}, rebooted: map[string]bool{}, unsoundIn: map[attemptKey]bool{},
	}
	w.checkTime = []time.Duration{0, 0, 30 * time.Second, 200 * time.Second}[w.rng.IntN(4)]
	for i := range nodes {
		name := fmt.Sprint("n", i)
		w.reports[name], w.nextRun[name] = map[string]core.CheckReport{}, w.now.Add(w.upTo(time.Minute))
	}
	for _, check := range checkNames {
		w.activate(core.PluginCheck, check)
	}
	grants := []string{"action:check", "action:blame"}
	if seed/kindsOfEvent%3 > 0 {
		grants = append(grants, "action:reboot")
	}
	w.shipped("heal", "{}", grants...)
	w.runners[0].Measurements = w
	return w
}

func (w *world) upTo(most time.Duration) time.Duration {
	return tick + time.Duration(w.rng.Int64N(int64(most)))
}

func (w *world) add(b behaviour, mayRequeue bool) {
	id := w.submit(1+w.rng.Uint32N(3), func(spec *core.JobSpec) {
		spec.CPUsPerTask, spec.TimeLimit, spec.NoRequeue = 2, 20*time.Minute, !mayRequeue
	})
	w.jobs[id] = b
}

func (w *world) addJobs(event uint64) {
	if event == jobTripsACheck {
		culprit := behaviour{run: 15 * time.Minute, causes: "command", causesAt: w.upTo(5 * time.Minute), reaction: hangs}
		if w.rng.IntN(2) == 0 {
			culprit.bugAt = culprit.causesAt + tick
		}
		w.add(culprit, true)
	}
	for i := range 14 {
		b := behaviour{run: 8*time.Minute + w.upTo(5*time.Minute), reaction: w.rng.IntN(3)}
		switch {
		case i == 3 || i == 9:
			b.causes, b.causesAt = []string{"disk", "load"}[w.rng.IntN(2)], w.upTo(2*time.Minute)
		case w.rng.IntN(3) == 0:
			b.bugAt = w.upTo(7 * time.Minute)
		}
		w.add(b, w.rng.IntN(5) > 0)
	}
}

// run lets the event happen, and returns all attempts once no job is left.
func (w *world) run(event uint64) (attempts []*core.Job) {
	began, at := w.now, time.Minute+w.upTo(3*time.Minute)
	for hasHappened := false; len(slices.Collect(w.store.View().Terminal())) < len(w.jobs); w.step() {
		elapsed := w.now.Sub(began)
		if event == nodeBreaks && elapsed >= at && !hasHappened {
			w.faulty[fmt.Sprint("n", w.rng.IntN(8))], hasHappened = true, true
		}
		w.inOutage = event == sharedOutage && elapsed >= at && elapsed < at+8*time.Minute
		if elapsed > 3*time.Hour {
			w.t.Fatal("the jobs do not end")
		}
	}
	return slices.Concat(slices.Collect(w.store.View().AttemptsEndedSince(0)), slices.Collect(w.store.View().Terminal()))
}

// crash has the jobs of a node fail with it.
func (w *world) crash(node string, jobs ...core.JobID) {
	w.faulty[node] = true
	for slices.ContainsFunc(jobs, func(id core.JobID) bool { return w.job(id).Attempt < 2 }) {
		w.step()
	}
}

func TestRerunsOfOneNodesJobsGoToDifferentNodes(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	w := newWorld(t, 0, askShippedChecks(t))
	w.checkTime = 0
	var jobs []core.JobID
	for range 4 {
		id := w.submit(1, func(spec *core.JobSpec) { spec.CPUsPerTask = 1 })
		w.jobs[id], jobs = behaviour{run: time.Hour}, append(jobs, id)
	}
	nodesInUse := func() map[string]bool {
		nodes := map[string]bool{}
		for _, id := range jobs {
			nodes[w.job(id).NodeNames()[0]] = true
		}
		return nodes
	}
	w.step()
	if nodes := nodesInUse(); len(nodes) != 1 {
		t.Fatalf("the jobs begin on %v", nodes)
	}
	w.crash(w.job(jobs[0]).NodeNames()[0], jobs...)
	if nodes := nodesInUse(); len(nodes) != len(jobs) {
		t.Errorf("the reruns share the nodes %v", nodes)
	}
}

func TestRerunsShareANodeRatherThanWait(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	w := newWorld(t, 0, askShippedChecks(t))
	w.checkTime = 0
	w.jobs[w.submit(14)] = behaviour{run: time.Hour}
	w.step()
	var jobs []core.JobID
	for range 4 {
		id := w.submit(1, func(spec *core.JobSpec) { spec.CPUsPerTask = 1 })
		w.jobs[id], jobs = behaviour{run: time.Hour}, append(jobs, id)
	}
	w.step()
	began := w.now
	w.crash(w.job(jobs[0]).NodeNames()[0], jobs...)
	if took := w.now.Sub(began); took > 3*tick {
		t.Errorf("the reruns have started after %v", took)
	}
}

func TestHealDoesNoHarm(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	found, seeds := askShippedChecks(t), uint64(48)
	var evictions, reboots int
	for seed := range seeds {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			w, event := newWorld(t, seed, found), seed%kindsOfEvent
			w.addJobs(event)
			touched := map[string]bool{}
			for _, attempt := range w.run(event) {
				failure, key := attempt.Failed(), attemptKey{job: attempt.ID, attempt: attempt.Attempt}
				if failure.Evicted {
					touched[failure.Node] = true
					evictions++
				}
				hasLostWork := attempt.State != core.JobCompleted && (failure.Evicted || !w.failed[key])
				if hasLostWork && !w.unsoundIn[key] {
					t.Errorf("job %d has lost an attempt on sound nodes: %s: %s", attempt.ID, attempt.State, attempt.Message)
				}
				isExplained := (failure.Node != "" && attempt.Message != "") || failure.Verdict != core.Message{}
				if attempt.State != core.JobCompleted && !isExplained {
					t.Errorf("job %d has ended as %s without a verdict", attempt.ID, attempt.State)
				}
			}
			maps.Copy(touched, w.rebooted)
			reboots += len(w.rebooted)
			most := mostTouched[event]
			for node := range touched {
				if _, wasFaulty := w.faulty[node]; len(touched) > most || (event == nodeBreaks && !wasFaulty) {
					t.Fatalf("nodes were evicted or rebooted: %v", slices.Sorted(maps.Keys(touched)))
				}
			}
		})
	}
	if evictions == 0 || reboots == 0 {
		t.Errorf("the seeds have %d evictions and %d reboots", evictions, reboots)
	}
}
