package daemoncmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/lite"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/agentcert"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/discovery"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/hangup"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/nodeboot"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent"
	"github.com/rowelhq/rowel/core/agent/checkup"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/api"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/controller"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/sharedconf"
)

// Agent returns the command "rowel agent".
func Agent() *cli.Command {
	return &cli.Command{
		Name:     "agent",
		Category: command.CategoryDaemons,
		Usage:    "run jobs on this machine and authenticate its users",
		Description: command.Manual(`Registers this machine as a node and runs its jobs. Also serves a Unix socket on which local users
need no credential. With agent.login_only it serves only that socket.
Stays in the foreground and logs to standard error. Jobs keep running while the controllers are unreachable or the agent
is stopped: the next agent on the same spool directory adopts them.
A node belongs to the first cluster that it registers with and is refused by any other. To move it, stop the agent and
run this command once with --reset.
With --shutdown it ends this node's jobs as node failures, and waits for them. rowel-shutdown.service runs that while
the machine still has its mounts and its network.`,
			`rowel agent --config /etc/rowel/config.hcl`,
			"0 stopped by a signal, or the node was reset", "1 --reset found running jobs, or --shutdown left some",
			command.ExitUsage, "69 a required resource is unavailable",
			"73 the spool directory or the socket cannot be created or is in use", "78 invalid configuration"),
		Flags: []cli.Flag{
			ConfigFlag(),
			&cli.BoolFlag{Name: "reset", Usage: "detach this node from its cluster and exit; the agent must be stopped"},
			&cli.BoolFlag{Name: "kill-jobs", Usage: "with --reset, end running jobs (default: refuse to reset)"},
			&cli.BoolFlag{Name: "shutdown", Usage: "end this node's jobs before a shutdown, and exit; the agent may be running"},
			&cli.BoolFlag{Name: "systemd", Usage: "for rowel-agent.service: after a boot, wait for the mounts; then start rowel-shutdown.service"},
		},
		Before: command.Args(0, 0),
		Action: runAgent,
	}
}

func runAgent(c *cli.Context) error {
	if c.Bool("kill-jobs") && !c.Bool("reset") {
		return command.UsageErrorf("%s: --kill-jobs requires --reset", command.Name(c))
	}
	if c.Bool("reset") && c.Bool("shutdown") {
		return command.UsageErrorf("%s: give either --reset or --shutdown", command.Name(c))
	}
	if c.Bool("shutdown") {
		return endJobsForShutdown(c)
	}
	if c.Bool("reset") {
		return resetAgent(c)
	}
	reloads := hangup.Catch()
	stderr := queueStderr(c)
	self := newRestarter(stderr)
	local, err := loadDaemonConfig(c.Context, c, (*config.Config).CheckAgent)
	if err != nil {
		return err
	}
	ctx, finish := catchStops(c.Context)
	defer finish()
	reapInheritedChildren()
	if c.Bool("systemd") && !local.Agent.LoginOnly {
		if err := nodeboot.Prepare(ctx, newLogger(local, stderr)); err != nil {
			return nil // stopped while it waited
		}
	}
	settings, err := follow(ctx, c, local, config.AgentDaemon, (*config.Config).CheckAgent, newLogger(local, stderr))
	if err != nil {
		return nil // stopped while it waited
	}
	logger := newLogger(settings.Config, stderr)
	err = settings.finish(ctx, serveAgent(ctx, settings, reloads, c.App.Version, logger), logger)
	if !errors.Is(err, errRestart) {
		return err
	}
	logger.Info(errRestart.Error())
	signal.Ignore(unix.SIGHUP) // until the next start handles it: a reload must not end the agent
	if wasStopped := finish(); wasStopped {
		return nil
	}
	return self.restart()
}

func serveAgent(ctx context.Context, settings *following, reloads hangup.Signals, version string, logger hclog.Logger) error {
	reloadOnSIGHUP(ctx, reloads, settings.Config, settings.reload, logger)
	run, err := awaitUnlessStopped(ctx, logger, func() (func(context.Context) error, error) {
		return openAgent(ctx, settings, version, logger)
	})
	if err != nil && ctx.Err() != nil {
		return nil // stopped while it waited, for example to enrol
	}
	if err != nil {
		return err
	}
	return run(ctx)
}

