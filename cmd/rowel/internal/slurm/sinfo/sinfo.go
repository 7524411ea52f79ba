// Package sinfo implements Slurm's sinfo, which lists partitions and groups of equal nodes.
package sinfo

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
)

// Default formats. "%#" stands for the width of the longest partition or node name.
const (
	defaultFormat    = "%#P %.5a %.10l %.6D %.6t %N"
	longFormat       = "%#P %.5a %.10l %.10s %.4r %.8h %.10g %.6D %.11T %N"
	summaryFormat    = "%#P %.5a %.10l %.16F %N"
	nodeFormat       = "%#N  %.6D %.#P %6t"
	longNodeFormat   = "%#N  %.6D %.#P %.11T %4c %.8z %.6m %.8d %.6w %.8f %20E"
	reasonFormat     = "%20E %9u %19H %N"
	longReasonFormat = "%20E %12U %19H %6t %N"
)

// documentFields are those in which the nodes of one object of --json are equal.
const documentFields = `Partition,StateComplete,CPUs,Memory,Disk,Weight,SocketCoreThread,Features,Gres,GresUsed,
	AllocMem,Reason,TimeStamp,User,Reservation`

// Command returns the command "rowel sinfo".
func Command(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "sinfo",
		Category: command.CategorySlurm,
		Usage:    "list partitions and their nodes, as Slurm does",
		Description: command.Manual("Lists nodes by partition. Nodes that are equal in the displayed fields share a line.",
			`rowel sinfo -p main -t idle
			rowel sinfo -h -N -o "%N %t %C"`, command.ExitDone, command.ExitSlurmFailed, command.ExitUnavailable),
		Flags: remote.Flags(slices.Concat(flags(), slurmcli.DocumentFlags(), slurmcli.ClusterFlags())...),
		Action: func(c *cli.Context) error {
			if c.NArg() > 0 { // Slurm ignores arguments, and scripts pass some
				command.Warn(c.App.ErrWriter, fmt.Sprintf("sinfo takes no arguments: %.80q is ignored", c.Args().First()))
			}
			switch {
			case c.Bool("helpformat"):
				return slurmcli.WriteNames(c, letters())
			case c.Bool("helpFormat"):
				return slurmcli.WriteNames(c, slurmcli.FieldNames(Fields()))
			case c.Bool("helpstate"):
				return slurmcli.WriteNames(c, stateNames())
			}
			variables := map[string]string{"partition": "SINFO_PARTITION", "sort": "SINFO_SORT"}
			if err := slurmcli.FromEnvironment(c, variables); err != nil {
				return err
			}
			return slurmcli.Iterate(c, now, run)
		},
	}
}

func flags() []cli.Flag {
	toggle := func(name, short, usage string) cli.Flag {
		return &cli.BoolFlag{Name: name, Aliases: strings.Fields(short), Usage: usage}
	}
	value := func(name, short, usage string) cli.Flag {
		return &cli.StringFlag{Name: name, Aliases: strings.Fields(short), Usage: usage}
	}
	return []cli.Flag{
		&cli.StringSliceFlag{
			Name: "partition", Aliases: []string{"p"}, Usage: "`NAMES` only these partitions (default: SINFO_PARTITION, or all)",
		},
		&cli.StringSliceFlag{
			Name: "states", Aliases: []string{"t"}, Usage: "`STATES` only nodes in these states; a&b for both, ~a " +
				"for not a (default: no filter)",
		},
		value("nodes", "n", "`NODES` only these nodes (default: no filter)"),
		toggle("dead", "d", "only nodes that are not responding"),
		toggle("responding", "r", "only nodes that are responding"),
		toggle("all", "a", "include hidden partitions"),
		toggle("hide", "", "omit hidden partitions, unless you are an operator"),
		toggle("future", "F", "include FUTURE nodes"),
		toggle("Node", "N", "print a line for each node and partition"),
		toggle("summarize", "s", "print a line for each partition"),
		toggle("list-reasons", "R", "list down and drained nodes with their reasons"),
		toggle("reservation", "T", "list reservations instead of nodes"),
		toggle("exact", "e", "group nodes only if their size, load and free memory are also equal"),
		toggle("long", "l", "print more fields"),
		value("format", "o", "`FORMAT` columns by letter, such as \"%P %.6t %N\" (default: SINFO_FORMAT, or Slurm's columns)"),
		value("Format", "O", "`LIST` columns by name, such as nodelist:30,statelong (default: those of --format)"),
		value("sort", "S", "`LETTERS` sort by these format letters, such as P,-m (default: SINFO_SORT, or #P,-t)"),
		&cli.UintFlag{
			Name: "iterate", Aliases: []string{"i"},
			Usage: "`SECONDS` repeat at this interval until interrupted (default: print once)",
		},
		toggle("noconvert", "", "print memory in MiB (always the case)"),
		toggle("helpformat", "", "list the letters of --format"),
		toggle("helpFormat", "", "list the names of --Format"),
		toggle("helpstate", "", "list the states of --states"),
		command.NoHeaderFlag(),
		slurmcli.VerboseFlag(),
	}
}

