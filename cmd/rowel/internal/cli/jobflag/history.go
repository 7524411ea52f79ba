package jobflag

import (
	"cmp"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// The criteria of a Filter, as its help words them.
const (
	ByUser        = "of these users"
	ByAccount     = "of these accounts"
	ByPartition   = "in these partitions"
	ByQOS         = "with these QOS"
	ByReservation = "in these reservations"
	ByName        = "with these names"
)

// Filter returns a flag that selects jobs by a list of names.
func Filter(by, name string, aliases ...string) cli.Flag {
	return &cli.StringSliceFlag{Name: name, Aliases: aliases, Usage: "`NAMES` only jobs " + by + " (default: no filter)"}
}

// HistoryFlags returns the filter flags shared by history and sacct.
func HistoryFlags() []cli.Flag {
	return []cli.Flag{
		Filter(ByAccount, "accounts", "A", "account"),
		Filter(ByPartition, "partition", "r"),
		Filter(ByQOS, "qos", "q"),
		Filter(ByName, "name"),
		&cli.StringFlag{
			Name: "nodelist", Aliases: []string{"N"},
			Usage: "`NODES` only jobs that ran on any of these nodes, such as n[1-4] (default: no filter)",
		},
		&cli.BoolFlag{Name: "duplicates", Aliases: []string{"D"}, Usage: "list every attempt of requeued jobs"},
		&cli.BoolFlag{Name: "archive", Usage: "read from the PostgreSQL archive instead of the controller's history"},
	}
}

// ApplyHistoryFlags copies the values of HistoryFlags into filter.
func ApplyHistoryFlags(c *cli.Context, filter *api.HistoryFilter) error {
	filter.Accounts, filter.Partitions = c.StringSlice("accounts"), c.StringSlice("partition")
	filter.QOS, filter.Names = c.StringSlice("qos"), c.StringSlice("name")
	filter.Attempts, filter.Archive = c.Bool("duplicates"), c.Bool("archive")
	if list := c.String("nodelist"); list != "" {
		nodes, err := core.ExpandHosts(list)
		if err != nil {
			return command.UsageErrorf("%s: --nodelist: %w", command.Name(c), err)
		}
		filter.Nodes = nodes
	}
	return nil
}

// TimeRange parses --starttime and --endtime. from is the default start and may be empty.
func TimeRange(c *cli.Context, from string, now time.Time) (since, until time.Time, err error) {
	from = cmp.Or(c.String("starttime"), from)
	for _, point := range []struct {
		name, text string
		to         *time.Time
	}{{"starttime", from, &since}, {"endtime", c.String("endtime"), &until}} {
		if point.text == "" {
			continue
		}
		if *point.to, err = notation.ParsePoint(point.text, now); err != nil {
			return since, until, command.UsageErrorf("%s: --%s: %w", command.Name(c), point.name, err)
		}
	}
	return since, until, nil
}

// FormatFlags returns sacct's flags for columns and delimiters.
func FormatFlags() []cli.Flag {
	return []cli.Flag{
		&cli.StringFlag{
			Name: "format", Aliases: []string{"o"},
			Usage: "`LIST` comma-separated columns with optional widths, such as jobid,state%20 (default: the standard columns)",
		},
		&cli.BoolFlag{
			Name: "parsable", Aliases: []string{"p"},
			Usage: "separate columns with |, and end each line with one",
		},
		&cli.BoolFlag{Name: "parsable2", Aliases: []string{"P"}, Usage: "separate columns with |"},
		&cli.StringFlag{
			Name: "delimiter", Value: "|",
			Usage: "`TEXT` column separator for --parsable and --parsable2 (default: |)",
		},
	}
}

// WriteRecords prints records in a layout, aligned or delimited according to FormatFlags.
func WriteRecords[T any](c *cli.Context, layout *columns.Layout[T], records []T) error {
	header := !c.Bool("noheader")
	if c.Bool("parsable") || c.Bool("parsable2") {
		separator := "|"
		if c.IsSet("delimiter") {
			separator = c.String("delimiter")
		}
		return layout.WriteSeparated(c.App.Writer, records, header, separator, c.Bool("parsable"))
	}
	return layout.WriteRuled(c.App.Writer, records, header)
}
