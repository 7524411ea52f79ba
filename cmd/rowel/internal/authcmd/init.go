package authcmd

import (
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup"
	"github.com/rowelhq/rowel/core"
)

// initOutput is the JSON output of init.
type initOutput struct {
	Cluster string             `json:"cluster"` // cluster name
	Name    string             `json:"name"`    // of this controller
	Changed bool               `json:"changed"` // a file or the specification was changed
	Joins   []setup.Invitation `json:"joins"`   // the commands for the other machines
}

// Init returns the command "rowel init".
func Init() *cli.Command {
	return &cli.Command{
		Name:      "init",
		Category:  command.CategoryDaemons,
		Usage:     "set up the first controller, and print the commands for the other machines",
		ArgsUsage: "[CLUSTER]",
		Description: command.Manual(`Creates the CA, completes /etc/rowel/config.hcl, and starts the controller and its daily backup. Then
prints a "rowel join" command for the machines in the lists. A machine can be in several, this one too.
Repeat it on any controller to add machines or to get new tokens. Requires root, systemd and the package.`,
			`rowel init prod --controllers 'ctl-[1-3]' --nodes 'n[001-002]' --login-nodes login1`,
			command.ExitDone, command.ExitRefused, command.ExitUsage, "65 a name or an imported file is invalid",
			"69 a port is in use, or a unit is not ready", "73 a file cannot be written", "78 invalid configuration"),
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "controllers", Usage: "`NAMES` host list of controllers; three give high availability (default: this one)"},
			&cli.StringFlag{Name: "nodes", Usage: "`NAMES` host list of compute nodes (default: none)"},
			&cli.StringFlag{Name: "login-nodes", Usage: "`NAMES` host list of login nodes (default: none)"},
			&cli.StringFlag{Name: "from", Usage: "`DIR` take the cluster's name, port, nodes and settings from rowel import slurm (default: none)"},
			&cli.IntFlag{Name: "port", Usage: "`PORT` API port of the controllers (default: 6817)"},
			&cli.DurationFlag{Name: "for", Value: time.Hour, Usage: "`TIME` until the tokens expire, at most 168h (default: 1h)"},
			&cli.StringFlag{Name: "name", Usage: "`NAME` of this controller (default: the host name)"},
			advertiseFlag(), command.JSONFlag(),
		},
		Before: command.Args(0, 1),
		Action: runInit,
	}
}

func advertiseFlag() cli.Flag {
	return &cli.StringFlag{Name: "advertise", Usage: "`HOST` name or IP address at which others reach this controller (default: the host name)"}
}

func machineOf(c *cli.Context) *setup.Machine {
	warn := func(text string) { command.Warn(c.App.ErrWriter, "warning: "+text) }
	return &setup.Machine{Name: c.String("name"), Advertise: c.String("advertise"), Warn: warn}
}

func runInit(c *cli.Context) (err error) {
	plan := setup.Plan{Cluster: c.Args().First(), From: c.String("from"), TokenLife: c.Duration("for"), Hosts: map[string][]string{}}
	switch port := c.Int("port"); {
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
	joins, err := m.Init(c.Context, plan)
	if err != nil {
		return err
	}
	text := fmt.Sprintf("Controller %s of cluster %s is ready.\n", m.Holder.Name, m.Holder.Cluster)
	if plan.From != "" {
		text += fmt.Sprintf("Next, here: rowel import slurm --live --output %s\nOr without a running Slurm: rowel apply %[1]s/spec.hcl\n", plan.From)
	}
	if len(joins) == 0 {
		text += "To add machines: rowel init --controllers NAMES --nodes NAMES --login-nodes NAMES\n"
	} else {
		text += fmt.Sprintf("Run these commands as root within %v. Keep their tokens secret.\n", core.Duration(plan.TokenLife))
	}
	for _, join := range joins {
		text += fmt.Sprintf("\n# On %s:\n%s\n", core.FoldHosts(join.Hosts), join.Command)
	}
	return command.Printf(c, initOutput{m.Holder.Cluster, m.Holder.Name, m.Changed, joins}, "%s", text)
}
