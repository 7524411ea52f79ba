package controller

import (
	"context"
	"reflect"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/probe"
	"github.com/rowelhq/rowel/core/wire"
)

// timings are the metrics that must be recorded as things happen: durations and outcomes. Names and meanings are in
// docs/reference/metrics.md.
type timings struct {
	operations map[string]prometheus.Observer // of the Raft member, by their names
	raft       []prometheus.Collector
	proposals  *prometheus.CounterVec // by command and outcome
	readiness  *prometheus.CounterVec // by the new status
	proposal   prometheus.Histogram
	requests   *prometheus.CounterVec   // by method and code
	request    *prometheus.HistogramVec // by method
	submitted  atomic.Uint64            // jobs and arrays

	baseline atomic.Pointer[wire.ControllerStatistics] // the totals at the last sdiag --reset; nil: there was none
}

// Buckets in seconds: from what memory takes to where a stall is one.
var (
	diskBuckets = []float64{.0002, .0005, .001, .002, .005, .01, .025, .05, .1, .25, 1, 5}
	callBuckets = []float64{.001, .005, .025, .1, .5, 2.5, 10}
)

func newTimings() *timings {
	histogram := func(name, help string, buckets []float64) prometheus.Histogram {
		return prometheus.NewHistogram(prometheus.HistogramOpts{Name: "rowel_" + name, Help: help, Buckets: buckets})
	}
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "rowel_" + name, Help: help}, labels)
	}
	appended := histogram("raft_append_seconds", "Time to write and sync log entries to this controller's disk.", diskBuckets)
	applied := histogram("raft_apply_seconds", "Time to apply a log entry to the state.", diskBuckets)
	snapshot := histogram("raft_snapshot_seconds", "Time to write a snapshot.", []float64{.01, .1, .5, 1, 5, 30, 120})
	readiness := counter("readiness_transitions_total", "Readiness changes, by the new /readyz status.", "to")
	for _, word := range probe.Words() {
		readiness.WithLabelValues(string(word)) // a counter that appears with its first event hides that from rate()
	}
	return &timings{
		readiness: readiness,
		operations: map[string]prometheus.Observer{
			consensus.OperationAppend: appended, consensus.OperationApply: applied, consensus.OperationSnapshot: snapshot,
		},
		raft:      []prometheus.Collector{appended, applied, snapshot},
		proposals: counter("proposals_total", "Commands that this controller proposed: applied, refused, not-replicated or unknown.", "command", "outcome"),
		proposal:  histogram("proposal_seconds", "Time from a proposal to its outcome.", diskBuckets),
		requests:  counter("api_requests_total", "API calls by result.", "method", "code"),
		request: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "rowel_api_request_seconds", Help: "Latency of API calls, excluding streams.", Buckets: callBuckets,
		}, []string{"method"}),
	}
}

func (t *timings) collectors() []prometheus.Collector {
	return append(t.raft, t.readiness, t.proposals, t.proposal, t.requests, t.request)
}

// operation records the duration of one of the Raft member's operations.
func (t *timings) operation(name string, took time.Duration) {
	if observer := t.operations[name]; observer != nil {
		observer.Observe(took.Seconds())
	}
}

// answered records an API call. Only known calls get here, so clients cannot create labels.
func (t *timings) answered(call, code string, took time.Duration) {
	method := strings.TrimPrefix(call, "/rowel.v1.")
	t.requests.WithLabelValues(method, code).Inc()
	if took > 0 {
		t.request.WithLabelValues(method).Observe(took.Seconds())
	}
}

// timedProposer is the write path, with metrics of its commands.
type timedProposer struct {
	*consensus.Member
	timings *timings
}

// proposer returns where everything of this controller proposes.
func (c *Controller) proposer() timedProposer { return timedProposer{c.member, c.timings} }

// Propose is the member's.
func (d timedProposer) Propose(ctx context.Context, command core.Command) (core.Result, error) {
	result := d.ProposeEach(ctx, []core.Command{command})[0]
	if err, failed := result.(error); failed {
		return nil, err
	}
	return result, nil
}

// ProposeEach is the member's.
func (d timedProposer) ProposeEach(ctx context.Context, commands []core.Command) []core.Result {
	began := time.Now()
	resume := watchdog.Pause(ctx) // the commit watchdog judges this wait
	results := d.Member.ProposeEach(ctx, commands)
	resume()
	took := time.Since(began).Seconds()
	for i, result := range results {
		if submitted, ok := result.(core.Submitted); ok && !submitted.Duplicate {
			d.timings.submitted.Add(uint64(len(submitted.Jobs)))
		}
		err, _ := result.(error)
		d.timings.proposal.Observe(took)
		d.timings.proposals.WithLabelValues(reflect.TypeOf(withoutKey(commands[i])).Name(), outcomeOf(err)).Inc()
	}
	return results
}

// Barrier is the member's.
func (d timedProposer) Barrier(ctx context.Context) error {
	defer watchdog.Pause(ctx)()
	return d.Member.Barrier(ctx)
}

func outcomeOf(err error) string {
	if err == nil {
		return "applied"
	}
	switch core.KindOf(err) {
	case core.NotLeader, core.Unavailable, core.Exhausted:
		return "not-replicated"
	case core.Unknown:
		return "unknown"
	}
	return "refused"
}
