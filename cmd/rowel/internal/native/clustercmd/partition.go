package clustercmd

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// partitionsOutput is the JSON output of partition show.
type partitionsOutput struct {
	Partitions []partitionOutput `json:"partitions"` // partitions, by name
}

type partitionOutput struct {
	core.Partition          // from the cluster specification
	NodeNames      []string `json:"node_names"` // names of its nodes
	CPUs           uint64   `json:"cpus"`       // total CPUs of its nodes
	MemoryMiB      uint64   `json:"memory_mib"` // total memory of its nodes
}

// Partition returns the command "rowel partition".
func Partition() *cli.Command {
	return &cli.Command{
		Name:     "partition",
		Category: command.CategoryCluster,
		Usage:    "show partitions and change their state",
		Subcommands: []*cli.Command{{
			Name:      "show",
			Usage:     "show the details of partitions",
			ArgsUsage: "[PARTITION...]",
			Description: command.Manual(`Prints the settings and nodes of the named partitions (default: all), in
scontrol's format.`,
				"rowel partition show gpu",
				command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
			Flags:  remote.Flags(command.JSONFlag()),
			Action: remote.Action(showPartitions),
		}, {
			Name:      "state",
			Usage:     "set whether partitions accept and start jobs",
			ArgsUsage: "up|down|drain|inactive PARTITION...",
			Description: command.Manual(`Sets the state of partitions in the cluster's specification. up accepts and
starts jobs, down only accepts them, drain only starts queued ones, and inactive does neither. Running jobs
continue.`,
				"rowel partition state drain gpu",
				command.ExitDone, "1 refused: the specification changed meanwhile",
				command.ExitUsage, command.ExitUnavailable),
			Flags:  remote.Flags(),
			Before: command.Args(2, -1),
			Action: remote.Action(setPartitionState),
		}},
	}
}

func setPartitionState(c *cli.Context, client *api.Client) error {
	change := func(spec *core.ClusterSpec) error {
		for _, name := range c.Args().Tail() {
			at := slices.IndexFunc(spec.Partitions, func(p core.Partition) bool { return p.Name == name })
			if at < 0 {
				return core.Refuse(core.NotFound, "partition_not_specified", name)
			}
			spec.Partitions[at].State = strings.ToLower(c.Args().First())
		}
		return nil
	}
	_, err := client.EditSpec(c.Context, api.SpecFilter{OnlyUsers: true, OnlyAccounts: true}, change)
	return err
}

func showPartitions(c *cli.Context, client *api.Client) error {
	spec, _, err := client.PartOfSpec(c.Context, api.SpecFilter{OnlyUsers: true, OnlyAccounts: true})
	if err != nil {
		return err
	}
	nodes, err := client.Nodes(c.Context, false)
	if err != nil {
		return err
	}
	spec.Normalize()
	rules := cluster.New(spec)
	names := c.Args().Slice()
	if len(names) == 0 {
		names = view.List(spec.Partitions, func(p core.Partition) string { return p.Name })
	}
	output := partitionsOutput{Partitions: []partitionOutput{}}
	for _, name := range names {
		p, err := rules.Partition(name)
		if err != nil {
			return err
		}
		shown := partitionOutput{Partition: *p.Partition, NodeNames: []string{}}
		for _, n := range nodes {
			if rules.Has(p, n) {
				shown.NodeNames = append(shown.NodeNames, n.Name)
				shown.CPUs += uint64(n.Capacity.CPUs)
				shown.MemoryMiB += n.Capacity.MemoryMiB
			}
		}
		output.Partitions = append(output.Partitions, shown)
	}
	return command.Printf(c, output, "%s", strings.Join(view.List(output.Partitions, partitionText), "\n"))
}

// partitionText formats one partition in scontrol's format.
func partitionText(p partitionOutput) string {
	yes := map[bool]string{true: "YES", false: "NO"}
	limit := func(d core.Duration) string { return notation.TimeLimit(time.Duration(d)) }
	maximum := "UNLIMITED"
	if p.MaxNodes > 0 {
		maximum = strconv.FormatUint(uint64(p.MaxNodes), 10)
	}
	orAll := func(list []string) string { return cmp.Or(strings.Join(list, ","), "ALL") }
	lines := []string{
		"PartitionName=" + p.Name,
		fmt.Sprintf("AllowAccounts=%s AllowUsers=%s AllowQos=%s", orAll(p.Allow.Accounts), orAll(p.Allow.Users),
			orAll(p.Allow.QOS)),
		fmt.Sprintf("Default=%s QoS=%s", yes[p.Default], cmp.Or(p.QOS, "N/A")),
		fmt.Sprintf("DefaultTime=%s MaxTime=%s", limit(cmp.Or(p.TimeLimit, p.MaxTime)), limit(p.MaxTime)),
		fmt.Sprintf("MinNodes=%d MaxNodes=%s DefMemPerCPU=%d", p.MinNodes, maximum, p.MemPerCPU),
		"Nodes=" + core.FoldHosts(p.NodeNames),
		fmt.Sprintf("PriorityJobFactor=%d PriorityTier=%d PreemptMode=%s", p.Priority, p.Tier,
			strings.ToUpper(cmp.Or(p.Preempt, core.PreemptOff))),
		fmt.Sprintf("State=%s TotalCPUs=%d TotalNodes=%d TotalMemory=%s",
			strings.ToUpper(cmp.Or(p.State, core.PartitionUp)), p.CPUs, len(p.NodeNames), notation.Memory(p.MemoryMiB)),
	}
	if denied := slices.Concat(p.Deny.Accounts, p.Deny.Users, p.Deny.QOS); len(denied) > 0 {
		lines = slices.Insert(lines, 2, fmt.Sprintf("DenyAccounts=%s DenyUsers=%s DenyQos=%s",
			strings.Join(p.Deny.Accounts, ","), strings.Join(p.Deny.Users, ","), strings.Join(p.Deny.QOS, ",")))
	}
	if len(p.Allow.Groups)+len(p.Deny.Groups) > 0 {
		lines = slices.Insert(lines, 2, fmt.Sprintf("AllowGroups=%s DenyGroups=%s", orAll(p.Allow.Groups), strings.Join(p.Deny.Groups, ",")))
	}
	return strings.Join(lines, "\n   ") + "\n"
}
