package checkup

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/plugin"
)

// RunNow runs the checks that can run beside jobs, and returns those that find the node unhealthy. One that fails is
// repeated until it has failed as often as its schedule requires, so a verdict means the same as at its intervals.
func (c *Checkup) RunNow(ctx context.Context) (faults []core.NodeFault) {
	c.mu.Lock()
	var asked []*examiner
	for _, order := range c.orders {
		if e := c.examiners[order.Name]; e != nil && order.Name != core.ShadowSlot && order.Routine.When != core.CheckIdle {
			asked = append(asked, e)
		}
	}
	c.mu.Unlock()
	var mu sync.Mutex // guards faults
	var running sync.WaitGroup
	for _, e := range asked {
		running.Go(func() {
			if report := e.await(ctx); report.Verdict == core.VerdictUnfit {
				mu.Lock()
				defer mu.Unlock()
				faults = append(faults, core.NodeFault{Node: c.config.Node, Cause: report.Check, Reason: report.Reason, Closed: report.Closed})
			}
		})
	}
	running.Wait()
	slices.SortFunc(faults, func(a, b core.NodeFault) int { return strings.Compare(a.Cause, b.Cause) })
	return faults
}

// await has the examiner's goroutine confirm a verdict. It returns nothing if the check is stopped first.
func (e *examiner) await(ctx context.Context) (report core.CheckReport) {
	answer := make(chan core.CheckReport, 1)
	select {
	case e.urgent <- answer:
	case <-e.done:
	case <-ctx.Done():
	}
	select {
	case report = <-answer:
	case <-e.done:
	case <-ctx.Done():
	}
	return report
}

// confirm asks a check until it passes, or has failed often enough. It returns nothing if a run gives no verdict.
func (e *examiner) confirm(ctx context.Context, guest *plugin.Plugin, order *Order) core.CheckReport {
	for runs := uint32(1); guest != nil; runs++ {
		before := e.lastReport(order.Name)
		e.ask(ctx, guest, order)
		report := e.lastReport(order.Name)
		if report.At.Equal(before.At) {
			break
		}
		if report.Verdict != core.VerdictUnfit || max(report.InARow, runs) >= order.Routine.WithDefaults().FailAfter {
			return report
		}
		if !retry.Sleep(ctx, e.pace.again) {
			break
		}
	}
	return core.CheckReport{}
}

func (c *Checkup) lastReport(check string) core.CheckReport {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.reports[check]
}
