package daemoncmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/urfave/cli/v2"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/backupkey"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/discovery"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/hangup"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/runcmd"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/controller"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/core/supervisor"
	"github.com/rowelhq/rowel/core/wire"
)

// defaultDevPort is the API port. Raft, metrics and probes use their usual offsets from it.
const defaultDevPort = 6817

// Console serves the web console until ctx is done, and returns a link that signs the client's user in.
type Console func(ctx context.Context, c *config.Config, owner *apiclient.Client, logger hclog.Logger) (link string, wait func(), err error)

// Dev returns the command "rowel dev".
func Dev(console Console) *cli.Command {
	return &cli.Command{
		Name:      "dev",
		Category:  command.CategoryDaemons,
		Usage:     "run a local development cluster in one process",
		ArgsUsage: "[-- COMMAND [arguments]]",
		Description: command.Manual(`Runs a controller and an agent on the loopback interface. With a command, runs it
as a job, shows its output and scheduling decision, and returns its exit code. Without one, also serves the web
console and runs until interrupted; your commands then use it if they find no other cluster. It logs only errors,
unless it has a --config file.`,
			`rowel dev
			rowel dev --port 0 -- examples/hello.sh`,
			"N the command's exit code; 128+signal if a signal killed it",
			"0 interrupted, without a command", command.ExitUsage,
			"69 a port is in use, or --wasm cannot build the policy", "70 the Raft core failed", "73 the data directory cannot be created or is locked",
			"78 invalid configuration"),
		Flags: []cli.Flag{
			ConfigFlag(),
			&cli.StringFlag{Name: "data", Usage: "`DIR` data directory (default: a temporary one, removed on exit)"},
			&cli.IntFlag{
				Name: "port", Value: defaultDevPort,
				Usage: "`N` API port; the console uses N+3, Raft N+4, metrics N+5, probes N+6; 0 picks free ports (default: 6817)",
			},
			&cli.BoolFlag{Name: "strict", Hidden: true}, // the manual of 0.7.0 has it
			&cli.BoolFlag{Name: "wasm", Usage: "wait until the default policy runs as WebAssembly; it starts as native code"},
		},
		Action: func(c *cli.Context) error { return runDev(c, console) },
	}
}

func runDev(c *cli.Context, console Console) error {
	loaded, err := loadConfig(c, func(*config.Config) error { return nil })
	if err != nil {
		return err
	}
	if err := bindLoopback(loaded, c.Int("port")); err != nil {
		return command.UsageErrorf("dev: %w", err)
	}
	if c.IsSet("strict") && !c.Bool("strict") {
		command.Warn(c.App.ErrWriter, "warning: --strict=false has no effect, so remove it: Rowel has one behaviour, which is Slurm's (docs/upgrading.md)")
	}
	loaded.Agent.Groups = cmp.Or(loaded.Agent.Groups, config.GroupsAuto) // also as root in a container
	argv := c.Args().Slice()
	if len(argv) > 0 && argv[0] == "--" {
		argv = argv[1:]
	}
	cleaned, done := context.WithCancel(c.Context)
	defer done()
	terminateOnHangup(cleaned)
	if c.IsSet("data") {
		if loaded.DataDir, err = filepath.Abs(c.String("data")); err != nil {
			return command.UsageErrorf("--data: %w", err)
		}
	} else {
		if loaded.DataDir, err = os.MkdirTemp("", "rowel-dev-"); err != nil {
			return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
		}
		defer os.RemoveAll(loaded.DataDir)
		if err = os.Chmod(loaded.DataDir, 0o711); err != nil { // jobs of other users must reach their scripts
			return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
		}
		if err := linkCodeCache(loaded.DataDir); err != nil {
			return command.UsageErrorf("ROWEL_CODE_CACHE: %w; name a writable directory or unset it", err)
		}
	}
	if !c.IsSet("config") {
		loaded.Log.Level = "error" // keep logs out of the job's output and the instructions
	}
	return devCluster(c, loaded, argv, console)
}

// terminateOnHangup turns the first SIGHUP into SIGTERM until ctx is done, except under nohup. It drops later ones: a closed
// terminal sends two, and a second interrupt would leave the job running.
func terminateOnHangup(ctx context.Context) {
	if !signal.Ignored(unix.SIGHUP) {
		hangup.Catch().Handle(ctx, sync.OnceFunc(func() { _ = unix.Kill(os.Getpid(), unix.SIGTERM) }))
	}
}

