package recording

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/plugindata"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/plugin/meter"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/sdk/abi"
)

// The bounds of what recordings may cost a controller.
const (
	maxListeners = 4
	maxWaiting   = 64 << 20 // bytes of calls that wait for one listener
)

// Recorder asks policies and tells listeners what came of it. The zero value is ready. Its
// methods are safe for concurrent use.
type Recorder struct {
	listening atomic.Int32

	mu        sync.Mutex
	listeners []*Listener // guarded by mu
}

// Cycle is p.Cycle, overheard by who listens.
func (r *Recorder) Cycle(ctx context.Context, p *plugin.Plugin, picture *abi.Picture) (*abi.Plan, error) {
	if r.listening.Load() == 0 {
		return p.Cycle(ctx, picture)
	}
	takers, renew := r.takers(p, "")
	if renew {
		p.Renew()
	}
	instances, began := p.Stats().Instances, time.Now()
	plan, err := p.Cycle(ctx, picture)
	took := time.Since(began)
	if ctx.Err() == nil && len(takers) > 0 {
		call := describe(ctx, p, picture, plan, err)
		call.Fresh = p.Stats().Instances != instances
		call.TookNanoseconds = took.Nanoseconds()
		var changes []abi.Entry
		if err == nil {
			changes = plan.State
		}
		var data *abi.Data
		if inputs := p.Manifest().Inputs; plugindata.Declared(inputs) {
			data = picture.Data.Select(inputs)
		}
		r.deliver(takers, call, data, changes)
	}
	return plan, err
}

// takers returns the listeners that have room for the next call of a policy, and whether one of
// them has not followed its instance from the start. automation is the name of p if it is an automation.
func (r *Recorder) takers(p *plugin.Plugin, automation string) (takers []*Listener, renew bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.listeners {
		if l.automation != automation {
			continue
		}
		if !l.hasRoom() {
			l.missed++
			continue
		}
		if !slices.Contains(l.follows, p) {
			l.follows = append(l.follows, p)
			renew = true
		}
		takers = append(takers, l)
	}
	return takers, renew
}

func (r *Recorder) deliver(takers []*Listener, call *wire.RecordedCycle, data *abi.Data, changes []abi.Entry) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range takers {
		own := call
		if l.missed > 0 || data != nil {
			own = proto.CloneOf(call)
			own.Missed, l.missed = l.missed, 0
		}
		if data != nil {
			own.Data = l.recorded.encode(call.GetPolicy().GetName(), data, changes)
			own.Data.Request, own.Data.Answer = call.GetData().GetRequest(), call.GetData().GetAnswer()
		}
		l.waiting = append(l.waiting, own)
		l.bytes += len(call.GetPicture()) + len(call.GetPlan()) + proto.Size(own.GetData())
		chans.Notify(l.wake)
	}
}

// describe makes the record of a call that has just ended.
func describe(ctx context.Context, p *plugin.Plugin, picture *abi.Picture, plan *abi.Plan, err error) *wire.RecordedCycle {
	call := describeCall(ctx, p, err)
	call.Picture = make([]byte, picture.Size())
	picture.Encode(call.Picture)
	if err == nil {
		call.Plan = EncodePlan(plan)
	}
	return call
}

// describeCall returns the fields that the calls of policies and automations share.
func describeCall(ctx context.Context, p *plugin.Plugin, err error) *wire.RecordedCycle {
	manifest, limits := p.Manifest(), p.Limits()
	call := &wire.RecordedCycle{
		Policy: &wire.PluginRef{Name: manifest.Name, Version: manifest.Version}, Sha256: p.SHA256(),
		FuelLimit: limits.Fuel, MemoryLimit: limits.Memory, Fuel: p.Stats().LastFuel, Meter: meter.Version,
	}
	if settings, err := p.Settings(ctx); err == nil { // a closed plugin has none
		call.Config, call.Grants = string(settings.Config), settings.Grants
	}
	if err == nil {
		return call
	}
	call.Cause = err.Error()
	if fault := (*plugin.Fault)(nil); errors.As(err, &fault) {
		call.Fault, call.Cause = string(fault.Kind), fault.Cause.Error()
	}
	if trace := plugin.StackTrace(err); trace != "" {
		call.Cause += "\n" + trace
	}
	return call
}

