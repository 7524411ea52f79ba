package main

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/internal/bench"
)

const (
	listInterval   = 5 * time.Second // between calls of sinfo, and of squeue -u
	maxOutstanding = 20_000          // calls of one kind; later ones wait, which counts as their latency
)

// load is the clients. They are spread over the controllers, so two thirds of the calls are forwarded.
type load struct {
	options
	ledger  *ledger
	clients [controllers]*client.Client
	abort   context.CancelCauseFunc

	submit, job, nodes, user latencies

	slowLimit int64 // the load stops when this many calls of one kind have exceeded latencyTarget; 0: never
}

// newLoad makes clients of the controllers' Unix sockets. Client i starts with controller i.
func (r *run) newLoad(turnover float64) (l *load, err error) {
	l = &load{options: r.options, ledger: r.ledger, abort: r.abort}
	l.Turnover = turnover
	var sockets []string
	for _, m := range r.members {
		sockets = append(sockets, "unix:"+filepath.Join(m.dir, "rowel.sock"))
	}
	for i := 0; i < controllers && err == nil; i++ {
		l.clients[i], err = client.New(slices.Concat(sockets[i:], sockets[:i]), client.WithRetryTimeout(time.Minute))
	}
	return l, err
}

// fill submits the queue in batches.
func (l *load) fill(ctx context.Context, through *client.Client) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(2)
	for first, run := 0, l.ledger.workload.run; first < l.Jobs && ctx.Err() == nil; first += run {
		if first > 0 && first%100_000 < run {
			progress("%d jobs submitted", first)
		}
		group.Go(func() error { return l.submitJobs(ctx, through, first, min(run, l.Jobs-first)) })
	}
	return group.Wait()
}

func (l *load) submitJobs(ctx context.Context, through *client.Client, first, count int) error {
	jobs := make([]core.Submission, count)
	for i := range jobs {
		jobs[i] = l.ledger.workload.job(first + i)
	}
	response, err := through.Submit(ctx, client.NewRequestKey(), jobs)
	l.ledger.submitted(response.Jobs)
	return err
}

// start generates the steady load until running is done. stop ends it, and waits for the calls in progress.
func (l *load) start(ctx context.Context) (running context.Context, stop func()) {
	running, cancel := context.WithCancel(ctx)
	var serial int
	l.ledger.locked(func() { serial = len(l.ledger.all) })
	interval := time.Duration(float64(time.Second) / l.Turnover)
	var all sync.WaitGroup
	repeat := func(name string, interval time.Duration, into *latencies, call func(*client.Client, int) error) {
		all.Go(func() {
			openLoop(running, interval, into, func(i int) {
				if err := call(l.clients[i%controllers], i); err != nil {
					l.abort(fmt.Errorf("%s: %w", name, err))
				}
				if l.slowLimit > 0 && max(l.submit.slow.Load(), l.job.slow.Load()) >= l.slowLimit {
					cancel()
				}
			})
		})
	}
	all.Go(func() { openLoop(running, interval, new(latencies), func(int) { l.ledger.endOne() }) })
	repeat("submit", interval, &l.submit, func(c *client.Client, i int) error { return l.submitJobs(ctx, c, serial+i, 1) })
	repeat("squeue -j", interval, &l.job, func(c *client.Client, _ int) error {
		id := l.ledger.pick()
		jobs, err := c.Jobs(ctx, client.JobFilter{IDs: []core.JobID{id}})
		if err == nil && len(jobs) == 0 || core.KindOf(err) == core.NotFound {
			l.ledger.missing(id)
			return nil
		}
		return err
	})
	repeat("sinfo", listInterval, &l.nodes, func(c *client.Client, _ int) error {
		if _, _, err := c.Spec(ctx); err != nil {
			return err
		}
		if _, err := c.Nodes(ctx, false); err != nil {
			return err
		}
		_, err := c.Jobs(ctx, client.JobFilter{States: []core.JobState{core.JobCompleting}})
		return err
	})
	repeat("squeue -u", listInterval, &l.user, func(c *client.Client, i int) error {
		_, err := c.Jobs(ctx, client.JobFilter{Users: []string{userName(i % len(l.ledger.workload.environments))}})
		return err
	})
	return running, func() {
		cancel()
		all.Wait()
	}
}

// openLoop starts calls on a fixed schedule, whether or not earlier ones have returned. Latency counts from the time
// at which a call was due.
func openLoop(stop context.Context, interval time.Duration, into *latencies, call func(i int)) {
	var calls errgroup.Group
	calls.SetLimit(maxOutstanding)
	for i, began := 0, time.Now(); ; i++ {
		due := began.Add(time.Duration(i) * interval)
		if !sleep(stop, time.Until(due)) {
			break
		}
		calls.Go(func() error {
			call(i)
			into.add(due, time.Since(due))
			return nil
		})
	}
	_ = calls.Wait() // none returns an error
}

type latencies struct {
	slow  atomic.Int64 // calls above latencyTarget
	mu    sync.Mutex
	calls []timedCall // guarded by mu
}

type timedCall struct {
	due  time.Time
	took time.Duration
}

func (l *latencies) add(due time.Time, took time.Duration) {
	if took > latencyTarget*time.Millisecond {
		l.slow.Add(1)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls = append(l.calls, timedCall{due, took})
}

// table returns a line for each call: when it was due, and its milliseconds.
func (l *latencies) table() (text []byte, _ error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, c := range l.calls {
		text = fmt.Appendf(text, "%s\t%.1f\n", c.due.Format("15:04:05.000"), c.took.Seconds()*1000)
	}
	return text, nil
}

// latency is in milliseconds.
type latency struct {
	Median, P99 float64 // outside the failover window
	Failover    float64 // the longest inside it
}

// summary separates the failover window: the calls in progress at the kill or due within resumeTarget after it.
func (l *latencies) summary(killed time.Time) (s latency) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var outside []float64
	for _, c := range l.calls {
		took := c.took.Seconds() * 1000
		if c.due.Add(c.took).After(killed) && c.due.Before(killed.Add(resumeTarget)) {
			s.Failover = max(s.Failover, took)
		} else {
			outside = append(outside, took)
		}
	}
	s.Median, s.P99 = bench.Quantile(outside, 0.5), bench.Quantile(outside, 0.99)
	return s
}