// linkCodeCache lets a temporary cluster reuse the machine code in ROWEL_CODE_CACHE.
func linkCodeCache(dataDir string) error {
	dir := os.Getenv("ROWEL_CODE_CACHE")
	if dir == "" {
		return nil
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	return errors.Join(os.MkdirAll(dir, 0o700), os.Symlink(dir, filepath.Join(dataDir, "cache")))
}

// bindLoopback moves all listeners to the loopback interface and removes the peers.
func bindLoopback(c *config.Config, port int) error {
	if port < 0 || port > 65535-6 {
		return fmt.Errorf("invalid --port %d: the six ports after it must be valid too", port)
	}
	at := func(distance int) string {
		if port == 0 {
			return "127.0.0.1:0"
		}
		return net.JoinHostPort("127.0.0.1", strconv.Itoa(port+distance))
	}
	c.API = config.API{Listen: at(0)}
	c.Raft.Listen, c.Raft.Advertise, c.Raft.Peers, c.Raft.BootstrapExpect = at(4), "", nil, 0
	c.Metrics.Listen, c.Probes.Listen = at(5), at(6)
	c.Web.Listen, c.Web.URL, c.Web.Cert, c.Web.Key = at(3), "", "", ""
	c.Insecure = false
	return nil
}

// devCluster runs a controller and an agent until the job finishes or the process is interrupted.
func devCluster(c *cli.Context, loaded *config.Config, argv []string, console Console) error {
	// With a command, an interrupt cancels its job: see runcmd.Follow.
	ctx, stop := context.WithCancel(c.Context)
	if len(argv) == 0 {
		ctx, stop = command.SignalContext(c.Context)
	}
	defer stop()
	log := supervisor.NewLogQueue(c.App.ErrWriter) // a job's output goes there too, and must not be dropped
	defer log.Flush(flushTime)
	logger := newLogger(loaded, log)
	replica, err := controller.New(ctx, loaded, c.App.Version, logger)
	if err != nil {
		return startError(err)
	}
	defer replica.Close()
	replica.BackupKeys = backupkey.Open(loaded, logger.Named("backup"))
	if err := linkCommands(loaded, replica.CommandsDir()); err != nil {
		return err
	}
	address := "unix:" + replica.SocketPath()
	shareSocket := func() (func(), error) {
		return func() {}, api.ShareControllerSocket(loaded.Spool(), replica.SocketPath())
	}
	controllers := discovery.Open(&config.Config{Agent: config.Agent{Controllers: []string{address}}}, logger)
	node, err := newAgent(ctx, loaded, c.App.Version, controllers, true, shareSocket, nil, logger)
	if err != nil {
		return agentError(err)
	}
	client, err := apiclient.New([]string{address})
	if err != nil {
		return err
	}
	defer client.Close()

	// The agent stops first, while there is a controller to report to.
	serve, stopServing := context.WithCancel(context.WithoutCancel(ctx))
	defer stopServing()
	var group errgroup.Group
	group.Go(func() error {
		defer stop()
		return startError(replica.Run(serve))
	})
	group.Go(func() error {
		defer stopServing()
		defer stop()
		return node.Run(ctx)
	})
	if c.Bool("wasm") {
		err = awaitWasm(ctx, replica, c.App.ErrWriter)
	}
	if err == nil {
		err = devSession(ctx, c, client, loaded, argv, console)
	} else if ctx.Err() != nil {
		err = nil // the failed component reports the error
	}
	stop()
	return errors.Join(group.Wait(), err)
}

// awaitWasm waits until the default policy runs as WebAssembly, and says so if that takes noticeable time.
func awaitWasm(ctx context.Context, replica *controller.Controller, to io.Writer) error {
	interruptible, finish := catchStops(ctx) // Ctrl-C does not reach the compiler's process group
	brief, cancel := context.WithTimeout(interruptible, time.Second)
	defer cancel()
	err := replica.AwaitDefaultPolicy(brief)
	if errors.Is(err, context.DeadlineExceeded) {
		fmt.Fprintf(to, "Waiting for the policy %s to compile\n", plugin.DefaultPolicy)
		err = replica.AwaitDefaultPolicy(interruptible)
	}
	if wasStopped := finish(); wasStopped {
		return command.ExitWith(128 + int(unix.SIGINT))
	}
	return err
}

// devSession runs argv as a job. Without argv it prints instructions and waits for ctx.
func devSession(ctx context.Context, c *cli.Context, client *apiclient.Client, loaded *config.Config, argv []string, console Console) error {
	if err := waitForNode(ctx, client, loaded.Name); err != nil {
		return err
	}
	if len(argv) == 0 {
		return devConsole(ctx, c, client, *loaded, console)
	}
	payload, err := runcmd.CommandPayload(c, argv)
	if err != nil {
		return err
	}
	sender, err := runcmd.Submitter()
	if err != nil {
		return err
	}
	job, notes, err := batch.New(time.Now()).Submission(payload, filepath.Base(argv[0]), sender)
	if err != nil {
		return err
	}
	command.WarnAll(c.App.ErrWriter, notes)
	interrupts := make(chan os.Signal, 2)
	signal.Notify(interrupts, unix.SIGINT, unix.SIGTERM)
	defer signal.Stop(interrupts)
	before, _ := client.Status(ctx) // the summary can do without it
	run := &runcmd.Attachment{Stdout: c.App.Writer, Stderr: c.App.ErrWriter, Interrupts: interrupts, ReasonInterval: time.Second}
	err = runcmd.Follow(ctx, client, job, run)
	printRunSummary(ctx, client, run.Ended, before.GetPolicy(), c.App.ErrWriter)
	return err
}

// waitForNode waits until the agent has registered.
func waitForNode(ctx context.Context, client *apiclient.Client, name string) error {
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	for {
		if _, err := client.Node(ctx, name, false); core.KindOf(err) != core.NotFound {
			return err
		}
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil // the failed component reports the error
		}
	}
}

