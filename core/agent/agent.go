package agent

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/cgroup"
	"github.com/rowelhq/rowel/core/agent/internal/adopt"
	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/shim"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/agent/step"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/internal/program"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/wallclock"
	"github.com/rowelhq/rowel/core/wire"
)

// sweepInterval is how often old output is removed.
const sweepInterval = 5 * time.Minute

// outputRetention is how long the spool keeps a job's output after its last write.
const outputRetention = 7 * 24 * time.Hour

// Agent runs jobs on one node. Make it with New and call Run once.
type Agent struct {
	cfg         Config
	capacity    core.Resources
	killWait    time.Duration
	incarnation string // random; identifies this process to the controller
	boot        string // of the machine
	spoolID     string
	cluster     atomic.Pointer[wire.ClusterBinding] // nil: the node has never registered
	slurm       atomic.Pointer[wire.SlurmSettings]  // nil: no leader has sent them

	dial   Dialer
	logger hclog.Logger
	timing timing

	tmpDir string
	mounts *wire.Mounts // nil: jobs have the agent's
	groups bool         // jobs have cgroups
	lacks  []string     // descriptions of the features that this node lacks

	spool    *spool.Spool
	shims    *pool
	shares   *shares
	registry *registry
	outbox   *outbox
	epilogs  epilogUpdates
	failing  failingAttempts
	records  *stepOutbox
	relay    *relay
	vitals   vitals
	gpuMeter gpuMeter
	series   *usageSeries
	commands commandRuns

	outputs   *shim.Readers
	obstacles *obstacles
	survivors *survivors

	// unreadable holds the attempts whose record could not be read. Filled by Run before
	// anything else runs; constant afterwards.
	unreadable map[spool.Attempt]bool
}

// New validates the configuration, inspects the node and creates the spool's directories. It starts nothing and leaves
// nothing open. Its error names what to correct.
func New(cfg Config, dial Dialer, logger hclog.Logger) (*Agent, error) {
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	machine, err := inspect(cfg)
	if err != nil {
		return nil, err
	}
	cfg.Labels = machine.labels
	dir, err := spool.Open(cfg.SpoolDir)
	if err != nil {
		return nil, err
	}
	cluster, err := loadBinding(dir)
	if err != nil {
		return nil, err
	}
	spoolID, err := dir.ID()
	if err != nil {
		return nil, err
	}
	daemon := program.Daemon{Commands: dir.CommandsDir(), Socket: localsock.InSpool(dir.Dir())}
	cfg.Commands = machine.withBuiltInCommands(cfg.Commands)
	if cfg.GPUUsage == nil && machine.capacity.Gres.Count(core.GresGPU) > 0 {
		cfg.GPUUsage = builtInMeters(cfg.Commands)
	}
	for i := range cfg.Commands {
		cfg.Commands[i].Env = daemon.Env(cfg.Commands[i].Env)
	}
	killWait := cfg.KillWait
	if killWait == 0 {
		killWait = DefaultKillWait
	}
	a := &Agent{
		cfg:         cfg,
		capacity:    machine.capacity,
		killWait:    killWait,
		incarnation: rand.Text(),
		boot:        shim.BootID(),
		spoolID:     spoolID,
		dial:        dial,
		logger:      logger,
		timing:      defaultTiming(),
		spool:       dir,
		shims:       &pool{command: cfg.shimCommand, spool: dir},
		shares:      newShares(machine),
		registry:    newRegistry(),
		outbox:      newOutbox(),
		records:     newStepOutbox(dir, logger),
		series:      newUsageSeries(dir, logger),
		outputs:     &shim.Readers{Command: cfg.shimCommand, Spool: dir, Node: cfg.NodeName},
		obstacles:   newObstacles(logger),
		survivors:   newSurvivors(dir, logger),
		unreadable:  map[spool.Attempt]bool{},
	}
	a.gpuMeter.jobs, a.gpuMeter.rapl = map[spool.Attempt]spool.GPUUsage{}, findRAPL(machine.Root)
	a.cluster.Store(cluster)
	a.relay = newRelay(cfg.NodeName, a.localJobs(), logger)
	a.tmpDir = cfg.TmpDir
	if a.tmpDir == "" {
		a.tmpDir = dir.TmpDir()
	}
	if err := a.openVitals(); err != nil {
		return nil, err
	}
	if err := a.tryGroups(); err != nil {
		return nil, err
	}
	lack, err := machine.isolate(dir.Dir(), a.groups)
	if err != nil {
		return nil, err
	}
	if lack != "" {
		a.lacks = append(a.lacks, lack)
	}
	if err := a.tryMounts(); err != nil {
		return nil, err
	}
	a.lacks = append(a.lacks, machine.lacks...)
	if err := shim.TryWay(a.spool.Dir(), a.tmpDir); err != nil {
		a.lacks = append(a.lacks, fmt.Sprintf("users other than root cannot run jobs: %v", err))
	}
	return a, nil
}

