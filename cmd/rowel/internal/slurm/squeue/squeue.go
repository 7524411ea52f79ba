// Package squeue implements Slurm's squeue.
package squeue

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
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core/api/client"
)

// Default formats of squeue, and of its options --long, --start, --only-job-state and --steps.
const (
	defaultFormat = "%.18i %.9P %.8j %.8u %.2t %.10M %.6D %R"
	longFormat    = "%.18i %.9P %.8j %.8u %.8T %.10M %.9l %.6D %R"
	startFormat   = "%.18i %.9P %.8j %.8u %.2t %.19S %.6D %20Y %R"
	stateFormat   = "%.18i %.2t"
	stepFormat    = "%.15i %.8j %.9P %.8u %.9M %N"
)

// Command returns the command "rowel squeue".
func Command(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "squeue",
		Category: command.CategorySlurm,
		Usage:    "list jobs as Slurm does",
		Description: command.Manual(`Lists unfinished jobs with the options, formats and SQUEUE_ variables of Slurm's
squeue. --states=all includes recently finished jobs. --helpformat lists the fields.`,
			`rowel squeue -u alice -o "%i %T %R"
			rowel squeue -h -t PENDING -O jobid:8,name:20`,
			command.ExitDone, "1 usage error, or --jobs names a single job, and it is unknown", command.ExitUnavailable),
		Flags: remote.Flags(slices.Concat(filterFlags(), outputFlags(), slurmcli.DocumentFlags(),
			slurmcli.ClusterFlags())...),
		Action: func(c *cli.Context) error {
			if err := slurmcli.FromEnvironment(c, variables(c)); err != nil {
				return err
			}
			if text := help(c); text != nil {
				_, err := fmt.Fprintln(c.App.Writer, strings.Join(text, "\n"))
				return err
			}
			if c.IsSet("steps") { // as in Slurm, the list may also be a separate argument
				return slurmcli.Iterate(c, now, listSteps)
			}
			if err := command.WantArgs(c, 0, 0); err != nil {
				return err
			}
			return slurmcli.Iterate(c, now, listJobs)
		},
	}
}

func outputFlags() []cli.Flag {
	return []cli.Flag{
		command.OptionalValue(&cli.StringFlag{
			Name: "steps", Aliases: []string{"s"},
			Usage: "`LIST` list running steps instead of jobs: all, or those such as 7.0,8.batch (default: list jobs)",
		}),
		&cli.BoolFlag{Name: "start", Usage: "list pending jobs with their expected start"},
		&cli.BoolFlag{Name: "only-job-state", Usage: "list only IDs and states; an unknown job is not an error"},
		&cli.BoolFlag{Name: "array", Aliases: []string{"r", "array-unique"}, Usage: "print one line for each array element"},
		&cli.BoolFlag{Name: "priority", Aliases: []string{"P"}, Usage: "print a pending job once for each of its partitions"},
		&cli.StringFlag{
			Name: "sort", Aliases: []string{"S"},
			Usage: "`FIELDS` sort by these letters or names, - for descending (default: P,t,-p)",
		},
		&cli.UintFlag{
			Name: "iterate", Aliases: []string{"i"},
			Usage: "`SECONDS` repeat at this interval until interrupted (default: print once)",
		},
		&cli.BoolFlag{Name: "long", Aliases: []string{"l"}, Usage: "add the time limit, the full state and a timestamp"},
		&cli.BoolFlag{Name: "verbose", Aliases: []string{"v"}, Usage: "print a timestamp before the header"},
		&cli.StringFlag{
			Name: "format", Aliases: []string{"o"}, Usage: "`FORMAT` columns by letter, such as \"%.18i %t\" or %all " +
				"(default: SQUEUE_FORMAT, or Slurm's columns)",
		},
		&cli.StringFlag{
			Name: "Format", Aliases: []string{"O"}, Usage: "`LIST` columns as NAME[:[.]WIDTH[SUFFIX]], such as " +
				"jobid:8,state (default: those of --format)",
		},
		&cli.BoolFlag{Name: "noconvert", Usage: "print memory sizes in MiB"},
		&cli.BoolFlag{Name: "expand-patterns", Usage: "expand filename patterns in STDIN, STDOUT and STDERR"},
		command.NoHeaderFlag(),
		&cli.BoolFlag{Name: "helpformat", Usage: "list the letters of --format"},
		&cli.BoolFlag{Name: "helpFormat", Usage: "list the names of --Format"},
		&cli.BoolFlag{Name: "helpstate", Usage: "list the states that jobs can have"},
	}
}

