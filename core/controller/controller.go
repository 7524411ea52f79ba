package controller

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/activation"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/controller/internal/memory"
	"github.com/rowelhq/rowel/core/controller/internal/submitparts"
	"github.com/rowelhq/rowel/core/dispatch"
	"github.com/rowelhq/rowel/core/health"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/history/postgres"
	"github.com/rowelhq/rowel/core/internal/bounded"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/internal/rollout"
	"github.com/rowelhq/rowel/core/internal/watchdog"
	"github.com/rowelhq/rowel/core/mail"
	"github.com/rowelhq/rowel/core/oidc"
	"github.com/rowelhq/rowel/core/pki"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/probe"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/supervisor"
)

// heartbeatEvery is the interval between an agent's heartbeats.
const heartbeatEvery = 5 * time.Second

// Controller is one replica. New opens its stores and ports, Run serves, and Close releases them.
type Controller struct {
	// Reload serves "scontrol reconfigure", and returns warnings. Set it before Run.
	Reload func() ([]string, error)
	// SlurmConf applies slurm.conf after Reload; nil: this controller cannot. Set it before Run.
	SlurmConf api.SlurmConf
	// BackupKeys encrypt and decrypt backups; nil: this controller has none. Set it before Run.
	BackupKeys api.BackupKeys

	// Settled closes once the controller runs the shared settings that it is going to keep; nil: it follows none. Until then
	// it deletes no history, and at first it does no work as a leader. Set it before Run.
	Settled <-chan struct{}
	// LacksFiles describes the files that a text of shared settings newly names, and that this controller cannot use;
	// nil: it follows none. Set it before Run.
	LacksFiles func(text string) string
	// SettingsVersion returns the version of the shared settings that this controller runs; nil: it follows none. Set it before Run.
	SettingsVersion func() uint64

	// Exit ends the process when the core is dead. New sets os.Exit.
	Exit func(code int)
	// Reports receives the probes' results, for a process that answers the probes on this one's behalf. New sets none.
	Reports io.Writer
	// DroppedLogLines is supervisor.LogQueue.Dropped of the logger's queue. New sets one that reports none.
	DroppedLogLines func() (total, untold uint64)

	config    *config.Config
	version   string
	log       hclog.Logger
	startedAt time.Time
	clocks    clocks

	credentials *pki.Credentials               // nil: without TLS
	authority   func() (*pki.Authority, error) // nil: no machine can join with a token

	idToken    func(ctx context.Context, token string) (user string, _ error) // nil: there is no OpenID provider
	provider   *oidc.Provider                                                 // nil likewise
	inputs     atomic.Pointer[inputFiles]
	archiveErr error // why a configured archive is nil

	listeners    *Listeners
	probe        *probe.Probe
	checks       checks
	certified    *probe.Check // its own certificate is valid; nil: without TLS
	timings      *timings
	store        *state.Store
	member       *consensus.Member
	history      *history.History
	archive      *postgres.Archive // nil: none
	pluginHost   *plugin.Host
	registry     *activation.Registry
	loaded       []*plugin.Plugin
	fallback     defaultPolicy
	observers    cycleObservers
	scheduler    *scheduler.Scheduler
	health       *health.Monitor
	dispatch     *dispatch.Dispatch
	submissions  *submitparts.Splitter
	api          *api.Server
	space        *space
	memory       *memory.Governor
	peers        *peers // nil: in the clear
	unknownNames activation.NameWatcher
	seeder       *seeder
	mail         *mail.Office
	network      network
	rollout      rollout.Table

	automations automations

	configured *configuredPolicy // nil: none, or loadPolicies has taken it

	names     *nameservice.Resolver
	loops     *watchdog.Watchdog
	incidents incidents
	details   bounded.Gate // for the status of components, while a loop is stuck

	running atomic.Bool           // Run has begun, so all fields are set
	refusal atomic.Pointer[error] // why nothing is served any more
}

// New binds the ports, locks the data directory and opens what is in it. No connection is served before Run. The caller
// closes the controller.
func New(ctx context.Context, c *config.Config, version string, logger hclog.Logger) (*Controller, error) {
	ctl := &Controller{Exit: os.Exit, config: c, version: version, log: logger, startedAt: time.Now(), store: state.New(), timings: newTimings()}
	ctl.memory, ctl.clocks = memory.New(), newClocks()
	ctl.DroppedLogLines = func() (uint64, uint64) { return 0, 0 }
	ctl.names = nameservice.System()
	ctl.loops = ctl.newWatchdog()
	ctl.details = bounded.Gate{Resource: "the status of the components", Limit: 2 * time.Second}
	ctl.incidents.loadExit(filepath.Join(c.DataDir, lastStallFile))
	ctl.Reload = func() ([]string, error) {
		return []string{"this controller reads its configuration only at its start"}, nil
	}
	if err := ctl.open(ctx); err != nil {
		ctl.Close()
		return nil, err
	}
	return ctl, nil
}

