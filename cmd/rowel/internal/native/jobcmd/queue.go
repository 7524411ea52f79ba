package jobcmd

import (
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// Queue returns the command "rowel queue".
func Queue(now command.Clock) *cli.Command {
	return &cli.Command{
		Name:     "queue",
		Category: command.CategoryJobs,
		Usage:    "list pending and running jobs",
		Description: command.Manual(`Lists running jobs, then pending jobs by priority, with their pending reasons.`,
			`rowel queue --me
			rowel queue -t PD,R --json`, command.ExitDone, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			jobflag.Filter(jobflag.ByUser, "user", "u"),
			&cli.BoolFlag{Name: "me", Usage: "only your own jobs"},
			&cli.StringSliceFlag{
				Name: "states", Aliases: []string{"t", "state"},
				Usage: "`STATES` only jobs in these states, by name or code, or all (default: unfinished jobs)",
			},
			&cli.StringSliceFlag{Name: "jobs", Aliases: []string{"j", "job"}, Usage: "`NUMBERS` only these job IDs (default: no filter)"},
			&cli.BoolFlag{
				Name: "all", Aliases: []string{"a"},
				Usage: "include jobs that finished within jobs.retention",
			},
			&cli.BoolFlag{
				Name: "long", Aliases: []string{"l"},
				Usage: "also show account, QOS, priority and time limit",
			},
			&cli.BoolFlag{
				Name:  "start",
				Usage: "show the expected start time and nodes of pending jobs, where the policy has estimated them",
			},
			command.NoHeaderFlag(), remote.StaleFlag(), command.JSONFlag(),
		),
		Before: command.Args(0, 0),
		Action: func(c *cli.Context) error { return queue(c, now()) },
	}
}

func queue(c *cli.Context, now time.Time) error {
	ids, err := jobflag.ParseIDs(c.StringSlice("jobs"))
	if err != nil {
		return err
	}
	states, err := jobflag.ParseStates(c.StringSlice("states"))
	if err != nil {
		return err
	}
	filter := api.JobFilter{IDs: ids.Numbers(), Users: c.StringSlice("user"), States: states, All: c.Bool("all"), Stale: c.Bool("stale")}
	if c.Bool("me") {
		filter.Users = append(filter.Users, jobflag.UserName())
	}
	return remote.Do(c, func(client *api.Client) error {
		list, err := client.ListJobs(c.Context, filter, false)
		if err != nil {
			return err
		}
		jobflag.WarnOfOrder(c, list.UnknownOrder)
		jobs := ids.Select(list.Jobs)
		if c.Bool("start") {
			starts, err := client.Expected(c.Context)
			if err != nil {
				return err
			}
			waiting, known := view.ExpectedStarts(jobs, starts)
			return writeStarts(c, waiting, known)
		}
		if c.Bool("json") {
			return view.WriteJSON(c.App.Writer, view.JobList{Jobs: view.ToJobs(jobs, now)})
		}
		return writeQueue(c.App.Writer, jobs, now, c.Bool("long"), !c.Bool("noheader"))
	})
}

func writeQueue(w io.Writer, jobs []*core.Job, now time.Time, long, header bool) error {
	t := view.NewTable(
		view.Right("JOBID"), view.Left("PARTITION"), view.Left("NAME"), view.Left("USER"), view.Left("ST"),
		view.Right("TIME"), view.Right("NODES"), view.Left("NODELIST(REASON)"),
	)
	more := []view.Column{view.Left("ACCOUNT"), view.Left("QOS"), view.Right("PRIORITY"), view.Right("TIME_LIMIT")}
	const at = 4 // index of the extra columns
	if long {
		t.Columns = slices.Insert(t.Columns, at, more...)
	}
	for _, j := range jobs {
		cells := []string{
			j.DisplayID(), j.Spec.Partition, j.Spec.Name, j.Spec.User, j.State.Code(),
			notation.Elapsed(j.Ran(now)), strconv.FormatUint(uint64(j.Spec.Nodes), 10), nodesOrPolicyReason(j),
		}
		if long {
			cells = slices.Insert(cells, at, j.Spec.Account, j.Spec.QOS, view.Decimal(j.Priority),
				view.TimeLimit(j.Spec.TimeLimit))
		}
		t.Add(cells...)
	}
	return t.Write(w, header)
}

// nodesOrPolicyReason spells out a policy's reason.
func nodesOrPolicyReason(j *core.Job) string {
	if j.State == core.JobPending && j.Reason == core.ReasonPolicy && j.Message != "" {
		return "(Policy " + j.Message + ")"
	}
	return view.NodesOrReason(j)
}
