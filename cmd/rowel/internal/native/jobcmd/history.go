package jobcmd

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctfields"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// historyOutput is the JSON output of history.
type historyOutput struct {
	Jobs      []view.Job `json:"jobs"`      // matching jobs, newest first
	Truncated bool       `json:"truncated"` // more jobs match than --limit

	Steps []view.Step `json:"steps,omitzero"` // only with --steps: the steps, in the order of their jobs
}

// History returns the command "rowel history".
func History(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "history",
		Category: command.CategoryJobs,
		Usage:    "list finished and current jobs",
		Description: command.Manual(`Lists jobs, newest first. ExitCode is CODE:SIGNAL. --format takes the columns of
sacct (docs/slurm.md). TIME is 2006-01-02, 2006-01-02T15:04:05, 15:04, today or now-2hours.`,
			`rowel history -S today -u alice
			rowel history -s FAILED,TIMEOUT -n 20 --json
			rowel history -A physics --format jobid,elapsed,totalcpu,maxrss -P`,
			command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(append(append(jobflag.HistoryFlags(), jobflag.FormatFlags()...),
			&cli.StringSliceFlag{Name: "jobs", Aliases: []string{"j", "job"}, Usage: "`NUMBERS` only these job IDs (default: no filter)"},
			jobflag.Filter(jobflag.ByUser, "user", "u"),
			&cli.StringSliceFlag{
				Name: "states", Aliases: []string{"s", "state"},
				Usage: "`STATES` only jobs in these states, by name or code (default: no filter)",
			},
			&cli.StringFlag{
				Name: "starttime", Aliases: []string{"S"},
				Usage: "`TIME` only jobs that had not ended before this time (default: no filter)",
			},
			&cli.StringFlag{
				Name: "endtime", Aliases: []string{"E"},
				Usage: "`TIME` only jobs that started before this time (default: no filter)",
			},
			&cli.UintFlag{
				Name: "limit", Aliases: []string{"n"}, Value: defaultHistoryLimit,
				Usage: "`N` maximum number of jobs, newest first (default: 1000)",
			},
			&cli.BoolFlag{Name: "steps", Usage: "also list the batch script and the steps of each job"},
			&cli.BoolFlag{Name: "noheader", Usage: "omit the header"},
			remote.StaleFlag(), command.JSONFlag(),
		)...),
		Before: command.Args(0, 0),
		Action: func(c *cli.Context) error { return history(c, now()) },
	}
}

// defaultHistoryLimit is the default of --limit.
const defaultHistoryLimit = 1000

func history(c *cli.Context, now time.Time) error {
	filter, err := historyFilter(c, now)
	if err != nil {
		return err
	}
	ids, err := jobflag.ParseIDs(c.StringSlice("jobs"))
	if err != nil {
		return err
	}
	filter.IDs = ids.Numbers()
	var layout *columns.Layout[view.Record]
	if format := c.String("format"); format != "" || c.Bool("parsable") || c.Bool("parsable2") {
		options := &acctfields.Options{Now: now}
		if layout, err = options.Parse(c, cmp.Or(format, acctfields.DefaultFormat)); err != nil {
			return err
		}
	}
	return remote.Do(c, func(client *api.Client) error {
		jobs, truncated, err := client.History(c.Context, filter)
		if err != nil {
			return err
		}
		jobs = ids.Select(jobs)
		records, err := historyRecords(c, client, jobs, filter)
		if err != nil {
			return err
		}
		if c.Bool("json") {
			output := historyOutput{Jobs: view.ToJobs(jobs, now), Truncated: truncated}
			if c.Bool("steps") {
				output.Steps = view.ToSteps(records)
			}
			return view.WriteJSON(c.App.Writer, output)
		}
		if layout != nil {
			err = jobflag.WriteRecords(c, layout, records)
		} else {
			err = writeHistory(c.App.Writer, records, now, !c.Bool("noheader"))
		}
		if err != nil {
			return err
		}
		if truncated {
			command.Warn(c.App.ErrWriter,
				fmt.Sprintf("output truncated to %d jobs: add filters, or raise --limit", filter.Limit))
		}
		return nil
	})
}

// historyRecords returns the jobs, with --steps each followed by its steps.
func historyRecords(c *cli.Context, from *api.Client, jobs []*core.Job, f api.HistoryFilter) ([]view.Record, error) {
	if !c.Bool("steps") {
		return view.JobRecords(jobs), nil
	}
	list, err := remote.Steps(c, from, jobs, api.StepFilter{Archive: f.Archive, Stale: f.Stale})
	var records []view.Record
	for _, job := range jobs {
		records = append(append(records, view.Record{Job: job}), view.StepRecords(job, list.Steps)...)
	}
	return records, err
}

func historyFilter(c *cli.Context, now time.Time) (api.HistoryFilter, error) {
	filter := api.HistoryFilter{Users: c.StringSlice("user"), Limit: int(min(c.Uint("limit"), 1<<20)), Stale: c.Bool("stale")}
	if filter.Limit == 0 {
		return filter, command.UsageErrorf("%s: --limit must be at least 1", command.Name(c))
	}
	var err error
	if filter.States, err = jobflag.ParseStates(c.StringSlice("states")); err != nil {
		return filter, err
	}
	if filter.Since, filter.Until, err = jobflag.TimeRange(c, "", now); err != nil {
		return filter, err
	}
	return filter, jobflag.ApplyHistoryFlags(c, &filter)
}

func writeHistory(w io.Writer, records []view.Record, now time.Time, header bool) error {
	t := view.NewTable(
		view.Left("JobID"), view.Left("JobName"), view.Left("User"), view.Left("Partition"), view.Left("State"),
		view.Right("ExitCode"),
		view.Right("Elapsed"), view.Left("Start"), view.Left("End"), view.Left("NodeList"),
	)
	for _, r := range records {
		j := r.Job
		if s := r.Step; s != nil {
			t.Add(r.ID(), s.Name, j.Spec.User, j.Spec.Partition, s.State.String(),
				fmt.Sprintf("%d:%d", s.ExitCode, s.Signal), notation.Duration(r.Elapsed(now)),
				notation.Time(s.StartedAt), notation.Time(s.EndedAt), s.Nodes)
			continue
		}
		where := cmp.Or(core.FoldHosts(j.NodeNames()), "None assigned")
		t.Add(j.DisplayID(), j.Spec.Name, j.Spec.User, j.Spec.Partition, j.State.String(),
			fmt.Sprintf("%d:%d", j.ExitCode, j.Signal), notation.Duration(j.Accounted(now)),
			notation.Time(j.StartedAt), notation.Time(j.EndedAt), where)
	}
	return t.Write(w, header)
}