// variables maps flags to the environment variables that set their defaults.
func variables(c *cli.Context) map[string]string {
	byFlag := map[string]string{
		"account": "SQUEUE_ACCOUNT", "array": "SQUEUE_ARRAY", "name": "SQUEUE_NAMES", "licenses": "SQUEUE_LICENSES",
		"partition": "SQUEUE_PARTITION", "priority": "SQUEUE_PRIORITY", "qos": "SQUEUE_QOS", "sort": "SQUEUE_SORT",
		"states": "SQUEUE_STATES", "user": "SQUEUE_USERS",
	}
	if _, set := os.LookupEnv("SQUEUE_ARRAY_UNIQUE"); set {
		byFlag["array"] = "SQUEUE_ARRAY_UNIQUE"
	}
	if c.IsSet("steps") { // steps have other fields
		delete(byFlag, "sort")
	}
	if c.Bool("me") {
		delete(byFlag, "user")
	}
	if !slices.ContainsFunc([]string{"format", "Format", "long", "start", "steps", "only-job-state"}, c.IsSet) {
		byFlag["format"], byFlag["Format"] = "SQUEUE_FORMAT", "SQUEUE_FORMAT2"
	}
	return byFlag
}

// help returns the lines of --helpformat, --helpFormat or --helpstate, or nil.
func help(c *cli.Context) []string {
	if c.Bool("helpstate") {
		return view.JobStateNames()
	}
	if !c.Bool("helpformat") && !c.Bool("helpFormat") {
		return nil
	}
	if c.IsSet("steps") {
		return fieldHelp(c, StepFields(time.Time{}, nil))
	}
	return fieldHelp(c, JobFields(Style{}))
}

func fieldHelp[T any](c *cli.Context, fields []columns.Field[T]) (lines []string) {
	for _, f := range fields {
		if c.Bool("helpFormat") {
			lines = append(lines, f.Name)
		} else if f.Letter != "" {
			lines = append(lines, "%"+f.Letter+" "+f.Name)
		}
	}
	return lines
}

// parseFormat returns the layout and the sort order that the flags select.
func parseFormat[T any](
	c *cli.Context, fields []columns.Field[T], format, order string,
) (layout *columns.Layout[T], compare func(a, b T) int, err error) {
	if c.IsSet("Format") {
		layout, err = columns.ParseNames(fields, c.String("Format"), ":")
	} else {
		layout, err = columns.ParseLetters(fields, cmp.Or(c.String("format"), format))
	}
	if err == nil {
		compare, err = columns.ParseOrder(fields, cmp.Or(c.String("sort"), order))
	}
	if err != nil {
		return nil, nil, command.UsageErrorf("%s: %w", command.Name(c), err)
	}
	return layout, compare, nil
}

// usedFields returns the names of the fields that are printed, or that --sort names.
func usedFields[T any](c *cli.Context, layout *columns.Layout[T], fields []columns.Field[T]) (names []string) {
	for _, key := range strings.Split(c.String("sort"), ",") {
		key = strings.TrimLeft(key, "+-")
		named := func(name string) bool { return strings.EqualFold(key, name) }
		for _, f := range fields {
			if key != "" && (key == f.Letter || named(f.Name) || slices.ContainsFunc(f.Aliases, named)) {
				names = append(names, f.Name)
			}
		}
	}
	for _, f := range layout.Fields() {
		names = append(names, f.Name)
	}
	return names
}

// shows reports whether one of the named fields is printed, or may be sorted by.
func shows[T any](c *cli.Context, layout *columns.Layout[T], fields []columns.Field[T], names ...string) bool {
	return overlap(usedFields(c, layout, fields), names)
}

// query connects and calls list. It fetches the cluster's name only if the output or --clusters needs it.
func query(c *cli.Context, showsCluster bool, list func(from *client.Client, cluster string) error) error {
	return slurmcli.Connect(c, showsCluster || slurmcli.WantsDocument(c), list)
}

func writeTable[T any](c *cli.Context, layout *columns.Layout[T], rows []T, cluster string, now time.Time) error {
	header := !c.Bool("noheader")
	if header && (c.Bool("long") || c.Bool("verbose") || c.Uint("iterate") > 0) {
		fmt.Fprintln(c.App.Writer, now.Local().Format(time.ANSIC))
	}
	if header && len(slurmcli.Clusters(c)) > 0 {
		fmt.Fprintln(c.App.Writer, "CLUSTER:", cluster)
	}
	return layout.Write(c.App.Writer, rows, header)
}
