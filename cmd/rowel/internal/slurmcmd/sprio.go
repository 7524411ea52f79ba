package slurmcmd

import (
	"cmp"
	"os"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/cluster"
)

// Sprio returns the command "rowel sprio".
func Sprio() *cli.Command {
	return &cli.Command{
		Name:     "sprio",
		Category: command.CategorySlurm,
		Usage:    "show what priorities are made of as Slurm does",
		Description: command.Manual(`Lists jobs that wait by number with what each factor adds to their priority: those that have a weight. SITE is what all
jobs have, or what an operator gave one. docs/slurm.md has the letters.`,
			`rowel sprio -l -u alice
			rowel sprio -h -j 7 -o "%i %Y %F"`, command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			&cli.StringSliceFlag{Name: "jobs", Aliases: []string{"j"}, Usage: "`NUMBERS` only these jobs"},
			&cli.StringSliceFlag{Name: "user", Aliases: []string{"u", "users"}, Usage: "`NAMES` only jobs of these users"},
			&cli.StringSliceFlag{Name: "partition", Aliases: []string{"p"}, Usage: "`NAMES` only jobs of these partitions"},
			&cli.BoolFlag{Name: "long", Aliases: []string{"l"}, Usage: "also users and nice values"},
			&cli.BoolFlag{Name: "norm", Aliases: []string{"n"}, Usage: "factors from 0 to 1, without their weights"},
			&cli.BoolFlag{Name: "weights", Aliases: []string{"w"}, Usage: "the weights instead of jobs"},
			&cli.StringFlag{Name: "format", Aliases: []string{"o"}, Usage: "`FORMAT` columns by letters: \"%.15i %.10Y\""},
			command.NoHeaderFlag(),
		),
		Before: command.Args(0, 0),
		Action: sprio,
	}
}

func sprio(c *cli.Context) error {
	jobs, weights, err := jobflag.FetchPriorities(c, c.StringSlice("jobs"))
	if err != nil {
		return err
	}
	format := cmp.Or(c.String("format"), os.Getenv("SPRIO_FORMAT"), sprioFormat(weights, c.Bool("long"), c.Bool("norm")))
	layout, err := columns.ParseLetters(priorityFields(weights), format)
	if err != nil {
		return command.UsageErrorf("%s: --format: %w", command.Name(c), err)
	}
	if c.Bool("weights") {
		jobs = []api.JobPriority{{Factors: weights}}
	}
	slices.SortStableFunc(jobs, func(a, b api.JobPriority) int {
		if a.Job == nil {
			return 0
		}
		return cmp.Compare(a.Job.ID, b.Job.ID)
	})
	return layout.Write(c.App.Writer, jobs, !c.Bool("noheader"))
}

// sprioFormat returns the default format, with a column for each weighted factor.
func sprioFormat(weights cluster.Factors, long, norm bool) string {
	format := "%.15i %9r"
	if long {
		format += " %.8u"
	}
	format += " %.10Y %.10S"
	for _, factor := range []struct {
		weight         uint32
		weighted, bare string
	}{{weights.Age, "A", "a"}, {weights.FairShare, "F", "f"}, {weights.JobSize, "J", "j"}, {weights.Partition, "P", "p"}, {weights.QOS, "Q", "q"}} {
		switch {
		case factor.weight > 0 && norm:
			format += " %.10" + factor.bare
		case factor.weight > 0:
			format += " %.10" + factor.weighted
		}
	}
	if long {
		format += " %.10N"
	}
	return format
}

// priorityFields returns the output fields of sprio. A row without a job holds the weights.
func priorityFields(weights cluster.Factors) []columns.Field[api.JobPriority] {
	type row = api.JobPriority
	ofJob := func(weight string, format func(*core.Job) string) func(row) string {
		return func(r row) string {
			if r.Job == nil {
				return weight
			}
			return format(r.Job)
		}
	}
	fields := []columns.Field[row]{
		{Letter: "i", Title: "JOBID", Value: ofJob("Weights", (*core.Job).DisplayID)},
		{Letter: "r", Title: "PARTITION", Value: ofJob("", func(j *core.Job) string { return j.Spec.Partition })},
		{Letter: "u", Title: "USER", Value: ofJob("", func(j *core.Job) string { return j.Spec.User })},
		{Letter: "Y", Title: "PRIORITY", Value: ofJob("", func(j *core.Job) string { return view.Decimal(j.Priority) })},
		{Letter: "S", Title: "SITE", Value: func(r row) string { return view.Decimal(r.Factors.Base) }},
		{Letter: "N", Title: "NICE", Value: func(r row) string { return view.Decimal(r.Factors.Nice) }},
	}
	for _, factor := range []struct {
		weighted, bare, title string
		of                    func(cluster.Factors) uint32
	}{
		{"A", "a", "AGE", func(f cluster.Factors) uint32 { return f.Age }},
		{"F", "f", "FAIRSHARE", func(f cluster.Factors) uint32 { return f.FairShare }},
		{"J", "j", "JOBSIZE", func(f cluster.Factors) uint32 { return f.JobSize }},
		{"P", "p", "PARTITION", func(f cluster.Factors) uint32 { return f.Partition }},
		{"Q", "q", "QOS", func(f cluster.Factors) uint32 { return f.QOS }},
	} {
		fields = append(fields,
			columns.Field[row]{Letter: factor.weighted, Title: factor.title, Value: func(r row) string { return view.Decimal(factor.of(r.Factors)) }},
			columns.Field[row]{Letter: factor.bare, Title: factor.title, Value: func(r row) string {
				return strconv.FormatFloat(float64(factor.of(r.Factors))/float64(max(factor.of(weights), 1)), 'f', 7, 64)
			}})
	}
	return fields
}
