package activation

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"aead.dev/minisign"
	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/bounded"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// A plugin that fails to load is tried again, because a busy machine can be the cause. The delay doubles.
const (
	firstRetry = time.Second
	lastRetry  = time.Minute
)

// Config configures a Registry. Trusted and TryRule are optional.
type Config struct {
	Host   *plugin.Host
	Limits plugin.Limits // of every guest
	View   func() *state.View
	// Standby lists the local policies: the default policy and the one in the controller's configuration, which are not
	// in the replicated state. The first schedules the partitions that have no active policy. The registry does not
	// close them.
	Standby []*plugin.Plugin
	// Trusted lists the keys of which one must have signed a plugin that is installed or loaded. If it is empty, no
	// signature is required.
	Trusted []minisign.PublicKey
	// Rehearse runs the activation test of a policy that is not active yet, and returns why it failed.
	Rehearse func(ctx context.Context, policy *plugin.Plugin) (warnings []string, err error)
	// TryRule tests a scheduling rule on a specification, or on the cluster's if spec is nil.
	TryRule func(ctx context.Context, rule Gate, spec *core.ClusterSpec) (warnings []string, err error)
	Logger  hclog.Logger
}

// Registry holds the loaded plugins of one controller. It is safe for concurrent use.
//
// A guest has one owner at a time. The goroutine that holds loadToken loads and tests it: Run for a slot of the state,
// or an API request in Prepare. It then hands the guest to the registry as a spare, under mu. reconcile moves a spare
// into the slot that names it, and the slot's previous guest back to the spares. Callers borrow a guest with acquire
// and call it without mu. A guest that is evicted from the spares is closed by the goroutine that evicts it, or by its
// last borrower.
type Registry struct {
	config    Config // Standby is guarded by mu
	log       hclog.Logger
	loadToken chan struct{} // holds a token while no plugin is being loaded or tested, which takes a core

	behind       atomic.Bool // see IsBehind
	grantedPaths bounded.Gate

	mu              sync.Mutex
	slots           map[slotKey]*slotState // guarded by mu
	spares          []*guest               // guarded by mu; loaded but in no slot, the most recently used first
	edition         *state.Edition         // guarded by mu; of the slots at the last reconcile
	upToDate        bool                   // guarded by mu; each of those slots has its guest
	localResetIndex uint64                 // guarded by mu; the last reset of the local policies
	changed         chan struct{}          // guarded by mu; closed when a slot's guest or failure changes

	loading  []*core.PluginSlot // guarded by mu; the slots of that edition whose plugin has neither loaded nor failed to
	expected []*expectation     // guarded by mu

	ruleSlots  []*core.PluginSlot // guarded by mu; the admission slots of that edition, in order
	gateSlots  []*core.PluginSlot // guarded by mu; likewise
	verdicts   map[Verdict]uint64 // guarded by mu
	counted    []abi.Partition    // guarded by mu
	countedFor *core.ClusterSpec  // guarded by mu
	countedAt  time.Time          // guarded by mu

	findings map[core.PluginKind]*core.ShadowFindings // guarded by mu

	shadowed chan *candidate // jobs that wait for the shadow admission rule

	transaction chan struct{} // full while a Transaction uses the state of admission rules

	clock     func() time.Time // for admission rules
	simulated []rule           // not nil: the admission rules, in place of those of the state
}

// New returns a registry without guests. Run loads them.
func New(config Config) *Registry {
	config.Standby = slices.Clone(config.Standby)
	r := &Registry{
		config: config, log: config.Logger, loadToken: make(chan struct{}, 1), transaction: make(chan struct{}, 1),
		slots: map[slotKey]*slotState{}, changed: make(chan struct{}), verdicts: map[Verdict]uint64{},
		findings: map[core.PluginKind]*core.ShadowFindings{}, clock: time.Now,
	}
	r.shadowed = make(chan *candidate, maxShadowed)
	r.grantedPaths = bounded.Gate{Resource: "a granted path", Limit: 3 * time.Second}
	r.loadToken <- struct{}{}
	return r
}

// Run loads the plugins that the state's slots name, and follows their changes. It returns nil when ctx is done.
func (r *Registry) Run(ctx context.Context) error {
	var shadow sync.WaitGroup
	defer shadow.Wait()
	shadow.Go(func() { r.runShadowRule(ctx) })
	for ctx.Err() == nil {
		watchdog.Busy(ctx)
		view, missing := r.reconcile()
		if len(missing) > 0 {
			next := slices.MinFunc(missing, func(a, b *core.PluginSlot) int { return loadOrder(a) - loadOrder(b) })
			r.prepareSlot(ctx, view, next)
			continue
		}
		watchdog.Idle(ctx)
		select {
		case <-view.Changed():
		case <-time.After(retry.UntilTick(firstRetry)):
		case <-ctx.Done():
		}
	}
	return nil
}

// prepareSlot loads and tests a slot's plugin as a spare, or records why that failed.
func (r *Registry) prepareSlot(ctx context.Context, view *state.View, slot *core.PluginSlot) {
	began := time.Now()
	a := slot.Active
	err := r.loadAndTest(ctx, view, a, nil)
	if ctx.Err() != nil {
		return
	}
	if err == nil {
		r.log.Debug("plugin prepared", "plugin", a.Name, "plugin_version", a.Version, "duration", time.Since(began))
		return
	}
	if r.recordFailure(slot, err) {
		r.log.Error("plugin activation failed, the previous version stays active",
			"plugin", a.Name, "plugin_version", a.Version, "index", a.Index, "error", err)
	}
}

// IsBehind reports whether a slot lacked its plugin when that was last checked. It takes no lock.
func (r *Registry) IsBehind() bool { return r.behind.Load() }

// LocalModules returns the SHA-256 of each policy of Config.Standby.
func (r *Registry) LocalModules() (sums []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, policy := range r.config.Standby {
		sums = append(sums, policy.SHA256())
	}
	return sums
}

// Changed returns a channel that closes when a slot gets another guest, or its plugin fails to load.
func (r *Registry) Changed() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changed
}

// notifyChanged wakes the goroutines that wait on Changed. r.mu is held.
func (r *Registry) notifyChanged() {
	close(r.changed)
	r.changed = make(chan struct{})
}

// Close closes every guest. The registry must not be used afterwards.
func (r *Registry) Close(ctx context.Context) {
	r.mu.Lock()
	idle := r.spares
	for _, s := range r.slots {
		if s.guest != nil {
			idle = append(idle, s.guest)
		}
	}
	r.slots, r.spares = map[slotKey]*slotState{}, nil
	r.mu.Unlock()
	closeAll(ctx, idle)
}
