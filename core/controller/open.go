package controller

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/controller/internal/queuelimit"
	"github.com/rowelhq/rowel/core/controller/internal/submitparts"
	"github.com/rowelhq/rowel/core/dispatch"
	"github.com/rowelhq/rowel/core/health"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/internal/bounded"
	"github.com/rowelhq/rowel/core/internal/diagnose"
	"github.com/rowelhq/rowel/core/internal/fdlimit"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/mail"
	"github.com/rowelhq/rowel/core/probe"
	"github.com/rowelhq/rowel/core/scheduler"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

func (c *Controller) open(ctx context.Context) error {
	if err := os.MkdirAll(c.config.DataDir, 0o755); err != nil {
		return core.Errorf(core.Unavailable, "data_dir: %w", cannotOpen(err))
	}
	c.openOptionalInputs()
	for _, err := range c.inputErrors() {
		c.log.Error("optional input is unusable", "error", err)
	}
	steps := []func(context.Context) error{
		c.openCredentials, c.openPorts, c.openProbe, c.openPlugins, c.setAsideRemovedData, c.openHistory, c.openMember, c.openSocket,
		c.openComponents,
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (c *Controller) openPorts(ctx context.Context) (err error) {
	if budget := fdlimit.Read(); budget.IsLow() {
		c.log.Warn("the limit on open files is low, so clients and agents may be refused: raise ulimit -n or LimitNOFILE",
			"limit", budget.Limit, "recommended", fdlimit.Recommended, "connections", budget.Connections)
	}
	c.listeners, err = listen(ctx, c.config)
	return err
}

func (c *Controller) openProbe(context.Context) error {
	log := c.log.Named("probe")
	c.probe = probe.New(func(endpoint probe.Endpoint, from, to probe.Word) {
		log.Info("probe changed", "probe", string(endpoint), "from", string(from), "to", string(to))
		if endpoint == probe.Readyz {
			c.timings.readiness.WithLabelValues(string(to)).Inc()
		}
	})
	if c.credentials != nil { // first, because an invalid certificate also fails the others
		c.certified = c.probe.Check("certificate", probe.Joining)
	}
	c.checks = newChecks(c.probe)
	return nil
}

func (c *Controller) openHistory(context.Context) (err error) {
	c.history, err = history.Open(filepath.Join(c.config.DataDir, "history.db"), c.log.Named("history"))
	if err != nil {
		return cannotOpen(err)
	}
	c.history.Keeps(minimumStay(c.config.Jobs.Retention))
	return nil
}

func (c *Controller) openMember(context.Context) (err error) {
	for _, warning := range c.config.ControllerWarnings() {
		c.log.Warn("configuration needs attention", "reason", warning)
	}
	raft := c.config.Raft
	c.space = newSpace(c.config.DataDir, raft.DiskReserve, c.log.Named("space"))
	settings := consensus.Config{
		Name:            c.config.Name,
		Cluster:         c.config.Cluster,
		DataDir:         filepath.Join(c.config.DataDir, "raft"),
		Listener:        c.listeners.Raft,
		Advertise:       advertised(c.config.AdvertiseRaft(), c.listeners.Raft),
		Peers:           raft.Peers,
		BootstrapExpect: raft.BootstrapExpect,
		JoinOnly:        raft.JoinOnly,
		FoundingDelay:   foundingDelay(raft),
		PeersFile:       filepath.Join(c.config.DataDir, "known-peers"),

		APIAddress: advertised(c.config.AdvertiseAPI(), c.listeners.API),
		Version:    c.version,

		StabilizationTime: raft.StabilizationTime,
		CleanupDeadAfter:  raft.CleanupDeadAfter,
		Timing: consensus.Timing{
			Heartbeat: raft.HeartbeatTimeout,
			Election:  raft.ElectionTimeout,
			Stall:     raft.StallTimeout,
		},
		Log: consensus.Compaction{
			SnapshotThreshold: uint64(raft.SnapshotThreshold),
			SnapshotInterval:  raft.SnapshotInterval,
			SnapshotSize:      int64(raft.SnapshotSize),
			TrailingLogs:      uint64(raft.TrailingLogs),
		},
		Now:          c.clocks.cluster.Now,
		Short:        c.space.low,
		HistoryFails: c.historyFails,
		Condition:    c.condition,
		Loops:        c.loops,
		Level:        wire.FeatureLevel,
		ServedLevel:  feature.Served,
		Encode:       machine{c.store}.encode,
		Timed:        c.timings.operation,
		Restores:     restores,
		Weight:       state.CommandWeight,
		Logger:       c.log.Named("consensus"),
	}
	if c.credentials != nil {
		c.peers = newPeers(c.credentials, c.log.Named("raft"))
		settings.Listener = peerListener{c.listeners.Raft, c.peers, c.credentials.Peers(c.peers.logRefusal)}
		settings.Dial, settings.PeerName = c.peers.dial, c.peers.name
	} else if !c.config.Insecure {
		settings.Authenticate = checkLocalPeer
	}
	if c.member, err = consensus.Open(settings, machine{c.store}); err != nil {
		return cannotOpen(err)
	}
	c.checks.raft.Follow(c.raftWord)
	return nil
}

// foundingDelay covers three calls of a cluster that misses this controller. No cluster expects a random port.
func foundingDelay(raft config.Raft) time.Duration {
	if strings.HasSuffix(raft.Listen, ":0") {
		return 0
	}
	return 1500 * time.Millisecond
}

// openSocket runs after the data directory is locked, so an existing socket there is stale.
func (c *Controller) openSocket(context.Context) (err error) {
	c.listeners.Socket, err = listenSocket(filepath.Join(c.config.DataDir, SocketName))
	return err
}

// openComponents creates the health monitor, the dispatcher, the scheduler, the API server and the other users of the
// state, and connects them.
func (c *Controller) openComponents(context.Context) error {
	view := c.store.View
	c.health = health.New(health.Config{
		DownAfter: c.config.Health.DownAfter, HeartbeatEvery: heartbeatEvery, Examine: c.registry.Examine,
		NoteShadow:      c.registry.NoteShadow,
		RebootTimeout:   c.config.Health.RebootTimeout,
		PreviousTermEnd: c.member.PreviousTermEnd, HandingOver: func() bool { return c.network.verdict().HandingOver },
	}, view, c.proposer(), time.Now, c.log.Named("health"))
	c.dispatch = dispatch.New(dispatch.Config{
		Leader: c.config.Name, Heartbeat: heartbeatEvery, Cluster: lineage{c}, Terms: c.member, History: c.history,
		Members: members{c}, Records: c.history, Names: c.names, Rollout: &c.rollout, DownAfter: c.config.Health.DownAfter,
	}, view, c.proposer(), c.health, c.log.Named("dispatch"))
	c.scheduler = scheduler.New(scheduler.Config{
		MaxJobs: c.config.Scheduler.MaxJobsPerCycle, Agents: c.dispatch, Loads: c.health, WatchStranded: true,
		Loading: policies{registry: c.registry}, Gates: policies{registry: c.registry}, ClusterClock: c.member,
		TimeZone: inputfile.LocalZoneRule(), Pauses: newPausedNodes(c.health),
		Withholds: func(job *core.Job) bool { return c.api.Withholds(job) },
	}, view, c.proposer(), policies{c.registry, &c.observers}, &c.fallback, c.clocks.cluster.Now, c.log.Named("scheduler"))
	c.submissions = submitparts.New(c.proposer(), view)
	limiter := queuelimit.New(c.submissions, c.config.Jobs, view, c.memoryWarning)
	fleet := api.FleetConfig{
		Lifetime: c.config.TLS.Lifetime, ManualRenewal: c.config.TLS.ManualRenewal, Streams: c.dispatch,
		JoinDir: c.config.JoinDir, CAKeyFile: c.config.TLS.CAKey,
	}
	configFile := &bounded.Gate{Resource: "the configuration file of controller " + c.config.Name, Limit: 10 * time.Second}
	c.api = api.NewServer(api.Config{
		Name:           c.config.Name,
		Names:          c.names,
		Loops:          c.loops,
		Insecure:       c.config.Insecure,
		LoginTokenLife: c.config.API.LoginTokenLife,
		Credentials:    c.credentials,
		Authority:      c.authority,
		Fleet:          fleet,
		TokenClock:     c.clocks.cluster,
		SigningClock:   c.clocks.strict,
		IDToken:        c.idToken,
		MaxScriptBytes: int(c.config.Jobs.MaxScript),
		SendsMail:      c.config.Mail.Program != "",
		Replica:        limiter,
		CheckQueue:     limiter.Check,
		View:           view,
		Leader:         c.leader,
		SyncedAt:       c.member.SyncedAt,
		Agents:         c.dispatch,
		AgentPaths:     &c.network.agents,
		Rollout:        &c.rollout,
		SecretFiles:    c.config.SecretFiles(),
		OpenStepLinks:  c.dispatch.OpenStepLinks,
		Attend:         c.dispatch.Attend,
		Plugins:        pluginsWithChecks{c.registry, c.health},
		Members:        members{c},
		Snapshots:      snapshots{c},
		Cycles:         &c.observers.recorder,
		Shadow:         c.observers.shadow.Report,
		ShadowFindings: c.registry.ShadowFindings,
		Forecast:       c.scheduler,
		Runs:           func() []core.Run { return c.automations.executor.Runs() },

		CheckPowerOrders: func() error { return c.registry.CheckPowerOrders() },
		History:          localHistory{c.history},
		Archive:          c.archived(),
		TakeOverArchive:  c.takeOverArchive,
		BackupKeys:       func() api.BackupKeys { return c.BackupKeys },
		Ended:            c.history.Ended,
		Steps:            c.stepConfig(),
		Imports:          c.importConfig(),
		Heard:            c.health.LastHeard,
		ShadowReport:     c.health.ShadowReport,
		Status:           c.status,
		Statistics:       c.statistics,
		Admit:            c.admit,
		InFlightBytes:    c.submissionBytes,
		Refuse:           c.refuse,
		Answered:         c.timings.answered,
		Logger:           c.log.Named("api"),

		PeerTimeout:         2 * c.config.Raft.HeartbeatTimeout,
		Reload:              func() ([]string, error) { return bounded.Call(context.Background(), configFile, c.Reload) },
		SlurmConf:           func() api.SlurmConf { return c.SlurmConf },
		LacksFiles:          c.lacksFiles,
		TrySettings:         c.dispatch.TrySettings,
		NodesWithoutCommand: c.dispatch.NodesWithoutCommand,
		LiveJobs:            c.dispatch,
		AgentSettings:       c.dispatch.AgentSettings,
		ResetStatistics:     c.resetStatistics,
	})
	c.mail = mail.New(mail.Config{
		Program: c.config.Mail.Program, Timeout: c.config.Mail.Timeout, Cluster: c.config.Cluster,
		Commands: c.daemon().Commands, Socket: c.daemon().Socket,
	}, view, c.log.Named("mail"))
	c.mail.Steps = c.history
	c.mail.Record = func(ctx context.Context, sent core.RecordMail) error {
		_, err := c.proposer().Propose(ctx, sent)
		return err
	}
	c.mail.Diagnose = func(ctx context.Context, attempt *core.Job) *core.Diagnosis {
		if attempt.Spec.On().MailTo != "" { // a coordinator may have set it
			ctx = diagnose.ForOtherReader(ctx)
		}
		diagnosis, _ := diagnose.Attempt(ctx, c.dispatch, attempt, true)
		return diagnosis
	}
	c.openAutomations()
	c.seeder = &seeder{
		name: c.config.Name, seeds: c.config.Seeds, shipped: c.shipped(),
		view: view, api: c.api, proposer: c.proposer(), log: c.log.Named("seeds"), release: func() {},
		files: bounded.Gate{Resource: "its file", Limit: 10 * time.Second},
	}
	if len(c.config.Seeds) > 0 {
		c.seeder.release = c.registry.Expect("a plugin of the controller's configuration", core.PluginAdmission, core.PluginPolicy)
	}
	return nil
}
