package jobcmd

import (
	"io"
	"strconv"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/cluster"
)

// prioritiesOutput is the JSON output of priority.
type prioritiesOutput struct {
	Jobs    []priorityOutput `json:"jobs"`    // pending jobs, in queue order
	Weights cluster.Factors  `json:"weights"` // maximum contribution of each factor

	UnknownOrder string `json:"unknown_order"` // a policy that does not report its order; empty: none
}

type priorityOutput struct {
	ID        string          `json:"id"`        // job ID
	User      string          `json:"user"`      // owner
	Account   string          `json:"account"`   // account charged
	Partition string          `json:"partition"` // partition name
	QOS       string          `json:"qos"`       // quality of service
	Priority  uint32          `json:"priority"`  // resulting priority
	Factors   cluster.Factors `json:"factors"`   // contribution of each factor
}

// Priority returns the command "rowel priority".
func Priority() *cli.Command {
	return &cli.Command{
		Name:      "priority",
		Category:  command.CategoryJobs,
		Usage:     "show the priority factors of pending jobs",
		ArgsUsage: "[JOB...]",
		Description: command.Manual(`Lists pending jobs in queue order, with each factor's contribution to their
priority. The weights are in the cluster's specification; without weights, only --nice matters. A priority set
by an operator appears under BASE. While a site's rule or policy orders the queue, SITE is its share, and SCORE the rule's score.`,
			`rowel priority
			rowel priority --user ann --json`, command.ExitDone, command.ExitRefused, command.ExitUsage, command.ExitUnavailable),
		Flags: remote.Flags(
			jobflag.Filter(jobflag.ByUser, "user", "u"),
			jobflag.Filter(jobflag.ByPartition, "partition", "p"),
			command.NoHeaderFlag(), remote.StaleFlag(), command.JSONFlag(),
		),
		Action: priority,
	}
}

func priority(c *cli.Context) error {
	report, err := jobflag.FetchPriorities(c, c.Args().Slice())
	if err != nil {
		return err
	}
	if !c.Bool("json") {
		jobflag.WarnOfOrder(c, report.UnknownOrder)
		return writePriorities(c.App.Writer, report, !c.Bool("noheader"))
	}
	output := prioritiesOutput{Jobs: []priorityOutput{}, Weights: report.Weights, UnknownOrder: report.UnknownOrder}
	for _, j := range report.Jobs {
		s := j.Job.Spec
		output.Jobs = append(output.Jobs, priorityOutput{
			ID: j.Job.DisplayID(), User: s.User, Account: s.Account, Partition: s.Partition, QOS: s.QOS,
			Priority: j.Job.Priority, Factors: j.Factors,
		})
	}
	return view.WriteJSON(c.App.Writer, output)
}

func writePriorities(w io.Writer, report api.PriorityReport, header bool) error {
	t := view.NewTable(
		view.Right("JOBID"), view.Left("USER"), view.Left("PARTITION"), view.Right("PRIORITY"), view.Right("BASE"),
		view.Right("AGE"), view.Right("FAIRSHARE"),
		view.Right("SIZE"), view.Right("PARTITION"), view.Right("QOS"), view.Right("NICE"),
	)
	if report.Reordered {
		t.Columns = append(t.Columns, view.Right("SITE"), view.Right("SCORE"))
	}
	for _, j := range report.Jobs {
		cells := []string{j.Job.DisplayID(), j.Job.Spec.User, j.Job.Spec.Partition, view.Decimal(j.Job.Priority)}
		f := j.Factors
		for _, n := range []uint32{f.Base, f.Age, f.FairShare, f.JobSize, f.Partition, f.QOS, f.Nice} {
			cells = append(cells, view.Decimal(n))
		}
		if report.Reordered {
			cells = append(cells, strconv.FormatInt(f.Site, 10), view.Score(f.Score))
		}
		t.Add(cells...)
	}
	return t.Write(w, header)
}