// EncodePlan returns a plan as it is recorded: equal plans are equal bytes.
func EncodePlan(plan *abi.Plan) []byte {
	plan = new(*plan)
	plan.Ordered = false // the order decides nothing, and a replay compares plans of all ABI versions
	encoded := make([]byte, plan.Size())
	plan.Encode(encoded)
	return encoded
}

// Listener gets the calls of policies, or of one automation. One goroutine uses it.
type Listener struct {
	recorder *Recorder
	wake     chan struct{} // has a token when something may have come

	automation string // its name; empty: it gets the calls of policies

	// Guarded by the recorder's mu.
	waiting []*wire.RecordedCycle
	bytes   int              // of those
	follows []*plugin.Plugin // of whose instances it has had every call
	missed  uint64           // calls since the last that it had room for
	behind  bool             // it takes nothing before it has had all that waits

	recorded *recorded
}

// Listen begins to listen: the next call of each policy starts a fresh instance, so that all calls
// can be repeated with equal fuel. The caller closes the listener. The error is Exhausted
// when too many listen already.
func (r *Recorder) Listen() (*Listener, error) { return r.listen("") }

func (r *Recorder) listen(automation string) (*Listener, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.listeners) == maxListeners {
		return nil, core.Errorf(core.Exhausted, "too many recordings in progress (%d): stop one of them", maxListeners)
	}
	l := &Listener{recorder: r, wake: make(chan struct{}, 1), recorded: newRecorded(), automation: automation}
	r.listeners = append(r.listeners, l)
	r.listening.Add(1)
	return l, nil
}

// hasRoom reports whether the listener takes another call. One that has missed some begins
// anew, which costs each policy an instance: so not before it has caught up.
func (l *Listener) hasRoom() bool {
	if l.behind = len(l.waiting) > 0 && (l.behind || l.bytes >= maxWaiting); l.behind {
		l.follows = nil
	}
	return !l.behind
}

// Follow gives the calls of policies to each, first a nil one: what is called from then on is
// followed. It returns the error of each, or why ctx ended, or an Exhausted error when too
// many follow already.
func (r *Recorder) Follow(ctx context.Context, each func(*wire.RecordedCycle) error) error {
	return r.follow(ctx, "", each)
}

func (r *Recorder) follow(ctx context.Context, automation string, each func(*wire.RecordedCycle) error) error {
	l, err := r.listen(automation)
	if err != nil {
		return err
	}
	defer l.Close()
	for call := (*wire.RecordedCycle)(nil); err == nil; call, err = l.Next(ctx) {
		if err := each(call); err != nil {
			return err
		}
	}
	return err
}

// Next returns the next call, in the order in which they were made. It waits for one, or for
// ctx. A call without Data is shared and must not be changed.
func (l *Listener) Next(ctx context.Context) (*wire.RecordedCycle, error) {
	for {
		if call := l.take(); call != nil {
			return call, nil
		}
		if !chans.Await(ctx, l.wake) {
			return nil, context.Cause(ctx)
		}
	}
}

func (l *Listener) take() *wire.RecordedCycle {
	l.recorder.mu.Lock()
	defer l.recorder.mu.Unlock()
	if len(l.waiting) == 0 {
		return nil
	}
	call := l.waiting[0]
	l.waiting[0] = nil
	l.waiting = l.waiting[1:]
	l.bytes -= len(call.GetPicture()) + len(call.GetPlan()) + proto.Size(call.GetData())
	return call
}

// Close stops listening.
func (l *Listener) Close() {
	l.recorder.mu.Lock()
	defer l.recorder.mu.Unlock()
	if i := slices.Index(l.recorder.listeners, l); i >= 0 {
		l.recorder.listeners = slices.Delete(l.recorder.listeners, i, i+1)
		l.recorder.listening.Add(-1)
	}
}
