package scontrol

import (
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// notify handles "notify JOB MESSAGE...".
func notify(s *session, args []string) error {
	if len(args) < 2 {
		return usagef(`too few arguments for keyword:notify: use "notify JOB MESSAGE"`)
	}
	ref, err := oneJob("notify", args[:1])
	if err != nil {
		return err
	}
	return s.connect(func(from *client.Client, _ string) error {
		notes, err := from.Notify(s.ctx(), ref, strings.Join(args[1:], " "))
		command.WarnAll(s.App.ErrWriter, notes)
		var cause string
		switch core.KindOf(err) {
		case core.NotFound:
			cause = slurmjob.InvalidID
		case core.Denied:
			cause = "Invalid user id"
		case core.Conflict:
			if s.awaitsPower(from, ref) { // Slurm counts such a job as running, and a ResumeProgram must not fail
				command.WarnAll(s.App.ErrWriter, []string{"the message is not delivered: the job's nodes are being powered up"})
				return nil
			}
			cause = "Requested operation is presently disabled"
			if core.CodeOf(err) == core.CodeJobFinished {
				cause = slurmerr.AlreadyDone.Name
			}
		default:
			return err
		}
		return fmt.Errorf("%w\njob notify failure: %s", err, cause)
	})
}

func (s *session) awaitsPower(from *client.Client, ref core.JobRef) bool {
	jobs, _, _ := from.Job(s.ctx(), ref, false) // none after an error
	return slices.ContainsFunc(jobs, func(j *core.Job) bool { return j.State == core.JobPending && j.Reason == core.ReasonPowerUp })
}
