package clustercmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// nodeShowOutput is the JSON output of node show.
type nodeShowOutput struct {
	Node        nodeOutput    `json:"node"`               // the node
	Jobs        []view.Job    `json:"jobs"`               // jobs with resources on the node
	LoadAverage float64       `json:"load_average"`       // one-minute load average in the last heartbeat
	HeardAt     *time.Time    `json:"heard_at"`           // last heartbeat; null: none under this leader
	ClockSkew   float64       `json:"clock_skew_seconds"` // the node's clock minus the leader's
	Lacks       []string      `json:"lacks"`              // warnings about features that the node lacks
	Checks      []checkOutput `json:"checks"`             // latest health check results, in check order
}

// Node returns the command "rowel node", with further subcommands that need more than a client.
func Node(now command.Clock, local ...*cli.Command) *cli.Command {
	return &cli.Command{
		Name:     "node",
		Category: command.CategoryCluster,
		Usage:    "show, inspect, drain, resume, reboot, power and remove nodes",
		Subcommands: append([]*cli.Command{
			{
				Name:      "show",
				Usage:     "show the details of nodes",
				ArgsUsage: "[NODES...]",
				Description: command.Manual(`Prints the state, jobs and certificate of the nodes in the host lists NODES (default: all). With --json,
NODES is required and each node is one JSON document.`,
					"rowel node show 'n[1-2]'", command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
				Flags:  remote.Flags(remote.StaleFlag(), command.JSONFlag()),
				Action: func(c *cli.Context) error { return nodeShow(c, now()) },
			},
			nodeDrainCommand(), nodeResumeCommand(), nodeRebootCommand(), nodePowerCommand(), nodeRemoveCommand(),
		}, local...),
	}
}

func nodeShow(c *cli.Context, now time.Time) error {
	if c.Bool("json") {
		if err := command.WantArgs(c, 1, -1); err != nil {
			return err
		}
	}
	names, err := nodeNames(c)
	if err != nil {
		return err
	}
	return remote.Do(c, func(client *api.Client) error {
		if len(names) == 0 {
			nodes, err := client.Nodes(c.Context, c.Bool("stale"))
			if err != nil {
				return err
			}
			for _, n := range nodes {
				names = append(names, n.Name)
			}
		}
		rules, err := nodeRules(c, client)
		if err != nil {
			return err
		}
		for i, name := range names {
			if i > 0 && !c.Bool("json") {
				fmt.Fprintln(c.App.Writer)
			}
			detail, err := client.Node(c.Context, name, c.Bool("stale"))
			if err == nil {
				err = showNode(c, detail, rules.IsCloud(name), now)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func showNode(c *cli.Context, detail *api.NodeDetail, cloud bool, now time.Time) error {
	if c.Bool("json") {
		return view.WriteJSON(c.App.Writer, nodeShowOutput{
			Node: toNodeOutput(detail.Node, detail.Certificate, cloud), Jobs: view.ToJobs(detail.Jobs, now),
			LoadAverage: detail.Load, HeardAt: view.TimeOrNull(detail.HeardAt),
			ClockSkew: detail.ClockSkew.Seconds(), Lacks: append([]string{}, detail.Lacks...),
			Checks: toChecksOutput(detail.Checks),
		})
	}
	return writeNode(c.App.Writer, detail, cloud)
}

// writeNode prints a node in scontrol's format.
func writeNode(w io.Writer, detail *api.NodeDetail, cloud bool) error {
	n := detail.Node
	lines := view.Details{
		fmt.Sprintf("NodeName=%s State=%s", n.Name, n.State()),
		fmt.Sprintf("NodeAddr=%s Version=%s OS=%s", n.Address, n.Version, n.OS),
		fmt.Sprintf("CPUAlloc=%d CPUTot=%d CPULoad=%.2f", n.BusyCPUs(), n.Capacity.CPUs, detail.Load),
		fmt.Sprintf("AllocMem=%s RealMemory=%s", notation.Memory(n.Allocated.MemoryMiB), notation.Memory(n.Capacity.MemoryMiB)),
		fmt.Sprintf("RegisterTime=%s LastHeard=%s ClockSkew=%.3fs",
			notation.Time(n.RegisteredAt), notation.Time(detail.HeardAt), detail.ClockSkew.Seconds()),
	}
	if n.Labels[core.LabelSockets] != "" {
		lines = append(lines,
			fmt.Sprintf("Sockets=%d CoresPerSocket=%d ThreadsPerCore=%d", n.Sockets(), n.CoresPerSocket(), n.ThreadsPerCore()))
	}
	if power := n.Power; power.State != "" || power.Reboot.By != "" {
		lines = append(lines, fmt.Sprintf("Power=%s RebootRequestedBy=%s", cmp.Or(power.State, "on"), cmp.Or(power.Reboot.By, "(null)")))
	}
	if cloud {
		lines = append(lines, "Cloud=yes")
	}
	lines.Optional("PowerRequest", string(n.Power.Request))
	if n.Capacity.Gres != "" {
		lines = append(lines, fmt.Sprintf("Gres=%s GresUsed=%s", n.Capacity.Gres, n.Allocated.Gres))
	}
	if cert := detail.Certificate; cert.State != "" {
		lines = append(lines,
			fmt.Sprintf("CertExpires=%s CertState=%s CertSerial=%s", notation.Time(cert.ExpiresAt), cert.State, cert.Serial))
	}
	for _, lack := range detail.Lacks {
		lines = append(lines, "Lacks="+lack)
	}
	lines.Optional("Labels", labelsText(n.Labels))
	if n.Down {
		lines = append(lines, fmt.Sprintf("DownReason=%s [%s]", n.DownReason, notation.Time(n.ChangedAt)))
	}
	if n.Drain {
		lines = append(lines, fmt.Sprintf("DrainReason=%s [%s@%s]", n.DrainReason, n.DrainedBy, notation.Time(n.ChangedAt)))
	}
	for _, o := range n.Objections {
		lines = append(lines, fmt.Sprintf("Unfit=%s: %s [%s]", o.Check, o.Reason, notation.Time(o.At)))
	}
	for _, f := range n.Faults {
		lines = append(lines, fmt.Sprintf("Fault=%s Attempts=%d LastJob=%d [%s]", f.Cause, f.Attempts, f.LastJob, notation.Time(f.LastAt)))
	}
	if n.Claim.Check != "" {
		lines = append(lines, fmt.Sprintf("ClaimedBy=%s [%s]", n.Claim.Check, notation.Time(n.Claim.At)))
	}
	lines = append(lines, view.List(detail.Checks, checkText)...)
	jobs := view.List(detail.Jobs, (*core.Job).DisplayID)
	lines = append(lines, "Jobs="+strings.Join(jobs, ","))
	return lines.Write(w)
}

func labelsText(labels map[string]string) string {
	var pairs []string
	for name, value := range labels {
		pairs = append(pairs, name+"="+value)
	}
	slices.Sort(pairs)
	return strings.Join(pairs, ",")
}
