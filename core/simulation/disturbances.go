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

// Shared outages and users' failing jobs look like node faults, but are none.

// span returns the time that a workload would take without waits, into which the disturbances fall.
func (w *Workload) span() time.Duration {
	span := time.Second
	for r, run := range w.Jobs() {
		if !r.injected {
			span = max(span, r.Submit.Sub(w.Start)+run.Time)
		}
	}
	return span
}

// beginOutages plans the shared outages.
func (o *operations) beginOutages() error {
	nodes := slices.Collect(o.s.store.View().Nodes())
	switch {
	case min(o.Outages, o.OutageNodes, o.FailingJobs) < 0 || o.Outages > 0 && o.OutageTime <= 0:
		return core.Errorf(core.Invalid, "the numbers of outages, their nodes and failing jobs must not be negative, and an outage must take time")
	case o.OutageNodes > len(nodes):
		return core.Errorf(core.Invalid, "an outage has %d nodes, and the cluster has %d: simulate more nodes", o.OutageNodes, len(nodes))
	}
	if o.Outages == 0 {
		return nil
	}
	rng, size := rand.New(rand.NewPCG(o.Seed, 2)), cmp.Or(o.OutageNodes, len(nodes))
	span := o.s.workload.span()
	for range o.Outages {
		start, first := o.s.opens+randomTime(rng, span), rng.IntN(len(nodes)-size+1)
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

// withFailingJobs adds bursts to a copy of the workload. Half of them follow another within a minute, as in a course.
// They come after the workload's own requests, whose positions stay.
func (o *Operations) withFailingJobs(w *Workload) *Workload {
	if o == nil || o.FailingJobs <= 0 || len(w.Requests) == 0 {
		return w
	}
	rng, span, at, more := rand.New(rand.NewPCG(o.Seed, 3)), w.span(), none, *w
	more.Requests = slices.Clip(w.Requests)
	for left := o.FailingJobs; left > 0; {
		if at == none || rng.IntN(2) == 0 {
			at = randomTime(rng, span)
		} else {
			at += randomTime(rng, time.Minute)
		}
		part := &core.Submission{Payload: core.Payload{Argv: []string{"false"}}, Spec: core.JobSpec{
			Name: "trace", TimeLimit: 10 * time.Minute, Nodes: 1, Tasks: 1, CPUsPerTask: 1,
			User: fmt.Sprint("failing", 1+rng.IntN(failingUsers)), Account: w.Requests[rng.IntN(len(w.Requests))].Parts[0].Spec.Account,
		}}
		count := min(left, 1+rng.IntN(maxBurst))
		for range count {
			more.Requests = append(more.Requests, Request{
				Submit: w.Start.Add(at), Parts: []*core.Submission{part}, injected: true,
				Runs: []Execution{{Time: time.Second + randomTime(rng, 10*time.Second), Fails: true}},
			})
		}
		left -= count
	}
	return &more
}

func (o *operations) replayOutage(e faultEvent) error {
	if e.node == "" {
		o.totals.Outages++
		return nil
	}
	o.s.active = o.now()
	switch o.nodes.outages[e.node] += e.change; o.nodes.outages[e.node] {
	case 0:
		return o.judge(e.node, outageCheck, core.VerdictFit)
	case e.change:
		return o.judge(e.node, outageCheck, core.VerdictUnfit)
	}
	return nil
}
