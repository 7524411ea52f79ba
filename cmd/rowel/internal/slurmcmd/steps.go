package slurmcmd

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/remote"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// showSteps implements "scontrol show step [JOB[.STEP]]".
func showSteps(c *cli.Context, args []string) error {
	refs, err := jobflag.ParseStepRefs(args)
	if err != nil {
		return err
	}
	return remote.Do(c, func(from *client.Client) error {
		records, err := slurmcli.NamedSteps(c, from, refs, false)
		if err != nil {
			return err
		}
		if len(records) == 0 && len(refs) > 0 {
			return &command.ExitError{
				Code: core.ExitFailure, Err: fmt.Errorf("job step %s not found: sacct lists finished steps", refs[0]),
			}
		}
		for _, r := range records {
			s := r.Step
			fmt.Fprintf(c.App.Writer, "StepId=%s UserId=%d StartTime=%s TimeLimit=%s\n   State=%s Partition=%s NodeList=%s\n"+
				"   Nodes=%d CPUs=%d Tasks=%d Name=%s\n   TRES=%s\n\n",
				r.ID(), r.Job.Spec.UID, notation.Time(s.StartedAt), notation.TimeLimit(s.TimeLimit),
				s.State, r.Job.Spec.Partition, view.Printable(s.Nodes),
				s.NodeCount, s.CPUs, s.Tasks, view.Printable(s.Name), view.StepTRES(s))
		}
		return nil
	})
}