const takesNoJobs = `the node takes no jobs without a memory cgroup, unless agent.control_groups is "auto" or "off"`

// tryGroups finds out whether jobs can have cgroups, and which limits those cannot enforce.
func (a *Agent) tryGroups() error {
	if a.cfg.Groups == GroupsOff {
		a.lacks = []string{"cgroups are disabled: memory, CPU and process limits of jobs are not enforced"}
		return nil
	}
	host, lack := cgroup.Probe(a.spool.Dir())
	if lack != "" {
		a.lacks = []string{lack}
	}
	a.groups = host != nil
	a.shares.confined = a.groups && !slices.Contains(host.Lacks(), "cpuset")
	if len(a.lacks) > 0 && a.cfg.Groups == GroupsRequired {
		return core.Errorf(core.Invalid, "cgroups are required: %s", a.lacks[0])
	}
	if a.cfg.Groups == GroupsExpected && (!a.groups || slices.Contains(host.Lacks(), "memory")) {
		a.obstacles.memoryUnlimited = true // the agent runs on, for the jobs that the node has
		a.lacks = append(a.lacks, takesNoJobs)
	}
	return nil
}

// Run serves until ctx is done. Running jobs then stay with their shims, and the next agent on the same spool adopts
// them. With Config.EndJobs it terminates them instead: SIGTERM, the kill wait, SIGKILL. It waits briefly for the
// leader to acknowledge finished jobs, and the next agent reports the rest.
//
// It returns an error only if it cannot start: the spool is in use or unreadable, or no shim can be started.
func (a *Agent) Run(ctx context.Context) error {
	lock, err := a.spool.Lock()
	if err != nil {
		return err
	}
	defer lock.Close()
	// Shims and jobs must not inherit what this process was started with.
	procfs.CloseOnExec()
	for _, lack := range a.lacks {
		a.logger.Warn("node runs with reduced functionality", "reason", lack)
	}
	a.publishContainerSettings()
	if err := a.spool.PublishHooks(a.cfg.Hooks.message()); err != nil {
		a.logger.Error("hooks not written: running jobs keep the epilog of their start", "error", err)
	}
	if a.cfg.StartSocket != nil {
		stop, err := a.cfg.StartSocket()
		if err != nil {
			return err
		}
		defer stop()
	}
	if err := a.recover(); err != nil {
		return err
	}
	defer a.shims.close()
	defer a.outputs.Close()
	if err := a.shims.warm(); err != nil {
		return err
	}

	steps, err := step.Listen(a.spool.Dir())
	if err != nil {
		return err
	}
	if err := a.openLinks(ctx); err != nil {
		return errors.Join(err, steps.Close())
	}
	if stop, err := adopt.Serve(a.spool, adopt.AgentSocket, a.relay.answerSSH); err != nil {
		a.logger.Warn("ssh sessions can join only jobs with processes on this node", "error", err)
	} else {
		defer stop()
	}
	if stop, err := a.listenForShutdown(); err != nil {
		a.logger.Warn("the node may be given jobs while it shuts down", "error", err)
	} else {
		defer stop()
	}
	if a.cfg.SharedSettings != nil {
		a.cfg.SharedSettings.Started()
	}
	// The link outlives ctx, because the last reports are sent over it.
	linked, unlink := context.WithCancel(context.WithoutCancel(ctx))
	var tasks sync.WaitGroup
	connected := &atomic.Bool{}
	link := &Link{Controllers: a.cfg.Controllers, discovery: a.cfg.Discovery, Logger: a.logger, Converse: func(ctx context.Context, address string) (bool, error) {
		return a.runSession(ctx, address, connected)
	}}
	tasks.Go(func() { link.run(linked, a.timing) })
	tasks.Go(func() { a.relay.serve(linked, steps) })
	tasks.Go(func() { a.relay.serveLinks(linked) })
	tasks.Go(func() { a.records.run(ctx, func(key spool.Attempt) bool { return a.registry.find(key) != nil }) })
	tasks.Go(func() { a.sweepOutput(ctx) })
	tasks.Go(func() { a.obstacles.retryUsers(ctx) })
	tasks.Go(func() { a.measureVitalsLoop(ctx) })
	go a.measureUsageLoop(ctx) // these two read /proc, which blocks on a process that hangs in exec
	go a.survivors.watch(ctx)
	tasks.Go(func() { a.measureGPUsLoop(ctx) })
	tasks.Go(func() { a.vitals.checkup.Run(ctx) })
	<-ctx.Done()
	adoptable := a.detachJobs()
	if connected.Load() {
		a.awaitAcknowledgements()
	}
	unlink()
	tasks.Wait()
	if left := a.records.spoolUnspooled(func(key spool.Attempt) bool { return adoptable[key] }); left > 0 {
		a.logger.Error("steps are missing from accounting: neither the spool nor the leader has taken them", "steps", left)
	}
	return nil
}

