// Package sprio implements Slurm's sprio, which lists the priority factors of pending jobs.
package sprio

import (
	"cmp"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// longFormat is the format of --long, which has all factors.
const longFormat = "%.15i %9r %.8u %.10Y %.10S %.10A %.10B %.10F %.10J %.10P %.10Q %.11N %.20T"

// Command returns the command "rowel sprio".
func Command() *cli.Command {
	return &cli.Command{
		Name:     "sprio",
		Category: command.CategorySlurm,
		Usage:    "list the priority factors of pending jobs, as Slurm does",
		Description: command.Manual(`Lists pending jobs by ID, with each weighted factor's part of their priority.
SITE is the base priority, or the one that an operator set, plus the share of the site's rule or policy.
Priorities are shown without the base,
and jobs that are held or wait for a dependency or a begin time are omitted.`,
			`rowel sprio -l -u alice
			rowel sprio -h -j 7 -o "%i %Y %F"`,
			command.ExitDone, command.ExitSlurmFailed, command.ExitUnavailable),
		Flags: remote.Flags(append([]cli.Flag{
			&cli.StringSliceFlag{Name: "jobs", Aliases: []string{"j"}, Usage: "`IDS` only these jobs (default: no filter)"},
			&cli.StringSliceFlag{
				Name: "user", Aliases: []string{"u", "users"},
				Usage: "`LIST` only jobs of these users or UIDs (default: no filter)",
			},
			&cli.StringSliceFlag{Name: "partition", Aliases: []string{"p"}, Usage: "`NAMES` only these partitions (default: no filter)"},
			&cli.BoolFlag{Name: "long", Aliases: []string{"l"}, Usage: "print the user, the nice value and all factors"},
			&cli.BoolFlag{Name: "norm", Aliases: []string{"n"}, Usage: "print factors from 0 to 1, without their weights"},
			&cli.BoolFlag{Name: "weights", Aliases: []string{"w"}, Usage: "print the weights instead of jobs"},
			&cli.BoolFlag{Name: "sibling", Usage: "add the cluster's name to the default format"},
			&cli.StringFlag{
				Name: "format", Aliases: []string{"o"}, Usage: "`FORMAT` columns by letter, such as \"%.15i %.10Y\" " +
					"(default: SPRIO_FORMAT, or Slurm's columns)",
			},
			&cli.StringFlag{
				Name: "sort", Aliases: []string{"S"}, Value: "i",
				Usage: "`LETTERS` sort by these format letters, such as u,-Y (default: i)",
			},
			command.NoHeaderFlag(),
			slurmcli.VerboseFlag(),
		}, slurmcli.ClusterFlags()...)...),
		Before: command.Args(0, 0),
		Action: func(c *cli.Context) error {
			ids, err := jobflag.ParseIDs(c.StringSlice("jobs"))
			if err != nil {
				return err
			}
			return slurmcli.Connect(c, true, func(from *client.Client, name string) error { return run(c, from, name, ids) })
		},
	}
}

func run(c *cli.Context, from *client.Client, name string, ids jobflag.IDs) error {
	report, err := from.PriorityReport(c.Context, client.PriorityFilter{
		IDs: ids.Numbers(), Users: slurmcli.UserNames(c.StringSlice("user")), Partitions: c.StringSlice("partition"),
	})
	if err != nil {
		return err
	}
	jobflag.WarnOfOrder(c, report.UnknownOrder)
	jobs, weights := asInSlurm(ids.SelectPriorities(report.Jobs), time.Now()), report.Weights
	weights.Base = 1
	fields := Fields(weights, name)
	layout, err := columns.ParseLetters(fields,
		cmp.Or(c.String("format"), os.Getenv("SPRIO_FORMAT"), defaultFormat(c, weights)))
	if err != nil {
		return command.UsageErrorf("%s: --format: %w", command.Name(c), err)
	}
	order, err := columns.ParseOrder(fields, c.String("sort"))
	if err != nil {
		return command.UsageErrorf("%s: --sort: %w", command.Name(c), err)
	}
	if slices.SortStableFunc(jobs, order); c.Bool("weights") {
		jobs = []row{{Factors: weights}}
	}
	slurmcli.ReportFields(c, layout)
	return layout.Write(c.App.Writer, jobs, !c.Bool("noheader"))
}

type row = client.JobPriority

// asInSlurm keeps the eligible jobs, and takes the base off their priorities. It leaves at least 1, because 0 means held.
// If a site's share leaves any below the base, all keep it, because they would otherwise look equal.
func asInSlurm(jobs []row, now time.Time) (eligible []row) {
	keepsBase := slices.ContainsFunc(jobs, func(r row) bool { return r.Factors.Site < 0 && r.Job.Priority <= core.BasePriority })
	for _, r := range jobs {
		if from, known := r.Job.Earliest(); r.Job.Held != core.NotHeld || !known || from.After(now) {
			continue
		}
		if keepsBase {
			eligible = append(eligible, r)
			continue
		}
		job := *r.Job
		r.Job, job.Priority = &job, max(job.Priority, core.BasePriority+1)-core.BasePriority
		if r.Factors.Base == core.BasePriority {
			r.Factors.Base = 0
		}
		eligible = append(eligible, r)
	}
	return eligible
}

// factor is one part of the priority. Its small letter stands for the value without the weight.
type factor struct {
	letter, title string
	of            func(cluster.Factors) uint32
}

func factors() []factor {
	return []factor{
		{"A", "AGE", func(f cluster.Factors) uint32 { return f.Age }},
		{"B", "ASSOC", func(cluster.Factors) uint32 { return 0 }},
		{"F", "FAIRSHARE", func(f cluster.Factors) uint32 { return f.FairShare }},
		{"J", "JOBSIZE", func(f cluster.Factors) uint32 { return f.JobSize }},
		{"P", "PARTITION", func(f cluster.Factors) uint32 { return f.Partition }},
		{"Q", "QOS", func(f cluster.Factors) uint32 { return f.QOS }},
	}
}

// defaultFormat returns a format with a column for each weighted factor.
func defaultFormat(c *cli.Context, weights cluster.Factors) string {
	format, norm := "%.15i %9r", c.Bool("norm")
	if c.Bool("long") || c.IsSet("user") {
		format += " %.8u"
	}
	format += " %.10Y %.10S"
	for _, f := range factors() {
		switch {
		case f.of(weights) == 0:
		case norm:
			format += " %.10" + strings.ToLower(f.letter)
		default:
			format += " %.10" + f.letter
		}
	}
	if c.Bool("long") && !norm {
		format = longFormat
	}
	if c.Bool("sibling") {
		format = strings.Replace(format, "%9r", "%9r %.8c", 1)
	}
	return format
}

// Fields returns the output fields of sprio. A row without a job holds the weights.
func Fields(weights cluster.Factors, clusterName string) []columns.Field[row] {
	type job = *core.Job
	ofJob := func(weight string, format func(job) string) func(row) string {
		return func(r row) string {
			if r.Job == nil {
				return weight
			}
			return format(r.Job)
		}
	}
	fields := []columns.Field[row]{
		{
			Letter: "i", Title: "JOBID", Value: ofJob("Weights", job.DisplayID),
			Compare: func(a, b row) int { return cmp.Compare(a.Job.ID, b.Job.ID) },
		},
		{Letter: "r", Title: "PARTITION", Value: ofJob("", func(j job) string { return j.Spec.Partition })},
		{Letter: "u", Title: "USER", UserText: true, Value: ofJob("", func(j job) string { return j.Spec.User })},
		{Letter: "o", Title: "ACCOUNT", UserText: true, Value: ofJob("", func(j job) string { return j.Spec.Account })},
		{Letter: "n", Title: "QOSNAME", UserText: true, Value: ofJob("", func(j job) string { return j.Spec.QOS })},
		{Letter: "c", Title: "CLUSTER", Value: ofJob("", func(job) string { return clusterName })},
		{Letter: "Y", Title: "PRIORITY", Value: ofJob("", func(j job) string { return view.Decimal(j.Priority) })},
		{Letter: "y", Title: "PRIORITY", Value: ofJob("", func(j job) string {
			return strconv.FormatFloat(float64(j.Priority)/math.MaxUint32, 'f', 14, 64)
		})},
		{Letter: "S", Title: "SITE", Value: func(r row) string { return strconv.FormatInt(int64(r.Factors.Base)+r.Factors.Site, 10) }},
		{Letter: "N", Title: "NICE", Value: func(r row) string { return view.Decimal(r.Factors.Nice) }},
		{Letter: "T", Title: "TRES", Value: func(row) string { return "" }},
		{Letter: "t", Title: "TRES", Value: func(row) string { return "" }},
	}
	for _, f := range factors() {
		weighted := func(r row) string { return view.Decimal(f.of(r.Factors)) }
		normalized := func(r row) string {
			return strconv.FormatFloat(float64(f.of(r.Factors))/float64(max(f.of(weights), 1)), 'f', 7, 64)
		}
		fields = append(fields,
			columns.Field[row]{Letter: f.letter, Title: f.title, Value: weighted},
			columns.Field[row]{Letter: strings.ToLower(f.letter), Title: f.title, Value: normalized})
	}
	return fields
}