// Run serves until ctx is done, or until this replica is no longer a member where the
// configuration says so, then hands leadership over and stops in order. When the core
// dies it ends the process instead: see supervisor.DeathWatch.
func (c *Controller) Run(ctx context.Context) error {
	c.running.Store(true)
	parts := supervisor.New(c.log)
	parts.TaskGrace = taskGrace
	parts.Loops = c.loops
	parts.AddTask("watchdog", c.loops.Run)
	parts.AddTask("stalls", c.logStalls)
	if c.listeners.Probes != nil {
		parts.AddTask("probes", func(ctx context.Context) error { return c.probe.Serve(ctx, c.listeners.Probes) })
	}
	if c.Reports != nil {
		parts.AddTask("reports", func(ctx context.Context) error { return c.probe.Report(ctx, c.Reports) })
	}
	if c.listeners.Metrics != nil {
		parts.AddTask("metrics", func(ctx context.Context) error { return c.serveMetrics(ctx, c.listeners.Metrics) })
	}
	parts.AddTask("readiness", c.followReadiness)
	parts.AddTask("manager", func(ctx context.Context) error {
		return supervisor.TellManager(ctx, func() string { return string(c.probe.Live()) }, func() string { return string(c.probe.Ready()) })
	})
	if c.credentials != nil {
		parts.AddTask("certificates", func(ctx context.Context) error {
			return c.credentials.FollowWatched(ctx, c.log.Named("tls"), watchdog.Busy, watchdog.Idle)
		})
		parts.AddTask("peers", c.peers.run)
		parts.AddTask("validity", c.watchOwnCertificate)
	}
	if c.authority != nil || c.provider != nil {
		parts.AddTask("configured files", c.followInputs)
	}
	if c.authority != nil && !c.config.TLS.ManualRenewal {
		parts.AddTask("renewal", c.renewOwnCertificate)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	parts.AddTask("membership", func(ctx context.Context) error { return c.leaveWhenRemoved(ctx, stop) })
	parts.AddTask("reachability", c.watchReachability)
	parts.AddTask("clock", c.watchClock)
	parts.AddTask("space", c.space.run)
	parts.AddTask("memory", c.watchMemory)
	parts.AddTask("policies", c.loadPolicies)
	parts.AddTask("seeded", c.seeder.awaitSeeded)
	parts.AddTask("plugins", c.registry.Run)
	parts.AddTask("plugin cache", c.prunePluginCache)
	parts.AddTask("scheduler caches", c.scheduler.Standby)
	parts.AddTask("history", func(ctx context.Context) error { return c.history.Run(ctx, c.store.View) })
	parts.AddTask("mending", c.repairHistory)
	parts.AddTask("predecessors", lineage{c}.follow)
	parts.AddTask("imports", func(ctx context.Context) error { return c.history.CopyImports(ctx, c.importSources) })
	parts.AddTask("removed data", c.deleteRemovedData)
	parts.AddTask("retention", c.pruneHistory)
	parts.AddTask("unsent mail", c.collectMail)
	parts.AddTask("api", func(ctx context.Context) error {
		return c.api.Serve(ctx, c.listeners.API, c.listeners.Socket)
	})
	parts.AddTask("leadership", c.runLeaderTasks)
	parts.AddTask("faults", c.handOverOnFaults)
	parts.AddTask("lookups", c.tryLeadersLookups)
	parts.Add("handover", handover{c})

	watch, stopWatching := context.WithCancel(context.WithoutCancel(ctx))
	defer stopWatching()
	go c.watchDeath(watch)
	c.log.Info("controller started", "api", c.listeners.API.Addr().String(), "raft", c.listeners.Raft.Addr().String(), "version", c.version)
	return parts.Run(ctx)
}

// A stop leaves behind what hangs: every store survives a crash, and a daemon that does not stop cannot be restarted.
const (
	taskGrace      = 3 * time.Second // for each task
	closeConsensus = 5 * time.Second
	closeOthers    = 2 * time.Second
)

// Close releases what New opened.
func (c *Controller) Close() {
	if c.member != nil {
		ctx, cancel := context.WithTimeout(context.Background(), closeConsensus)
		defer cancel()
		if err := c.member.Close(ctx); err != nil {
			c.log.Warn("consensus did not close in time", "error", err)
		}
	}

	ctx, cancel := context.WithTimeout(context.Background(), closeOthers)
	defer cancel()
	var closing sync.WaitGroup
	if c.archive != nil {
		closing.Go(c.archive.Close)
	}
	if c.history != nil {
		closing.Go(c.closeHistory)
	}
	if c.listeners != nil {
		closing.Go(c.listeners.Close)
	}
	closing.Go(func() { c.closePlugins(ctx) })
	closed := make(chan struct{})
	go func() {
		closing.Wait()
		close(closed)
	}()
	if !chans.Await(ctx, closed) {
		c.log.Warn("stopping without waiting for the history, the database or a plugin to close", "duration", closeOthers)
	}
}

func (c *Controller) closeHistory() {
	if err := c.history.Close(); err != nil {
		c.log.Warn("history did not close", "error", err)
	}
}

func (c *Controller) closePlugins(ctx context.Context) {
	if c.registry != nil {
		c.registry.Close(ctx)
	}
	for _, loaded := range c.loaded {
		_ = loaded.Close(ctx) // only a guest in the middle of a call can refuse, and the process ends
	}
}

// APIAddress returns where the API listens.
func (c *Controller) APIAddress() string { return c.listeners.API.Addr().String() }

// SocketPath returns the Unix socket on which local clients reach the API.
func (c *Controller) SocketPath() string { return filepath.Join(c.config.DataDir, SocketName) }
