package controller

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/dispatch"
	"github.com/rowelhq/rowel/core/health"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/recording"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/core/shadow"
	"github.com/rowelhq/rowel/sdk/abi"
)

// policy adapts a plugin to scheduler.Policy.
type policy struct{ *plugin.Plugin }

// The scheduler finds the optional methods by type assertions.
var (
	_ scheduler.Prober         = policy{}
	_ scheduler.InputReader    = observedPolicy{}
	_ scheduler.InputReader    = policy{}
	_ scheduler.Waiter         = observedPolicy{}
	_ scheduler.Prober         = observedPolicy{}
	_ scheduler.Observed       = observedPolicy{}
	_ scheduler.Waiter         = unloadedPolicy{}
	_ scheduler.FaultError     = (*plugin.Fault)(nil)
	_ scheduler.AvoidingAgents = (*dispatch.Dispatch)(nil)
	_ scheduler.JobValues      = (*health.Monitor)(nil)
	_ scheduler.NodeValues     = (*health.Monitor)(nil)
)

// Name identifies the policy in job records, such as "backfill@1.0.0".
func (p policy) Name() string { return p.Manifest().Name + "@" + p.Manifest().Version }

// Inputs implements scheduler.InputReader.
func (p policy) Inputs() []string { return p.Manifest().Inputs }

// Strike counts an invalid proposal.
func (p policy) Strike(kind string, cause error) { p.Plugin.Strike(plugin.FaultKind(kind), cause) }

// Probe implements scheduler.Prober.
func (p policy) Probe(ctx context.Context, picture *abi.Picture) (*abi.Plan, error) {
	return p.ProbePolicy(ctx, picture)
}

// WaitsOnFailure reports whether the site has refused the fallback.
func (p policy) WaitsOnFailure() bool { return p.OnFailure() == core.OnFailureWait }

// unloadedPolicy stands for a policy that failed to load and whose on_failure is wait.
type unloadedPolicy struct{ ref core.PluginRef }

func (s unloadedPolicy) Name() string       { return s.ref.String() }
func (unloadedPolicy) Open() bool           { return true }
func (unloadedPolicy) WaitsOnFailure() bool { return true }
func (unloadedPolicy) Strike(string, error) {}

func (s unloadedPolicy) Cycle(context.Context, *abi.Picture) (*abi.Plan, error) {
	return nil, core.Errorf(core.Unavailable, "policy %s is not loaded", s.ref)
}

// failures returns how many faults have been counted.
func (p policy) failures() (total uint64) {
	for _, n := range p.Stats().Strikes {
		total += n
	}
	return total
}

// cycleObservers get a copy of each call of a policy. No call waits for them.
type cycleObservers struct {
	recorder recording.Recorder
	shadow   *shadow.Shadow
}

// observedPolicy is a policy whose calls are recorded and shown to the shadow policy.
type observedPolicy struct {
	policy
	observers *cycleObservers
}

// Inputs implements scheduler.InputReader. It adds the inputs of the shadow policy, which gets the same scheduling
// input.
func (f observedPolicy) Inputs() []string {
	shadow := slices.Clone(f.observers.shadow.Inputs())
	// These inputs change which jobs are eligible, which a shadow must not.
	shadow = slices.DeleteFunc(shadow, func(input string) bool {
		return input == abi.InputShares || input == abi.InputComponents || input == abi.InputAlternatives
	})
	return slices.Concat(f.policy.Inputs(), shadow)
}

// Open implements scheduler.Policy. The scheduler asks before each call, so that is when a retry is due.
func (f observedPolicy) Open() bool {
	f.Retry()
	return f.policy.Open()
}

// Unobserved implements scheduler.Observed.
func (f observedPolicy) Unobserved() scheduler.Policy { return f.policy }

// Cycle implements scheduler.Policy.
func (f observedPolicy) Cycle(ctx context.Context, picture *abi.Picture) (*abi.Plan, error) {
	plan, err := f.observers.recorder.Cycle(ctx, f.Plugin, picture)
	if err == nil && f.observers.shadow.Works() {
		stats := f.Stats()
		f.observers.shadow.Show(picture, plan, stats.LastDuration, stats.LastFuel)
	}
	return plan, err
}

// policies exposes the active policy plugins to the scheduler.
type policies struct {
	registry  *activation.Registry
	observers *cycleObservers
}

var _ scheduler.Policies = policies{}

// Take implements scheduler.Policies.
func (p policies) Take(partition string) (scheduler.Policy, func()) {
	decides, done := p.registry.Take(partition)
	if ref, is := p.registry.Stalled(partition); is {
		return unloadedPolicy{ref}, done
	}
	return observedPolicy{policy{decides}, p.observers}, done
}

