package controller

import (
	"context"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

const (
	cacheLookupTimeout = time.Second // bounds the delay that a hanging go command adds to start-up
	buildTimeout       = 15 * time.Minute
)

// defaultPolicy is the scheduler's fallback. It runs natively until its WebAssembly module is available. Only plans
// enter the Raft log, so the controllers of one cluster can run it in different ways.
type defaultPolicy struct {
	current  atomic.Pointer[plugin.Plugin]
	buildErr atomic.Pointer[error] // why it stays native
	audience *audience
}

func (d *defaultPolicy) policy() followed { return followed{policy{d.current.Load()}, d.audience} }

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
	if err := d.buildErr.Load(); err != nil {
		return []string{native + ", outside the WebAssembly sandbox: " + (*err).Error() +
			"; restart the controller once this is fixed, or use a binary from make or the Debian package"}
	}
	return []string{native + " while its WebAssembly module is being built; no action is needed"}
}

func (c *Controller) shipped() plugin.Shipped {
	return plugin.Shipped{FallbackDir: filepath.Join(c.config.DataDir, "modules")}
}

// openDefaultPolicy loads the module of the default policy if that needs no build, and otherwise the native code.
func (c *Controller) openDefaultPolicy(ctx context.Context) error {
	c.fallback.audience = &c.audience
	lookup, cancel := context.WithTimeout(ctx, cacheLookupTimeout)
	defer cancel()
	if module := c.shipped().Cached(lookup, plugin.DefaultPolicy); module != nil {
		loaded, err := c.load(ctx, "the embedded policy", module)
		c.fallback.current.Store(loaded.Plugin)
		return err
	}
	native, err := c.plugins.LoadNative(c.limits())
	c.fallback.current.Store(native)
	return err
}

// buildDefaultPolicy replaces the native default policy with its module. Jobs are scheduled meanwhile, and after a
// failure.
func (c *Controller) buildDefaultPolicy(ctx context.Context) error {
	if native := c.fallback.current.Load(); native.Native() {
		c.log.Info("default policy runs natively until its module is built", "plugin", plugin.DefaultPolicy)
		if err := c.replaceNative(ctx, native); err != nil && ctx.Err() == nil {
			c.fallback.buildErr.Store(&err)
			c.log.Warn("default policy keeps running natively", "plugin", plugin.DefaultPolicy, "error", err)
		}
	}
	<-ctx.Done()
	return nil
}

func (c *Controller) replaceNative(ctx context.Context, native *plugin.Plugin) error {
	ctx, cancel := context.WithTimeout(ctx, buildTimeout)
	defer cancel()
	module, err := c.shipped().Module(ctx, plugin.DefaultPolicy)
	if err != nil {
		return err
	}
	loaded, err := c.load(ctx, "the embedded policy", module)
	if err != nil {
		return err
	}
	// The native policy stays open for a cycle in progress. It holds no resources.
	c.fallback.current.Store(loaded.Plugin)
	c.room.ReplaceStandby(native, loaded.Plugin)
	return nil
}
