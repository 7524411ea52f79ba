package plugin

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/plancheck"
)

// ErrClosed is the error of every call to a closed plugin.
var ErrClosed = errors.New("the plugin is closed")

// Plugin is a loaded module. Its methods are safe for concurrent use, and calls into the guest run one at a time.
//
// A call takes the token from callToken (acquire) and returns it (release). In between, its goroutine owns the
// instance, the fuel meter and the other fields that follow callToken, except the atomic ones. The guest and its host
// functions run on that goroutine. The circuit breaker and the statistics have their own locks, so readers never wait
// for a call.
type Plugin struct {
	manifest abi.Manifest
	sha256   string
	limits   Limits
	log      hclog.Logger
	breaker  *breaker
	stats    statsRecorder
	symbols  symbols
	schema   *jsonschema.Schema // nil: it takes no configuration
	native   *nativePolicy      // see LoadNative
	direct   *directPolicy      // see LoadDirect; without either, it is a WebAssembly guest
	stale    atomic.Bool        // the next call discards the instance first

	callToken chan struct{} // holds a token while no call runs
	closed    bool
	engine    *engine   // nil: native or closed
	current   *instance // nil: the next call starts one
	output    output
	fuel      fuelMeter
	imports   dataImports

	settings  Settings
	onFailure atomic.Pointer[string] // a copy of settings.OnFailure, for readers without the token

	minor  int32                  // of the ABI that it is built for
	denied atomic.Pointer[string] // why a check was last refused a file
}

func newPlugin(sha string, limits Limits, log hclog.Logger) *Plugin {
	p := &Plugin{
		sha256:    sha,
		limits:    limits,
		log:       log,
		breaker:   newBreaker(limits),
		callToken: make(chan struct{}, 1),
	}
	p.output = output{log: log, fuel: &p.fuel, perMinute: limits.LogLines, perCall: limits.LogBurst}
	p.imports.fuel = &p.fuel
	p.callToken <- struct{}{}
	return p
}

// readManifest inspects the module, starts the first instance and reads its manifest.
func (p *Plugin) readManifest(ctx context.Context) error {
	if err := inspect(p.engine.module, p.limits.Memory); err != nil {
		return err
	}
	if err := p.engine.provideImports(ctx, &p.output, &p.imports); err != nil {
		return err
	}
	if err := p.engine.inspectImports(); err != nil {
		return err
	}
	err := p.withInstance(ctx, func(ctx context.Context, i *instance) error {
		answer, err := i.call(ctx, i.describe, maxManifest)
		if err != nil {
			return err
		}
		p.manifest, err = parseManifest(answer)
		if err != nil {
			return &Fault{FaultMalformed, err}
		}
		work := workExport[p.manifest.Kind]
		if i.module.ExportedFunction(work) == nil {
			return faultf(FaultMalformed, "the manifest declares kind %s, but the module exports no function %s",
				p.manifest.Kind, work)
		}
		if p.schema, err = compileSchema(p.manifest.ConfigSchema); err != nil {
			return &Fault{FaultMalformed, err}
		}
		i.work = i.module.ExportedFunction(work)
		return nil
	})
	if err != nil {
		return err
	}
	p.SetVersion(p.manifest.Version)
	return nil
}

// SetVersion gives the plugin the version under which it is installed, such as "1.0.0+da00fbb8" for a revision. Its
// manifest, errors and log lines then have that one. Call it before another goroutine uses the plugin.
func (p *Plugin) SetVersion(version string) {
	p.manifest.Version = version
	p.log = p.log.With("plugin", p.manifest.Name, "plugin_version", version)
	p.output.log = p.log
}

// Manifest returns the plugin's description of itself, with the version of SetVersion.
func (p *Plugin) Manifest() abi.Manifest { return p.manifest }

// SHA256 returns the hexadecimal digest of the module's bytes. It is empty for native code.
func (p *Plugin) SHA256() string { return p.sha256 }

// Limits returns the plugin's resource limits.
func (p *Plugin) Limits() Limits { return p.limits }

