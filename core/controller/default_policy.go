package controller

import (
	"context"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/probe"
	"github.com/rowelhq/rowel/sdk/abi"
)

const (
	buildTimeout = 15 * time.Minute
	readyPoll    = 50 * time.Millisecond

	// The pause between two attempts to load the module doubles from firstRetry up to lastRetry. A failed build may have
	// used minutes of CPU time, so it is repeated less often.
	firstRetry = time.Second
	lastRetry  = time.Minute
	buildRetry = 10 * time.Minute
)

// defaultPolicy is the scheduler's fallback. It runs natively until its WebAssembly module is available. Only plans
// enter the Raft log, so the controllers of one cluster can run it in different ways.
type defaultPolicy struct {
	current   atomic.Pointer[plugin.Plugin]
	failure   atomic.Pointer[loadFailure] // of the last attempt
	settled   chan struct{}               // closed when the module is in use, or the first attempt has failed
	observers *cycleObservers
}

// loadFailure is why the default policy still runs natively.
type loadFailure struct {
	err   error
	built bool // the module exists, but did not load
}

func (d *defaultPolicy) policy() observedPolicy {
	return observedPolicy{policy{d.current.Load()}, d.observers}
}

// Name implements scheduler.Policy.
func (d *defaultPolicy) Name() string { return d.policy().Name() }

// Cycle implements scheduler.Policy.
func (d *defaultPolicy) Cycle(ctx context.Context, picture *abi.Picture) (*abi.Plan, error) {
	return d.policy().Cycle(ctx, picture)
}

// Strike implements scheduler.Policy.
func (d *defaultPolicy) Strike(kind string, cause error) { d.policy().Strike(kind, cause) }

// Open implements scheduler.Policy.
func (d *defaultPolicy) Open() bool { return d.policy().Open() }

// warnings returns the status warning for a policy that runs natively.
func (d *defaultPolicy) warnings() []string {
	if !d.current.Load().Native() {
		return nil
	}
	const native = "the default policy " + plugin.DefaultPolicy + " runs natively"
	failure := d.failure.Load()
	if failure == nil {
		return []string{native + " while its WebAssembly module is being built; no action is needed"}
	}
	advice := "the build is retried every 10 minutes and at a restart; a binary from make or the Debian package needs no build"
	if failure.built {
		advice = "loading is retried at least once a minute; if it keeps failing, check the controller's CPU and memory, " +
			"and the limits in the plugins block of its configuration"
	}
	return []string{native + ", outside the WebAssembly sandbox: " + failure.err.Error() + "; " + advice}
}

func (c *Controller) shipped() plugin.Shipped {
	return plugin.Shipped{FallbackDir: filepath.Join(c.config.DataDir, "modules")}
}

// openDefaultPolicy starts the default policy as native code, which needs no compilation.
func (c *Controller) openDefaultPolicy() error {
	c.fallback.observers, c.fallback.settled = &c.observers, make(chan struct{})
	native, err := c.pluginHost.LoadNative(c.limits())
	c.fallback.current.Store(native)
	return err
}

// loadDefaultPolicy replaces the native default policy with its module. Jobs are scheduled meanwhile.
// Modules compile one at a time, so it lets those go first that requests and jobs wait for.
func (c *Controller) loadDefaultPolicy(ctx context.Context) {
	for c.probe.Ready() != probe.OK { // until then, the active plugins are not known
		if !retry.Sleep(ctx, readyPoll) {
			return
		}
	}
	c.registry.Settle(ctx)
	c.fallback.loadUntilDone(ctx, c.replaceNative, c.log)
}

// loadUntilDone repeats an attempt until it succeeds or ctx is done.
func (d *defaultPolicy) loadUntilDone(ctx context.Context, attempt func(context.Context) *loadFailure, log hclog.Logger) {
	settle := sync.OnceFunc(func() { close(d.settled) })
	for backoff := retry.New(firstRetry, lastRetry, retry.QuarterJitter); ; {
		failure := attempt(ctx)
		if ctx.Err() != nil {
			return
		}
		before := d.failure.Swap(failure)
		settle()
		if failure == nil {
			return
		}
		if before == nil || before.err.Error() != failure.err.Error() {
			log.Warn("default policy keeps running natively, retrying", "plugin", plugin.DefaultPolicy, "error", failure.err)
		}
		pause := buildRetry
		if failure.built {
			pause = backoff.Next()
		}
		if !retry.Sleep(ctx, pause) {
			return
		}
	}
}

// AwaitDefaultPolicy waits until the default policy runs as WebAssembly, or returns why it does not.
func (c *Controller) AwaitDefaultPolicy(ctx context.Context) error {
	if !chans.Await(ctx, c.fallback.settled) {
		return context.Cause(ctx)
	}
	if failure := c.fallback.failure.Load(); failure != nil {
		return failure.err
	}
	return nil
}

func (c *Controller) replaceNative(ctx context.Context) *loadFailure {
	ctx, cancel := context.WithTimeout(ctx, buildTimeout)
	defer cancel()
	module, err := c.shipped().Module(ctx, plugin.DefaultPolicy)
	if err != nil {
		return &loadFailure{err: err}
	}
	loaded, err := c.load(ctx, "the embedded policy", module)
	if err != nil {
		return &loadFailure{err: err, built: true}
	}
	// The native policy stays open for a cycle in progress. It holds no resources.
	native := c.fallback.current.Swap(loaded.Plugin)
	c.registry.ReplaceStandby(native, loaded.Plugin)
	return nil
}