func run(c *cli.Context, now time.Time) error {
	r, err := parseRequest(c, now)
	if err != nil {
		return err
	}
	site, err := load(c, r, now)
	if err != nil {
		return err
	}
	clusterName, header := site.spec.Slurm.Name(), !c.Bool("noheader")
	if slurmcli.WantsDocument(c) {
		if c.Bool("reservation") {
			return command.UsageErrorf("%s: --reservation has no JSON form: use scontrol show reservation", command.Name(c))
		}
		return slurmcli.WriteDocument(c, clusterName, "openapi_sinfo_resp",
			slurmfmt.Object{"sinfo": linesJSON(r.lines(c, site), site)})
	}
	if header && (c.Bool("long") || c.Bool("verbose") || c.Uint("iterate") > 0) {
		fmt.Fprintln(c.App.Writer, now.Local().Format("Mon Jan 02 15:04:05 2006"))
	}
	if len(slurmcli.Clusters(c)) > 0 {
		if r.values.cluster = clusterName; header {
			fmt.Fprintln(c.App.Writer, "CLUSTER:", clusterName)
		}
	}
	if c.Bool("reservation") {
		return writeReservations(c, site, now)
	}
	lines := r.lines(c, site)
	layout, err := parseLayout(c, r.fields, lines) // again, now that the widths are known
	if err != nil {
		return err
	}
	slurmcli.ReportFields(c, layout)
	return layout.Write(c.App.Writer, lines, header)
}

// parseLayout returns the selected format, with columns of names wide enough for lines.
func parseLayout(c *cli.Context, fields []Field, lines []*Line) (layout *columns.Layout[*Line], err error) {
	switch {
	case slurmcli.WantsDocument(c):
		layout, err = columns.ParseNames(fields, documentFields, ":")
	case strings.EqualFold(c.String("Format"), "all"):
		layout, err = columns.ParseLetters(fields, "%all")
	case c.IsSet("Format"):
		layout, err = columns.ParseNames(fields, c.String("Format"), ":")
	default:
		layout, err = columns.ParseLetters(fields, cmp.Or(c.String("format"), fitNames(builtinFormat(c), lines)))
	}
	if err != nil {
		return nil, command.UsageErrorf("%s: Invalid node format specification: %w", command.Name(c), err)
	}
	return layout, nil
}

func builtinFormat(c *cli.Context) string {
	short, long := cmp.Or(os.Getenv("SINFO_FORMAT"), defaultFormat), longFormat
	switch {
	case c.Bool("summarize"):
		return summaryFormat
	case c.Bool("Node"):
		short, long = nodeFormat, longNodeFormat
	case c.Bool("list-reasons"):
		short, long = reasonFormat, longReasonFormat
	}
	if c.Bool("long") {
		return long
	}
	return short
}

func fitNames(format string, lines []*Line) string {
	partition, name := len("PARTITION"), len("NODELIST")
	for _, l := range lines {
		partition, name = max(partition, len(starredName(l))), max(name, len(l.first().Name))
	}
	return strings.NewReplacer("#P", fmt.Sprint(partition, "P"), "#N", fmt.Sprint(name, "N")).Replace(format)
}
