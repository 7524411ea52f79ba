package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"runtime"
	"time"
)

// search finds the highest turnover at which the p99 of submissions and of squeue -j holds latencyTarget.
func (r *run) search(ctx context.Context) error {
	out := &r.result
	for range r.Trials {
		turnover := nextTurnover(r.Turnover, out.HeldLoad, out.FailedLoad)
		p99, err := r.trial(ctx, turnover)
		if err != nil {
			return err
		}
		progress("trial at %.1f jobs/s: p99 %.1f ms", turnover, p99)
		if p99 <= latencyTarget {
			out.HeldLoad = turnover
		} else {
			out.FailedLoad = turnover
		}
	}
	return nil
}

// nextTurnover doubles or halves the first turnover until one has held and one has failed, and then bisects.
func nextTurnover(first, held, failed float64) float64 {
	return cmp.Or(math.Sqrt(held*failed), 2*held, failed/2, first)
}

// trial runs a load while the controllers write a snapshot in turn, and returns the higher p99. The load stops early
// once a tenth of the planned calls were slow, so that an overload leaves little backlog for the next trial.
func (r *run) trial(ctx context.Context, turnover float64) (float64, error) {
	l, err := r.newLoad(turnover)
	if err != nil {
		return 0, err
	}
	runtime.GC() // a collection of this process would count as the controllers' latency
	began := time.Now()
	l.slowLimit = 1 + int64(turnover*r.Trial.Seconds()/10)
	running, stop := l.start(ctx)
	defer stop()
	written := errors.New("the snapshot is written, and need not be downloaded")
	for i := 0; i < controllers && running.Err() == nil; i++ {
		err := l.clients[i].SaveSnapshot(ctx, true, func(int64) (io.Writer, error) { return nil, written })
		if !errors.Is(err, written) {
			return 0, fmt.Errorf("take a snapshot on %s: %w", r.members[i].name, err)
		}
		sleep(running, time.Until(began.Add(r.Trial*time.Duration(i+1)/controllers)))
	}
	stop()
	return max(l.submit.summary(time.Time{}).P99, l.job.summary(time.Time{}).P99), ctx.Err()
}