// devConsole prints instructions, and serves the console until ctx is done.
func devConsole(ctx context.Context, c *cli.Context, client *apiclient.Client, loaded config.Config, console Console) error {
	address := config.SocketPrefix + filepath.Join(loaded.DataDir, controller.SocketName)
	loaded.Web.Controllers = []string{address}
	log := supervisor.NewLogQueue(c.App.ErrWriter)
	defer log.Flush(flushTime)
	link, wait, err := console(ctx, &loaded, client, newLogger(&loaded, log).Named("web"))
	if err != nil && ctx.Err() != nil {
		return nil // interrupted, or the failed component reports the error
	} else if err != nil {
		return err
	}
	defer wait()
	withdraw, isFound := remote.AnnounceDev(filepath.Join(loaded.DataDir, controller.SocketName))
	defer withdraw()
	selects := "Your commands find this cluster. To choose it explicitly:"
	if !isFound {
		selects = "For your commands to use this cluster, run:"
	}
	fmt.Fprintf(c.App.Writer, `A single-node cluster is running: node %s, data in %s.
%s

  export ROWEL_ADDR=%s

In another terminal, try:

  rowel run -- hostname
  rowel submit --wrap 'sleep 60'
  rowel queue
  rowel status

Web console, signed in as you:

  %s

Press Ctrl-C to stop it.
`, loaded.Name, loaded.DataDir, selects, address, link)
	<-ctx.Done()
	return nil
}

// printRunSummary prints the job's result and the policy that placed it. policy is the status at its submission.
func printRunSummary(ctx context.Context, client *apiclient.Client, jobs []*core.Job, policy *wire.PolicyStatus, to io.Writer) {
	if len(jobs) == 0 || len(jobs[0].Placements) == 0 {
		return // the job's error is reported separately
	}
	status, err := client.Status(ctx)
	if err != nil {
		return
	}
	job := jobs[0]
	nodes := view.List(job.Placements, func(p core.Placement) string { return fmt.Sprintf("%s (%s)", p.Node, p.Resources) })
	fmt.Fprintf(to, "\njob %s %s, exit code %d, after %s on %s\n", job.DisplayID(), job.State, job.ExitCode,
		job.EndedAt.Sub(job.StartedAt).Round(time.Millisecond), strings.Join(nodes, ", "))
	fmt.Fprintf(to, "placed by policy %s in cycle %d, %s after it was submitted\n", job.PlacedBy().Policy, job.PlacedBy().Cycle,
		job.StartedAt.Sub(job.SubmittedAt).Round(10*time.Microsecond))
	if policy.GetName()+"@"+policy.GetVersion() != job.PlacedBy().Policy { // the job waited for its policy to load
		policy = status.GetPolicy()
	}
	if policy.GetName()+"@"+policy.GetVersion() == job.PlacedBy().Policy {
		runtime := fmt.Sprintf("WebAssembly, sha256 %.16s…", policy.GetSha256())
		if policy.GetSha256() == "" {
			runtime = "native code (--wasm waits for the WebAssembly module)"
		}
		fmt.Fprintf(to, "policy runtime: %s; Raft log at index %d, term %d\n", runtime, status.GetAppliedIndex(), status.GetTerm())
	}
}
