package setupcmd

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/authcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/shipped"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// initOutput is the JSON output of init.
type initOutput struct {
	Cluster string             `json:"cluster"` // cluster name
	Name    string             `json:"name"`    // of this controller
	Changed bool               `json:"changed"` // a file or the specification was changed
	Joins   []setup.Invitation `json:"joins"`   // the commands for the other machines
	Checks  bool               `json:"checks"`  // this run has activated the standard health checks and reruns

	RecoveryKey string `json:"recovery_key,omitempty"` // the secret that decrypts backups; only when it is created

	Lacks []string `json:"lacks,omitempty"` // only with --dry-run: the configured files that are not in the backup
}

// Init returns the command "rowel init".
func Init(verify BackupVerifier) *cli.Command {
	return &cli.Command{
		Name:      "init",
		Category:  command.CategoryDaemons,
		Usage:     "set up the first controller, and print the commands for the other machines",
		ArgsUsage: "[CLUSTER]",
		Description: command.Manual(`Creates the CA, completes /etc/rowel/config.hcl, and starts the controller and its daily backup. A new
cluster gets the health checks and reruns of "rowel plugin setup", unless it is imported. Then the command
prints a "rowel join" command for the machines in the lists. A machine can be in several, this one too.
Repeat it on any controller to add machines or to get new tokens. Requires root, systemd and the package.
After the loss of all controllers, add --restore: it asks for the recovery key that the first run has printed.
With --dry-run too, it tries the backup and the key on any machine, as any user, and contacts no daemon.`,
			`rowel init prod --controllers 'ctl-[1-3]' --nodes 'n[001-002]' --login-nodes login1`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, "65 a name, an imported file or the backup is invalid",
			"69 a port is in use, or a unit is not ready", "73 a file cannot be written", "78 invalid configuration"),
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "controllers", Usage: "`NAMES` host list of controllers; three give high availability (default: this one)"},
			&cli.StringFlag{Name: "nodes", Usage: "`NAMES` host list of compute nodes (default: none)"},
			&cli.StringFlag{Name: "login-nodes", Usage: "`NAMES` host list of login nodes (default: none)"},
			&cli.StringFlag{Name: "from", Usage: "`DIR` take the cluster's name, port, nodes and settings from rowel import slurm (default: none)"},
			&cli.IntFlag{Name: "port", Usage: "`PORT` API port of the controllers (default: 6817)"},
			&cli.DurationFlag{Name: "for", Value: time.Hour, Usage: "`TIME` until the tokens expire, at most 168h (default: 1h)"},
			&cli.StringFlag{Name: "name", Usage: "`NAME` of this controller (default: the host name)"},
			&cli.StringFlag{Name: "restore", Usage: "`FILE` rebuild a lost cluster from this backup (default: found a new one)"},
			&cli.BoolFlag{Name: "dry-run", Usage: "with --restore, check that the backup and the key can rebuild the cluster, and change nothing"},
			&cli.BoolFlag{Name: "rerun", Usage: "with --restore, take no later results: the saved jobs run again, and PostgreSQL is not read"},
			&cli.BoolFlag{Name: "metrics", Usage: "serve the controllers' metrics on all interfaces, without authentication (default: on loopback)"},
			&cli.BoolFlag{Name: "without-checks", Usage: "give a new cluster no health checks and no reruns after a node's fault"},
			advertiseFlag(), command.JSONFlag(),
		},
		Before: command.Args(0, 1),
		Action: func(c *cli.Context) error { return runInit(c, verify) },
	}
}

func advertiseFlag() cli.Flag {
	return &cli.StringFlag{Name: "advertise", Usage: "`HOST` name or IP address at which others reach this controller " +
		"(default: the host name, or on joining from another network the address there)"}
}

func machineOf(c *cli.Context) *setup.Machine {
	warn := func(text string) { command.Warn(c.App.ErrWriter, "warning: "+text) }
	return &setup.Machine{Name: c.String("name"), Advertise: c.String("advertise"), Warn: warn}
}