// Cycle calls a policy once. It blocks while another call runs, and then at most for the deadline and one step of the
// guest.
//
// Any failure of the guest is a *Fault. It counts toward the circuit breaker, and the next call gets a fresh instance.
// If ctx ends first, its error is returned and nothing is counted. An open circuit breaker does not stop Cycle: the
// caller checks Open.
func (p *Plugin) Cycle(ctx context.Context, picture *abi.Picture) (*abi.Plan, error) {
	return p.cycle(ctx, counted, picture)
}

// ProbePolicy is Cycle, but a failure is not counted, and its error is one line for users.
func (p *Plugin) ProbePolicy(ctx context.Context, picture *abi.Picture) (*abi.Plan, error) {
	plan, err := p.cycle(ctx, probing, picture)
	if fault, isFault := errors.AsType[*Fault](err); isFault {
		return nil, errors.New(faultText(fault))
	}
	return plan, err
}

func (p *Plugin) cycle(ctx context.Context, mode callMode, picture *abi.Picture) (*abi.Plan, error) {
	if p.manifest.Kind != abi.KindPolicy {
		return nil, fmt.Errorf("%s %s is not a policy: its kind is %s",
			p.manifest.Name, p.manifest.Version, p.manifest.Kind)
	}
	picture, restoreRows := plancheck.Hide(picture, p.manifest.Inputs)
	picture = picture.Select(p.manifest.Inputs)
	var plan *abi.Plan
	data := picture.Data.Select(p.manifest.Inputs)
	err := p.invoke(ctx, mode, func(ctx context.Context, i *instance) (err error) {
		p.imports.data = data
		switch {
		case p.direct != nil:
			plan, err = p.direct.plan(picture)
		case p.native != nil:
			plan, err = p.native.plan(ctx, picture, p.settings.Config, p.limits)
		default:
			plan, err = i.plan(ctx, picture, p.limits.Answer)
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("policy %s %s: %w", p.manifest.Name, p.manifest.Version, err)
	}
	restoreRows(plan)
	if p.direct == nil { // a direct policy writes to its own copy of the data, and returns the changes itself
		plan.State = data.Changes()
	}
	return plan, nil
}

// invoke makes one call of the plugin's main export. It takes the call token, runs f, updates the statistics and counts
// a fault as the mode says.
func (p *Plugin) invoke(ctx context.Context, mode callMode, f func(context.Context, *instance) error) error {
	if err := p.acquire(ctx); err != nil {
		return err
	}
	defer p.release()
	if p.stale.Swap(false) {
		p.discard(ctx)
	}
	began := time.Now()
	err := p.withInstance(ctx, f)
	p.imports.data = nil
	took := time.Since(began)

	// Record the call.
	var pages uint32
	if err == nil && !p.Native() {
		pages = uint32(p.current.memory.usable / pageSize)
		if p.usesTooMuchMemory() {
			p.discard(ctx)
		}
	}
	p.stats.change(func(s *Stats) {
		s.Cycles++
		s.Total += took
		s.LastDuration = took
		s.LastFuel = p.fuel.used
		if err == nil {
			s.MemoryPages = pages
		}
	})
	fault, isFault := errors.AsType[*Fault](err)
	switch {
	case isFault && mode == counted:
		p.Strike(fault.Kind, fault.Cause)
	case isFault && mode == uncounted:
		p.stats.recordFailure(fault.Kind, fault.Cause)
	}
	return err
}

// usesTooMuchMemory reports whether the instance should be replaced. A guest's memory never shrinks, and the Go runtime
// in a guest cannot collect garbage between calls, so it may grow until the limit stops an ordinary call. A guest keeps
// no state, so a fresh instance only costs some milliseconds.
func (p *Plugin) usesTooMuchMemory() bool {
	return p.current.memory.usable > uint64(p.limits.Memory)/2
}

// withInstance runs f on the current instance or a fresh one, within the limits of fuel and time. It discards the
// instance after any error. The caller holds the call token.
func (p *Plugin) withInstance(ctx context.Context, f func(context.Context, *instance) error) error {
	if p.Native() {
		return f(ctx, nil) // native code has no instance
	}
	p.output.reset()
	defer p.output.finish()
	p.fuel.begin(ctx, p.limits)
	err := p.ensureInstance(ctx)
	if err == nil && p.manifest.Kind != "" { // not during readManifest
		err = p.classifyError(ctx, p.configureInstance(ctx, p.current))
	}
	if err == nil {
		err = p.classifyError(ctx, f(ctx, p.current))
	}
	p.fuel.end()
	if err != nil {
		p.discard(ctx)
	}
	return err
}

// ensureInstance starts an instance if there is none.
func (p *Plugin) ensureInstance(ctx context.Context) error {
	if p.current != nil {
		return nil
	}
	var err error
	p.current, err = p.engine.start(ctx, p, &p.output)
	err = p.classifyError(ctx, err)
	var fault *Fault
	if errors.As(err, &fault) && fault.Kind != FaultConfig {
		return faultf(FaultStart, "it failed to start: %w", fault.Cause)
	}
	if err == nil {
		p.stats.change(func(s *Stats) { s.Instances++ })
	}
	return err
}

// classifyError turns the error of a call into a *Fault, unless the caller has cancelled the call.
func (p *Plugin) classifyError(ctx context.Context, err error) error {
	var fault *Fault
	isPlainFault := errors.As(err, &fault) && err == error(fault)
	if err == nil || isPlainFault {
		return err
	}
	if errors.Is(err, errCancelled) {
		return fmt.Errorf("call the guest: %w", context.Cause(ctx))
	}
	if fault == nil { // otherwise a host function raised it, and wazero has added the stack
		fault = classify(err, p.current.memory.denied, p.limits, p.output.lastOutput())
	}
	if trace := p.traceOf(err); trace != "" {
		fault.Cause = &tracedError{fault.Cause, trace}
		p.log.Warn("plugin stack trace", "kind", fault.Kind, "trace", trace)
	}
	return fault
}

// discard frees the current instance. The caller holds the call token.
func (p *Plugin) discard(ctx context.Context) {
	p.fuel.detach()
	if p.current != nil {
		p.current.close(context.WithoutCancel(ctx))
		p.current = nil
	}
}

// Renew makes the next call start a fresh instance. A call's fuel depends on the heap that earlier calls have left, so
// a repeatable measurement must begin with a fresh instance.
func (p *Plugin) Renew() { p.stale.Store(true) }

// Strike counts a failure that only the caller can detect, such as a proposal that the state machine refuses. It keeps
// the instance, and logs only if the circuit breaker opens.
func (p *Plugin) Strike(kind FaultKind, cause error) {
	p.stats.recordFailure(kind, cause)
	opened := p.breaker.recordFailure()
	if opened {
		p.log.Error("plugin circuit breaker opened", "strikes", p.limits.Strikes, "window", p.limits.Window)
	}
}

// Open reports whether the circuit breaker is open.
func (p *Plugin) Open() bool { return p.breaker.isOpen() }

// Retry closes an open circuit breaker after its backoff: a minute, doubled each time that another failure follows. It
// is for a policy; the calls of other kinds retry by themselves.
func (p *Plugin) Retry() { p.breaker.retry() }

// Reset closes the circuit breaker and forgets the failures that opened it. The totals in Stats stay.
func (p *Plugin) Reset() { p.breaker.reset() }

// Stats returns the statistics so far. It does not wait for a running call.
func (p *Plugin) Stats() Stats {
	s := p.stats.read()
	s.Open = p.breaker.isOpen()
	s.FuelLimit = p.limits.Fuel
	return s
}

// Close waits for a running call or for ctx, and frees everything. Later calls return ErrClosed, and closing again does
// nothing.
func (p *Plugin) Close(ctx context.Context) error {
	err := p.acquire(ctx)
	if errors.Is(err, ErrClosed) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("close plugin %s: %w", p.manifest.Name, err)
	}
	defer p.release()
	p.discard(ctx)
	if !p.Native() {
		p.engine.close(ctx)
	}
	p.engine = nil
	p.closed = true
	return nil
}

// acquire waits for the call token. After an error the caller does not hold it.
func (p *Plugin) acquire(ctx context.Context) error {
	if !chans.Await(ctx, p.callToken) {
		return context.Cause(ctx)
	}
	if p.closed {
		p.release()
		return ErrClosed
	}
	return nil
}

func (p *Plugin) release() { p.callToken <- struct{}{} }