// detachJobs leaves the running jobs to the next agent, or terminates them and waits. It returns the attempts that it
// has left running.
func (a *Agent) detachJobs() (left map[spool.Attempt]bool) {
	running, left := a.registry.close(), map[spool.Attempt]bool{}
	if len(running) > 0 {
		a.logger.Info("agent stopping", "jobs", len(running), "jobs_end", a.cfg.EndJobs)
	}
	for _, j := range running {
		if !a.cfg.EndJobs {
			j.detach()
			left[j.attempt] = true
			continue
		}
		j.stop(core.JobReport{
			State: core.JobNodeFail, Reason: core.ReasonNodeDown,
			Message: fmt.Sprintf("the agent on %s was stopped while the job ran", a.cfg.NodeName),
		})
	}
	a.registry.running.Wait()
	return left
}

func (a *Agent) awaitAcknowledgements() {
	timeout := time.NewTimer(a.timing.lastReports)
	defer timeout.Stop()
	for !a.outbox.empty() {
		select {
		case <-a.outbox.drained:
		case <-timeout.C:
			return
		}
	}
}

// sweepOutput removes old output, at once and then every sweepInterval.
func (a *Agent) sweepOutput(ctx context.Context) {
	clock := wallclock.New(time.Minute)
	for {
		held := func(key spool.Attempt) bool { return a.registry.find(key) != nil || a.outbox.holds(key) }
		if err := a.spool.Sweep(clock.Now().Add(-outputRetention), a.cfg.MaxOutput, held); err != nil {
			a.logger.Warn("old output not removed", "error", err)
		}
		if err := a.spool.SweepUsageSeries(clock.Now().Add(-outputRetention), maxUsageSeries, held); err != nil {
			a.logger.Warn("old usage samples not removed", "error", err)
		}
		if err := a.spool.SweepOpened(held); err != nil {
			a.logger.Warn("old notes of output files not removed", "error", err)
		}
		if !retry.Tick(ctx, sweepInterval) {
			return
		}
	}
}

// acknowledge forgets a report that the controllers have made durable.
func (a *Agent) acknowledge(key spool.Attempt) {
	if !a.outbox.holds(key) {
		return
	}
	defer a.outbox.acknowledge(key) // last: from then on another host of the attempt may begin
	a.registry.acknowledged(key)
	drop := a.spool.Forget
	if a.unreadable[key] {
		drop = a.spool.SetAside
	}
	if err := drop(key); err != nil {
		a.logger.Warn("spool record not removed", "job", key.Job, "attempt", key.Number, "error", err)
	}
}