func runInit(c *cli.Context, verify BackupVerifier) (err error) {
	plan := setup.Plan{Cluster: c.Args().First(), From: c.String("from"), TokenLife: c.Duration("for"), Hosts: map[string][]string{}}
	plan.OpenMetrics = c.Bool("metrics")
	if !c.Bool("without-checks") {
		plan.SetUpChecks = func(local *api.Client) error {
			_, err := shipped.SetUpChecks(c, local)
			return err
		}
	}
	if c.IsSet("restore") {
		plan.Rebuild = rebuildOf(c)
	}
	switch port := c.Int("port"); {
	case c.IsSet("restore") && c.IsSet("from"):
		return command.UsageErrorf("init: --restore conflicts with --from: the backup has the imported settings")
	case !c.IsSet("restore") && (c.Bool("dry-run") || c.Bool("rerun")):
		return command.UsageErrorf("init: --dry-run and --rerun require --restore")
	case plan.TokenLife < time.Second || plan.TokenLife > core.MaxEnrolmentLife:
		return command.UsageErrorf("init: invalid --for %v: give 1s to 168h", plan.TokenLife)
	case c.IsSet("port") && (port < 1024 || port > 65535):
		return command.UsageErrorf("init: invalid --port %d: give 1024 to 65535", port)
	case c.IsSet("port"):
		plan.Port = fmt.Sprint(port)
	}
	for role, flag := range map[string]string{setup.Controller: "controllers", setup.Node: "nodes", setup.Login: "login-nodes"} {
		if plan.Hosts[role], err = core.ExpandHosts(c.String(flag)); err != nil && c.String(flag) != "" {
			return command.UsageErrorf("init: --%s: %w", flag, err)
		}
	}
	m := machineOf(c)
	if plan.Rebuild != nil {
		var secret func() (string, error) // a rebuild decrypts the state when it restores it
		if c.Bool("dry-run") {
			secret = plan.Rebuild.Key
		}
		summary, err := verify(plan.Rebuild.Backup, secret)
		if err != nil {
			return err
		}
		if c.Bool("dry-run") {
			return tryRebuild(c, plan.Rebuild, summary)
		}
		plan.Rebuild.Controllers = summary.Controllers
		for _, lack := range summary.Lacks {
			m.Warn("the backup lacks " + lack + ": put it back")
		}
	}
	joins, err := m.Init(c.Context, plan)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("Controller %s of cluster %s is ready.\n", m.Holder.Name, m.Holder.Cluster)
	if m.HasSetUpChecks {
		text += "Health checks for each node's hardware are active, and a job that a node's fault kills runs again.\n" +
			"No node is rebooted. See docs/failures.md.\n"
	}
	if m.HasRestoredArchive {
		text += "Next, unless this is a drill: rowel backup take-over-archive\n"
	}
	if plan.From != "" {
		text += fmt.Sprintf("Next, here: rowel import slurm --live --output %s\nOr without a running Slurm: rowel apply %[1]s/spec.hcl\n", plan.From)
	}
	if m.RecoveryKey != "" {
		text += fmt.Sprintf("\nStore this recovery key outside the cluster; it is shown only once. With it and a backup from /var/backups/rowel,\n"+
			"which you must copy to another machine, \"rowel init --restore\" rebuilds the cluster. See docs/backup.md.\n%s\n\n", m.RecoveryKey)
	}
	out := initOutput{Cluster: m.Holder.Cluster, Name: m.Holder.Name, Changed: m.Changed, Joins: joins, RecoveryKey: m.RecoveryKey}
	out.Checks = m.HasSetUpChecks
	return command.Printf(c, out, "%s%s", text, joinsText(joins, plan.TokenLife))
}

// joinsText prints each token apart from its command, so that it stays out of the shell's history.
func joinsText(joins []setup.Invitation, life time.Duration) string {
	if len(joins) == 0 {
		return "To add machines: rowel init --controllers NAMES --nodes NAMES --login-nodes NAMES\n"
	}
	var invited, members string
	for _, join := range joins {
		if join.Running {
			members += fmt.Sprintf("Already running: %s. To update its roles or files, run there: %s\n", core.FoldHosts(join.Hosts), join.Command)
		} else {
			invited += fmt.Sprintf("\nOn %s:\n  %s\n  Token: %s\n", core.FoldHosts(join.Hosts), join.Command, join.Token)
		}
	}
	if invited != "" {
		invited = fmt.Sprintf("Run these commands as root within %v, and paste the secret token when they ask.\n%s", core.Duration(life), invited)
	}
	return members + invited
}

// skippedJobs is more than most clusters are given between two backups, so that no job overwrites the output of another.
const skippedJobs = "100000"

func rebuildOf(c *cli.Context) *setup.Rebuild {
	backup := c.String("restore")
	var secret string // once it has been read
	return &setup.Rebuild{
		Backup: backup,
		Key: func() (_ string, err error) {
			if secret == "" {
				secret, err = authcmd.ReadSecretFile(c, "Recovery key")
			}
			return secret, err
		},
		Restore: func(address string) error {
			defer func(stdout io.Writer) { c.App.Writer = stdout }(c.App.Writer)
			if c.Bool("json") {
				c.App.Writer = c.App.ErrWriter
			}
			if secret != "" { // the restore asks for it too
				defer func(stdin io.Reader) { c.App.Reader = stdin }(c.App.Reader)
				c.App.Reader = strings.NewReader(secret)
			}
			return command.Execute(c.App, []string{
				"backup", "restore", "--foreign", "--skip-jobs", skippedJobs, fmt.Sprint("--rerun=", c.Bool("rerun")),
				"--address", address, "--", backup,
			})
		},
	}
}
