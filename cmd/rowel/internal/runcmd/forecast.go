package runcmd

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// writeForecast prints a job's expected start in the format of sbatch --test-only.
func writeForecast(c *cli.Context, e *core.Explanation) error {
	if c.Bool("json") {
		return view.WriteJSON(c.App.Writer, view.ToExplanation(e))
	}
	sentence := fmt.Sprintf("Job %d would be pending: %s, %s", e.Job.ID, e.Reason, e.Message)
	if at := e.Expected.At; !at.IsZero() {
		sentence = fmt.Sprintf("Job %d to start at %s using %d processors on nodes %s in partition %s",
			e.Job.ID, notation.Time(at), e.Nodes*e.Need.CPUs, core.FoldHosts(e.Expected.Nodes), e.Job.Spec.Partition)
	}
	_, err := fmt.Fprintf(c.App.ErrWriter, "%s: %s\n", command.Name(c), sentence)
	return err
}