// openAgent reads the files of a compute or login node, and returns the function that serves it.
func openAgent(ctx context.Context, settings *following, version string, logger hclog.Logger) (func(context.Context) error, error) {
	loaded := settings.Config
	var options []apiclient.Option
	controllers := discovery.Open(loaded, logger)
	socket := agentSocket(loaded, logger)
	socket.Discovered = controllers.Addresses
	if loaded.TLS.Enabled() {
		keeper, err := agentcert.Open(ctx, loaded, controllers, logger.Named("tls"))
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if errors.Is(err, agentcert.ErrRenamed) {
			return nil, errRestart
		}
		if err != nil {
			return nil, badConfig(err)
		}
		go keeper.Run(ctx)
		credentials := keeper.Credentials
		socket.Credentials = credentials
		options = append(options, apiclient.WithTLS(credentials.Client()))
		go func() { _ = credentials.Follow(ctx, logger.Named("tls")) }() // returns only when ctx is done
	}
	sync := syncOverNetwork(controllers, options)
	var shared agent.SharedSettings
	if follower := settings.follower; follower != nil {
		if follower.CatchUp(ctx, sync) {
			return nil, errRestart
		}
		shared = follower
	}
	if ctx.Err() != nil {
		return nil, ctx.Err()
	}
	if loaded.Agent.LoginOnly {
		serve := func(ctx context.Context) error {
			return ServeUntilStopped(ctx, logger, func() error { return serveLoginNode(ctx, socket, shared) })
		}
		return func(ctx context.Context) error { return settings.serve(ctx, sync, sharedconf.LoginInterval, serve) }, nil
	}
	if err := awaitDrivers(ctx, loaded, logger.Named("agent")); err != nil {
		return nil, agentError(err)
	}
	node, err := newAgent(ctx, loaded, version, controllers, false, startSocket(socket), shared, logger, options...)
	if err != nil {
		return nil, agentError(err)
	}
	serve := func(ctx context.Context) error { return serveNode(ctx, node, logger) }
	return func(ctx context.Context) error { return settings.serve(ctx, nil, 0, serve) }, nil
}

func awaitDrivers(ctx context.Context, c *config.Config, logger hclog.Logger) error {
	capacity, err := capacityOf(c)
	if err != nil {
		return err
	}
	return agent.AwaitDrivers(ctx, agent.Config{Capacity: capacity, NoGres: c.Agent.Gres == "none", Hardware: hardwareOf(c)}, logger)
}

// serveNode runs a compute node's agent. It returns errRestart once there are GPUs that it has not detected.
func serveNode(ctx context.Context, node *agent.Agent, logger hclog.Logger) error {
	serving, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	go func() { // a stop does not wait for it, because a driver's files can hang
		if node.AwaitLateDriver(serving) {
			logger.Info("GPU driver loaded, restarting to offer its GPUs")
			stop(errRestart)
		}
	}()
	err := serveWithGrace(serving, logger, nodeStopGrace, func() error { return node.Run(serving) })
	if errors.Is(context.Cause(serving), errRestart) {
		return errRestart
	}
	return err
}

func resetAgent(c *cli.Context) error {
	loaded, err := loadEffective(c, (*config.Config).CheckAgent)
	if err != nil {
		return err
	}
	archive, err := agent.Reset(loaded.Spool(), loaded.Agent.TmpDir, c.Bool("kill-jobs"))
	if core.KindOf(err) == core.Conflict {
		return err
	}
	if err != nil {
		return agentError(err)
	}
	if err := os.Remove(sharedconf.Path(loaded, config.AgentDaemon)); err != nil && !errors.Is(err, os.ErrNotExist) {
		return agentError(err)
	}
	_, err = fmt.Fprintf(c.App.Writer,
		"Node %s was reset and joins the first cluster that its agent reaches.\nOld job records and output are in %s\n",
		loaded.Name, archive)
	return err
}

// newAgent builds an agent from the configuration. With endJobs its jobs are killed when it stops; otherwise the next
// agent adopts them.
func newAgent(
	ctx context.Context, c *config.Config, version string, controllers *discovery.List, endJobs bool, startSocket func() (func(), error),
	shared agent.SharedSettings, logger hclog.Logger, options ...apiclient.Option,
) (*agent.Agent, error) {
	capacity, err := capacityOf(c)
	if err != nil {
		return nil, err
	}
	trusted, err := c.Plugins.Keys()
	if err != nil {
		return nil, err
	}
	var commands []checkup.Command
	for _, command := range c.Commands {
		commands = append(commands, checkup.Command{
			Name: command.Name, Argv: command.Argv, User: command.User, Env: command.Env,
			Timeout: command.Timeout, MaxOutput: int(command.MaxOutput),
		})
	}
	node, err := agent.New(agent.Config{
		NodeName:    c.Name,
		Controllers: controllers.Addresses(),
		Discovery:   controllers,
		Labels:      c.Agent.Labels,
		SpoolDir:    c.Spool(),
		Capacity:    capacity,
		NoGres:      c.Agent.Gres == "none",
		TmpDir:      cmp.Or(c.Agent.TmpDir, defaultTmpDir()),
		Groups:      groupUseOf(c),
		MaxProcs:    uint64(c.Agent.MaxProcs),
		MaxOutput:   uint64(c.Agent.MaxOutput),
		Hooks:       agent.Hooks(c.Hooks),
		Commands:    commands,
		KillWait:    c.Agent.KillWait,
		EndJobs:     endJobs,
		Shim:        []string{"/proc/self/exe", "shim"}, // the running binary, even if an upgrade replaced the file
		LeanShim:    leanShim(logger),
		Host:        []string{"/proc/self/exe", "host"},
		Container:   []string{"/proc/self/exe", "contain"},
		Version:     version,
		Limits:      controller.LimitsOf(c.Plugins),
		Trusted:     trusted,
		FetchModule: fetchModule(controllers, options),
		Feeds:       &discovery.FeedReader{List: controllers, Options: options},
		StartSocket: startSocket,

		SharedSettings:    shared,
		GPUUsage:          c.Agent.GPUUsage,
		GPUUsageInterval:  c.Agent.GPUUsageInterval,
		UnkillableTimeout: c.Agent.UnkillableTimeout,
		DirectLinks:       agent.DirectLinks{Enabled: c.Agent.DirectLinks, Listen: c.Agent.Listen, Advertise: c.Agent.Advertise},
		Hardware:          hardwareOf(c),
		Mounts:            mountsOf(c),
		Containers:        new(containerSettings(c.Containers)),
	}, api.StandbyDialer(ctx, options...), logger.Named("agent"))
	if err != nil {
		return nil, err
	}
	return node, linkCommands(c, spool.At(c.Spool()).CommandsDir())
}

