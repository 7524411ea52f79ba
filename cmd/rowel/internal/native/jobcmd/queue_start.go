package jobcmd

import (
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// startsOutput is the JSON output of queue --start.
type startsOutput struct {
	Starts []startOutput `json:"starts"` // one for each pending job
}

type startOutput struct {
	Job             string     `json:"job"`               // job ID, as squeue shows it
	ExpectedStartAt *time.Time `json:"expected_start_at"` // estimated start; null: unknown
	ExpectedNodes   []string   `json:"expected_nodes"`    // nodes of the estimate
	Reason          string     `json:"reason"`            // pending reason
}

func writeStarts(c *cli.Context, waiting []*core.Job, known map[core.JobID]core.ExpectedStart) error {
	out := startsOutput{Starts: []startOutput{}}
	t := view.NewTable(
		view.Right("JOBID"), view.Left("PARTITION"), view.Left("NAME"), view.Left("USER"), view.Left("ST"),
		view.Left("START_TIME"), view.Right("NODES"), view.Left("SCHEDNODES"), view.Left("NODELIST(REASON)"),
	)
	for _, j := range waiting {
		s := known[j.ID]
		out.Starts = append(out.Starts,
			startOutput{j.DisplayID(), view.TimeOrNull(s.At), append([]string{}, s.Nodes...), j.Reason.String()})
		at, nodes := "N/A", "(null)"
		if !s.At.IsZero() {
			at, nodes = notation.Time(s.At), core.FoldHosts(s.Nodes)
		}
		t.Add(j.DisplayID(), j.Spec.Partition, j.Spec.Name, j.Spec.User, j.State.Code(), at,
			strconv.FormatUint(uint64(j.Spec.Nodes), 10), nodes, view.NodesOrReason(j))
	}
	return command.PrintTable(c, out, t)
}
