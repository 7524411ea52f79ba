package activation

import (
	"context"
	"slices"
	"sync"
	"time"

	"aead.dev/minisign"
	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/sdk/abi"
)

// A plugin that fails to load is tried again, because a busy machine can be the cause. The delay doubles.
const (
	firstRetry = time.Second
	lastRetry  = time.Minute
)

// Config is what a room is made of. All fields but Trusted are needed.
type Config struct {
	Host   *plugin.Host
	Limits plugin.Limits // of every guest
	View   func() *state.View
	// Standby holds the policies outside the state: the first decides where the state has
	// none at work. The room does not close them.
	Standby []*plugin.Plugin
	// Trusted are the keys of which one must have signed a plugin that is installed or
	// loaded; none: signatures are not asked for.
	Trusted []minisign.PublicKey
	// Rehearse returns why a policy cannot be put to work, or nil.
	Rehearse func(ctx context.Context, policy *plugin.Plugin) error
	// TryRule is the test of a scheduling rule on a specification, which is the cluster's if nil. Nil: there is none.
	TryRule func(ctx context.Context, rule Gate, spec *core.ClusterSpec) (warnings []string, err error)
	Logger  hclog.Logger
}

// Registry looks after the plugins of one controller. It is safe for concurrent use.
type Registry struct {
	config    Config // Standby is guarded by mu
	log       hclog.Logger
	loadToken chan struct{} // holds a token while nobody loads or rehearses, which takes a core

	mu              sync.Mutex
	slots           map[slotKey]*slotState // guarded by mu
	spares          []*guest               // guarded by mu; loaded and idle, the last used first
	edition         *state.Edition         // guarded by mu; of the slots that were looked at last
	upToDate        bool                   // guarded by mu; each of them has what it wants
	localResetIndex uint64                 // guarded by mu; of the standby policies
	changed         chan struct{}          // guarded by mu; closes when a seat changes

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

// New returns a room; Run keeps it.
func New(config Config) *Registry {
	config.Standby = slices.Clone(config.Standby)
	r := &Registry{
		config: config, log: config.Logger, loadToken: make(chan struct{}, 1), transaction: make(chan struct{}, 1),
		slots: map[slotKey]*slotState{}, changed: make(chan struct{}), verdicts: map[Verdict]uint64{},
		findings: map[core.PluginKind]*core.ShadowFindings{}, clock: time.Now,
	}
	r.shadowed = make(chan *candidate, maxShadowed)
	r.loadToken <- struct{}{}
	return r
}

// Run seats what the state wants, and follows it, until ctx is done. Then it returns nil.
func (r *Registry) Run(ctx context.Context) error {
	var shadow sync.WaitGroup
	defer shadow.Wait()
	shadow.Go(func() { r.runShadowRule(ctx) })
	for ctx.Err() == nil {
		view, missing := r.reconcile()
		if len(missing) > 0 {
			r.prepareSlot(ctx, view, slices.MinFunc(missing, func(a, b *core.PluginSlot) int { return loadOrder(a) - loadOrder(b) }))
			continue
		}
		select {
		case <-view.Changed():
		case <-time.After(retry.UntilTick(firstRetry)):
		case <-ctx.Done():
		}
	}
	return nil
}

// prepareSlot makes a guest for a slot, or notes in its seat why there is none.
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

// Changed returns a channel that closes when another guest takes a seat, or one that
// should have does not start.
func (r *Registry) Changed() <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.changed
}

// notifyChanged wakes who waits for a change. r.mu is held.
func (r *Registry) notifyChanged() {
	close(r.changed)
	r.changed = make(chan struct{})
}

// Close closes every guest. Nothing may be taken from the room afterwards.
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

// Room is the released name of Registry.
type Room = Registry