// groupUseOf completes agent.control_groups. An agent that is not root runs only its own user's jobs.
func groupUseOf(c *config.Config) agent.GroupUse {
	switch {
	case c.Agent.Groups != "":
		return agent.GroupUse(c.Agent.Groups)
	case os.Geteuid() == 0:
		return agent.GroupsExpected
	}
	return agent.GroupsAuto
}

func capacityOf(c *config.Config) (core.Resources, error) {
	gres, err := core.ParseGres(c.Agent.Gres)
	return core.Resources{CPUs: uint32(c.Agent.CPUs), MemoryMiB: uint64(c.Agent.Memory / config.MiB), Gres: gres}, err
}

func hardwareOf(c *config.Config) agent.Hardware {
	links, _ := config.ParseGPULinks(c.Agent.GPULinks) // the configuration was checked
	return agent.Hardware{
		Root: c.Agent.HardwareRoot, GPUVendor: c.Agent.GPUVendor, IsolateGPUs: c.Agent.IsolateGPUs, GPUUUIDs: c.Agent.GPUUUIDs,
		ReservedCPUs: c.Agent.ReservedCPUs, ReservedMemoryMiB: uint64((c.Agent.ReservedMemory + config.MiB - 1) / config.MiB),
		GPULinks: &agent.GPULinks{Counts: links},
	}
}

func mountsOf(c *config.Config) agent.Mounts {
	mounts := agent.Mounts{BaseDir: c.Agent.PrivateBaseDir, Keep: c.Agent.PrivateKeep, IMEXChannels: uint32(c.Agent.IMEXChannels)}
	for _, entry := range c.Agent.PrivateDirs {
		dir, _ := config.ParsePrivateDir(entry) // the configuration was checked
		mounts.PrivateDirs = append(mounts.PrivateDirs, agent.PrivateDir(dir))
	}
	return mounts
}

// leanShim returns the source of shim commands that use rowel-lite, or nil. The file stays open until the process
// exits. A shim starts its helpers from /proc/self/exe, so they follow.
func leanShim(logger hclog.Logger) func() []string {
	companion := lite.Open()
	if companion == nil {
		return nil
	}
	logger.Debug("shims use rowel-lite", "path", companion.Path())
	return func() []string {
		if path := companion.PinnedPath(); path != "" {
			return []string{path, "shim"}
		}
		return nil
	}
}

// fetchTimeout bounds the download of a health check module.
const fetchTimeout = time.Minute

// fetchModule returns a function that downloads a health check module from a random controller.
func fetchModule(controllers *discovery.List, options []apiclient.Option) func(context.Context, *core.Activation) ([]byte, error) {
	return func(ctx context.Context, a *core.Activation) ([]byte, error) {
		client, err := apiclient.New(controllers.Shuffled(), append(slices.Clip(options), apiclient.WithRetryTimeout(fetchTimeout))...)
		if err != nil {
			return nil, err
		}
		defer client.Close()
		return client.FetchPlugin(ctx, &core.Plugin{Name: a.Name, Version: a.Version, SHA256: a.SHA256})
	}
}

// agentError adds the exit code to an agent's startup error.
func agentError(err error) error {
	if core.KindOf(err) == core.Invalid {
		return badConfig(err)
	}
	return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
}

// defaultTmpDir returns the parent of the jobs' temporary directories. Container tools such as Apptainer bind /var/tmp by
// default, and unlike /tmp it is rarely in memory. Where it is read-only or closed to users, "" selects the spool.
func defaultTmpDir() string {
	const dir = "/var/tmp"
	if info, err := os.Stat(dir); err != nil || info.Mode()&0o001 == 0 || unix.Access(dir, unix.W_OK|unix.X_OK) != nil {
		return ""
	}
	return dir
}
