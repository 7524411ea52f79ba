package simulation

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
)

const (
	checkSeconds = 60 // each node runs its checks once in this time
	maxBurst     = 40 // failing jobs that a user submits at once
	failingUsers = 8
)

// beginDisturbances adds what looks like node faults, but is none: shared outages and users' failing jobs. They fall
// into the time that the trace would take without waits.
func (o *operations) beginDisturbances() error {
	nodes := slices.Collect(o.s.store.View().Nodes())
	switch {
	case min(o.Outages, o.OutageNodes, o.FailingJobs) < 0 || o.Outages > 0 && o.OutageTime <= 0:
		return core.Errorf(core.Invalid, "the numbers of outages, their nodes and failing jobs must not be negative, and an outage must take time")
	case o.OutageNodes > len(nodes):
		return core.Errorf(core.Invalid, "an outage has %d nodes, and the cluster has %d: simulate more nodes", o.OutageNodes, len(nodes))
	}
	span := time.Second
	for i := range o.s.trace.Jobs {
		span = max(span, o.s.trace.Jobs[i].Submit+o.s.trace.Jobs[i].Run)
	}
	o.addFailingJobs(span)
	if o.Outages == 0 {
		return nil
	}
	rng, size := rand.New(rand.NewPCG(o.Seed, 2)), cmp.Or(o.OutageNodes, len(nodes))
	for range o.Outages {
		start, first := randomTime(rng, span), rng.IntN(len(nodes)-size+1)
		o.nodes.events = append(o.nodes.events, faultEvent{at: start, shared: true})
		for _, node := range nodes[first : first+size] {
			seen := start + randomTime(rng, checkSeconds*time.Second)
			o.nodes.events = append(o.nodes.events, faultEvent{seen, node.Name, 1, true}, faultEvent{seen + o.OutageTime, node.Name, -1, true})
		}
	}
	return o.activateCheck(outageCheck)
}

// randomTime returns whole seconds below a limit.
func randomTime(rng *rand.Rand, limit time.Duration) time.Duration {
	return time.Duration(rng.Int64N(int64(limit/time.Second))) * time.Second
}

// addFailingJobs adds bursts to a copy of the trace. Half of them follow another within a minute, as in a course.
func (o *operations) addFailingJobs(span time.Duration) {
	if o.FailingJobs == 0 || len(o.s.trace.Jobs) == 0 {
		return
	}
	rng, trace, at := rand.New(rand.NewPCG(o.Seed, 3)), *o.s.trace, none
	trace.Jobs = slices.Clone(trace.Jobs)
	for left := o.FailingJobs; left > 0; {
		if at == none || rng.IntN(2) == 0 {
			at = randomTime(rng, span)
		} else {
			at += randomTime(rng, time.Minute)
		}
		job := Job{
			Submit: at, Limit: 10 * time.Minute, Tasks: 1, CPUsPerTask: 1,
			User: fmt.Sprint("failing", 1+rng.IntN(failingUsers)), Account: trace.Jobs[rng.IntN(len(trace.Jobs))].Account,
		}
		count := min(left, 1+rng.IntN(maxBurst))
		for range count {
			job.Run = time.Second + randomTime(rng, 10*time.Second)
			trace.Jobs = append(trace.Jobs, job)
		}
		left -= count
	}
	order := make([]int, len(trace.Jobs))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(trace.Jobs[a].Submit, trace.Jobs[b].Submit) })
	sorted := make([]Job, len(order))
	o.s.failing = map[int]bool{}
	for to, from := range order {
		sorted[to], o.s.failing[to] = trace.Jobs[from], from >= len(o.s.trace.Jobs)
	}
	trace.Jobs = sorted
	o.s.trace = &trace
}

func (o *operations) replayOutage(e faultEvent) error {
	if e.node == "" {
		o.totals.Outages++
		return nil
	}
	o.active = o.now()
	switch o.nodes.outages[e.node] += e.change; o.nodes.outages[e.node] {
	case 0:
		return o.judge(e.node, outageCheck, core.VerdictFit)
	case e.change:
		return o.judge(e.node, outageCheck, core.VerdictUnfit)
	}
	return nil
}
