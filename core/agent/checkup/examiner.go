package checkup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

// examiner asks one activation of a check, in a goroutine of its own.
type examiner struct {
	*Checkup
	feeds  feedCache  // only the examiner's goroutine
	order  Order      // as Run last told it; only Run's goroutine
	orders chan Order // the newest that was told
	stop   func()     // ends it and waits for that

	urgent chan chan<- core.CheckReport // asks for a verdict now; see RunNow
	done   chan struct{}                // closed when its goroutine has returned

	interrupt atomic.Pointer[context.CancelFunc] // kills the commands that are running
}

// examine starts an examiner.
func (c *Checkup) examine(ctx context.Context, order Order) *examiner {
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	e := &examiner{
		Checkup: c, order: order, orders: make(chan Order, 1), stop: func() { cancel(); <-done },
		urgent: make(chan chan<- core.CheckReport), done: done,
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.examiners[order.Name] = e
	go func() {
		defer close(done)
		e.run(ctx, order)
	}()
	return e
}

// tell passes on an order that differs from the last one.
func (e *examiner) tell(order Order) {
	if order.Claim == e.order.Claim && order.ResetIndex == e.order.ResetIndex {
		return
	}
	e.order = order
	select {
	case <-e.orders: // older, and not yet looked at
	default:
	}
	e.orders <- order
	if interrupt := e.interrupt.Load(); interrupt != nil {
		(*interrupt)()
	}
}

func (e *examiner) run(ctx context.Context, order Order) {
	var guest *plugin.Plugin
	defer func() {
		if guest != nil {
			_ = guest.Close(context.WithoutCancel(ctx)) // nobody calls it any more
		}
	}()
	for retry := e.pace.retry; ctx.Err() == nil; retry = min(2*retry, 10*e.pace.retry) {
		if guest == nil {
			guest = e.start(ctx, &order)
		}
		if guest != nil && (order.Routine.When != core.CheckIdle || order.Claim != 0) {
			e.ask(ctx, guest, &order)
		}
		e.rest(ctx, guest, &order, e.pause(guest != nil, retry, &order))
	}
}

// rest serves urgent requests until the next run is due, or a new order has replaced the given one.
func (e *examiner) rest(ctx context.Context, guest *plugin.Plugin, order *Order, pause time.Duration) {
	due := time.NewTimer(pause)
	defer due.Stop()
	for {
		select {
		case answer := <-e.urgent:
			answer <- e.confirm(ctx, guest, order)
			continue
		case next := <-e.orders:
			if guest != nil && next.ResetIndex != order.ResetIndex {
				guest.Reset()
			}
			*order = next
		case <-due.C:
		case <-ctx.Done():
		}
		return
	}
}

// pause returns how long to wait for the next answer.
func (e *examiner) pause(started bool, retry time.Duration, order *Order) time.Duration {
	switch {
	case !started:
		return retry/2 + rand.N(retry)
	case order.Claim != 0:
		return e.pace.again
	}
	return time.Duration(order.Routine.WithDefaults().Interval)
}

// start loads the check, or reports why it cannot be asked and returns nil.
func (e *examiner) start(ctx context.Context, order *Order) *plugin.Plugin {
	began := time.Now()
	guest, onFailure, err := e.load(ctx, order)
	debug.FreeOSMemory() // an idle agent would keep the module's copies from its jobs for minutes
	if ctx.Err() != nil {
		if guest != nil {
			_ = guest.Close(context.WithoutCancel(ctx))
		}
		return nil
	}
	if err == nil {
		e.config.Logger.Info("health check activated", "plugin", order.Name, "plugin_version", order.Version, "duration", time.Since(began))
		return guest
	}
	e.config.Logger.Error("health check cannot run", "plugin", order.Name, "plugin_version", order.Version, "error", err)
	report := core.CheckReport{Check: order.Name, Index: order.Index, Fault: err.Error(), At: time.Now(), Took: time.Since(began), Claim: order.Claim}
	if cmp.Or(order.OnFailure, onFailure) == abi.OnFailureDrain {
		report.Verdict, report.Reason = core.VerdictUnfit, "the check failed to start: "+err.Error()
	}
	e.note(report, order)
	return nil
}

// load makes a guest of the check's module. The module's own word on failures comes with an
// error, if it got so far.
func (e *examiner) load(ctx context.Context, order *Order) (_ *plugin.Plugin, onFailure string, err error) {
	module, err := e.store.module(ctx, order, e.pace.spread)
	if err != nil {
		return nil, "", err
	}
	if err := e.store.host.Verify(ctx, e.config.Trusted, module, order.Signature); err != nil {
		return nil, "", err
	}
	if err := e.take(ctx); err != nil {
		return nil, "", err
	}
	defer e.leave()
	guest, err := e.store.host.Load(ctx, order.PluginRef.String(), module, e.config.Limits)
	if err != nil {
		return nil, "", err
	}
	settings := plugin.Settings{Config: []byte(order.Config), Grants: order.Grants, OnFailure: order.OnFailure}
	if err := guest.Configure(ctx, settings); err != nil {
		_ = guest.Close(context.WithoutCancel(ctx))
		return nil, guest.Manifest().OnFailure, err
	}
	return guest, "", nil
}

// take waits until no other guest works.
func (c *Checkup) take(ctx context.Context) error {
	if !chans.Await(ctx, c.turn) {
		return context.Cause(ctx)
	}
	return nil
}

func (c *Checkup) leave() { c.turn <- struct{}{} }

// ask asks the check once and notes what it says.
func (e *examiner) ask(ctx context.Context, guest *plugin.Plugin, order *Order) {
	if !e.refreshFeeds(ctx, guest.Manifest().Inputs, order) {
		return
	}
	facts := e.config.Facts(ctx)
	results, undefined, finished := e.runCommands(ctx, order.Grants, &facts)
	if !finished {
		return
	}
	if undefined != "" && len(results) == 0 {
		report := core.CheckReport{Check: order.Name, Index: order.Index, Fault: undefined, At: time.Now(), Claim: order.Claim}
		if guest.OnFailure() == abi.OnFailureDrain {
			report.Verdict, report.Reason = core.VerdictUnfit, undefined
		}
		e.note(report, order)
		return
	}
	data, err := e.store.loadData(order.Name, guest.Manifest().Inputs, e.feeds.data)
	if err != nil { // no verdict: without its state, a check could resume a bad node
		e.note(core.CheckReport{Check: order.Name, Index: order.Index, Fault: err.Error(), At: time.Now(), Claim: order.Claim}, order)
		return
	}
	if e.take(ctx) != nil {
		return
	}
	defer e.leave()
	began := time.Now()
	found, err := guest.Check(ctx, &abi.CheckRequest{Node: e.config.Node, Now: began.UnixMilli(), Facts: facts, Commands: results, Data: data})
	if err != nil {
		return // it is about to be stopped
	}
	report := found.Report(&order.Activation, began)
	report.Claim, report.Fault = order.Claim, cmp.Or(report.Fault, undefined)
	if err := e.store.saveState(order.Name, data); err != nil {
		report.Fault = err.Error()
	}
	var fault *plugin.Fault
	if errors.As(found.Fault, &fault) && fault.Kind != plugin.FaultOpen {
		e.config.Logger.Warn("health check failed, applying its on_failure", "plugin", order.Name, "plugin_version", order.Version,
			"kind", fault.Kind, "verdict", report.Verdict, "error", fault.Cause)
	}
	e.note(report, order)
}

// runCommands runs the granted commands in order, and describes those that this node does not define. A new order
// interrupts it, so that a test for idle nodes never runs beside jobs.
func (e *examiner) runCommands(ctx context.Context, grants []string, facts *abi.Facts) (results []abi.CommandResult, undefined string, finished bool) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	e.interrupt.Store(&cancel)
	var missing []string
	for _, grant := range grants {
		name, isCommand := strings.CutPrefix(grant, abi.GrantCommandPrefix)
		switch runner := e.runners[name]; {
		case !isCommand:
		case len(e.orders) > 0:
			return nil, "", false
		case runner == nil:
			missing = append(missing, name)
		default:
			results = append(results, runner.run(ctx, nodeOf(e.config.Node, facts)))
		}
	}
	if len(results) > 0 { // a built-in command exists only on the nodes that it suits
		missing = slices.DeleteFunc(missing, core.IsHardwareCommand)
	}
	if len(missing) > 0 {
		undefined = fmt.Sprintf("undefined command %s: add a command block to the agent's configuration", strings.Join(missing, ", "))
	}
	return results, undefined, ctx.Err() == nil
}