// Changed implements scheduler.Policies.
func (p policies) Changed() <-chan struct{} { return p.registry.Changed() }

// configuredPolicy is the file of plugins.policy, before it is compiled.
type configuredPolicy struct {
	module []byte
	loaded func() // lets the scheduler run
}

// openPlugins prepares the plugin host. It compiles nothing, so that readiness depends on no plugin.
func (c *Controller) openPlugins(ctx context.Context) (err error) {
	c.pluginHost, err = plugin.Open(ctx, plugin.Config{
		KeepSharedCode: true,
		CacheDir:       filepath.Join(c.config.DataDir, "cache"),
		Logger:         c.log.Named("plugin"),
		ShareCPU:       true,
	})
	if err != nil {
		return err
	}
	if err := c.openDefaultPolicy(); err != nil {
		return err
	}
	local := []*plugin.Plugin{c.fallback.current.Load()}
	trusted, err := c.config.Plugins.Keys()
	if err != nil {
		return core.Errorf(core.Invalid, "plugins.trusted_keys: %w", err)
	}
	c.registry = activation.New(activation.Config{
		Host: c.pluginHost, Limits: c.limits(), View: c.store.View, Standby: local, Trusted: trusted,
		Rehearse: func(ctx context.Context, p *plugin.Plugin) ([]string, error) {
			return c.scheduler.Rehearse(ctx, policy{p})
		},
		TryRule: func(ctx context.Context, rule activation.Gate, spec *core.ClusterSpec) ([]string, error) {
			return c.scheduler.TryRule(ctx, schedulerGate(rule), spec)
		},
		Logger: c.log.Named("activation"),
	})
	c.observers.shadow = shadow.New(c.registry)
	module, err := c.readPolicyFile()
	if module != nil {
		c.configured = &configuredPolicy{module, c.registry.Expect("the policy "+c.config.Plugins.Policy, core.PluginPolicy)}
	}
	return err
}

// CompileInChild keeps the compiler out of this process: see [plugin.Host.CompileInChild]. Call it before Run.
func (c *Controller) CompileInChild(args ...string) { c.pluginHost.CompileInChild(args...) }

// readPolicyFile reads plugins.policy if it is set, and refuses a file that is not a WebAssembly module.
func (c *Controller) readPolicyFile() ([]byte, error) {
	path := c.config.Plugins.Policy
	if path == "" {
		return nil, nil
	}
	module, err := os.ReadFile(path)
	if err == nil {
		err = plugin.CheckFormat(path, module)
	}
	if err != nil {
		return nil, core.Errorf(core.Invalid, "plugins.policy: %w", err)
	}
	return module, nil
}

// loadPolicies compiles the policies that are not in the state. An invalid plugins.policy ends the controller.
func (c *Controller) loadPolicies(ctx context.Context) error {
	if configured := c.configured; configured != nil {
		c.configured = nil
		loaded, err := c.load(ctx, c.config.Plugins.Policy, configured.module)
		if err != nil {
			return core.Errorf(core.Invalid, "plugins.policy: %w", err)
		}
		c.registry.PrependStandby(loaded.Plugin)
		configured.loaded()
	}
	c.loadDefaultPolicy(ctx)
	<-ctx.Done()
	return nil
}

// AwaitPolicies holds the scheduler back while a policy or a gate is loading: a start by another policy could not be undone.
func (p policies) AwaitPolicies(ctx context.Context) bool {
	return p.registry.Await(ctx, core.PluginPolicy) || p.registry.Await(ctx, core.PluginGate)
}

// limits returns the resource limits of every guest.
func (c *Controller) limits() plugin.Limits { return LimitsOf(c.config.Plugins) }

// LimitsOf returns the plugin limits of a configuration, on controllers and on agents.
func LimitsOf(c config.Plugins) plugin.Limits {
	return plugin.Limits{
		Memory: int64(c.Memory), Fuel: int64(c.Fuel) * 1e6, Deadline: c.Deadline,
		Answer: int64(c.Answer), Verdict: int64(c.Verdict), LogLines: c.LogLines, LogBurst: c.LogBurst, Strikes: c.Strikes,
	}
}

func (c *Controller) load(ctx context.Context, name string, wasm []byte) (policy, error) {
	loaded, err := c.pluginHost.Load(ctx, name, wasm, c.limits())
	if err != nil {
		return policy{}, err
	}
	c.loaded = append(c.loaded, loaded)
	manifest := loaded.Manifest()
	if manifest.Kind != abi.KindPolicy {
		return policy{}, core.Errorf(core.Invalid, "%s is a plugin of kind %s, not a policy", name, manifest.Kind)
	}
	c.log.Info("policy loaded", "plugin", manifest.Name, "plugin_version", manifest.Version, "sha256", loaded.SHA256())
	return policy{loaded}, nil
}
