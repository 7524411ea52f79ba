package daemoncmd

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent"
	"github.com/rowelhq/rowel/core/config"
)

// NodeInspect returns the command "rowel node inspect".
func NodeInspect() *cli.Command {
	return &cli.Command{
		Name:  "inspect",
		Usage: "show the hardware that an agent would offer on this machine",
		Description: command.Manual(`Prints the CPUs, memory and GPUs that an agent would offer, the GPUs that it leaves out and why, and the
limits that it cannot enforce. Needs no cluster. Run it as the agent's user, with the agent's configuration.`,
			"rowel node inspect --config /etc/rowel/config.hcl --save capture",
			command.ExitDone, command.ExitUsage, "73 the capture cannot be written", "78 invalid configuration"),
		Flags: []cli.Flag{
			ConfigFlag(), command.JSONFlag(),
			&cli.StringFlag{Name: "root", Usage: "`DIR` directory with sys and proc to read, such as a capture (default: agent.hardware_root, or /)"},
			&cli.StringFlag{Name: "save", Usage: "`DIR` new directory for the files that were read, which --root accepts (default: save nothing)"},
		},
		Before: command.Args(0, 0),
		Action: inspectNode,
	}
}

func inspectNode(c *cli.Context) error {
	loaded, err := loadEffective(c, func(*config.Config) error { return nil }) // needs no controllers or certificates
	if err != nil {
		return err
	}
	loaded.Agent.HardwareRoot = cmp.Or(c.String("root"), loaded.Agent.HardwareRoot)
	capacity, err := capacityOf(loaded)
	if err != nil {
		return badConfig(err)
	}
	found, save, err := agent.Inspect(agent.Config{
		Labels: loaded.Agent.Labels, Capacity: capacity, NoGres: loaded.Agent.Gres == "none",
		Groups: groupUseOf(loaded), Hardware: hardwareOf(loaded), Mounts: mountsOf(loaded),
	})
	if dir := c.String("save"); dir != "" { // also after an error, which may be the bug to report
		if err := save(dir); err != nil {
			return &command.ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf("save the capture: %w", err)}
		}
	}
	if err != nil {
		return badConfig(err)
	}
	if c.Bool("json") {
		return view.WriteJSON(c.App.Writer, found)
	}
	return printInspection(c.App.Writer, found)
}

func printInspection(to io.Writer, in *agent.Inspection) error {
	w := tabwriter.NewWriter(to, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "CPUs=%d Sockets=%s CoresPerSocket=%s ThreadsPerCore=%s NUMANodes=%s\nMemory=%dMiB\nGres=%s\n",
		in.CPUs, in.Labels[core.LabelSockets], in.Labels[core.LabelCores], in.Labels[core.LabelThreads],
		in.Labels[core.LabelNUMANodes], in.MemoryMiB, cmp.Or(in.Gres, "none"))
	if len(in.GPUs) > 0 {
		fmt.Fprintln(w, "GPU\tVENDOR\tTYPE\tADDRESS\tNUMA\tSHARDS\tVISIBLE AS\tUUID")
	}
	for _, g := range in.GPUs {
		fmt.Fprintf(w, "%d\t%s\t%s\t%s\t%s\t%d\t%s\t%s\n", *g.Index, cmp.Or(g.Vendor, "-"), cmp.Or(g.Type, "-"),
			cmp.Or(g.Address, "not detected"), cmp.Or(strings.Trim(fmt.Sprint(g.NUMANodes), "[]"), "-"), g.Shards,
			cmp.Or(g.VisibleID, fmt.Sprint(*g.Index)), cmp.Or(g.UUID, "-"))
	}
	for _, g := range in.GPUs {
		var links []string
		for _, other := range slices.Sorted(maps.Keys(g.Links)) {
			links = append(links, fmt.Sprintf("%d to GPU %d", g.Links[other], other))
		}
		if links != nil {
			fmt.Fprintf(w, "Links of GPU %d: %s\n", *g.Index, strings.Join(links, ", "))
		}
	}
	for _, g := range in.LeftOut {
		fmt.Fprintf(w, "Left out: %s at %s: %s\n", cmp.Or(g.Type, g.Vendor+" GPU"), g.Address, g.Reason)
	}
	if in.GPUMemoryMiB > 0 {
		fmt.Fprintf(w, "Left out: %d MiB of memory: it belongs to GPUs\n", in.GPUMemoryMiB)
	}
	for _, lack := range in.Lacks {
		fmt.Fprintln(w, "Lacks:", lack)
	}
	return w.Flush()
}
