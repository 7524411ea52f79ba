package slurmrest

import (
	"cmp"
	"errors"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// cancelParameters include the flags for burst buffers, federations and scrontab, which ask for nothing in Rowel.
func cancelParameters() []parameter {
	return []parameter{
		{"signal", signal}, {"flags", flags("BATCH_JOB FULL_JOB FULL_STEPS_ONLY VERBOSE HURRY NO_SIBLING_JOBS CRON_JOBS")},
	}
}

// cancelJob reports a refusal as slurmrestd does: with status 200, in the result.
func cancelJob(c *call) (any, error) {
	ref, err := c.target()
	if err != nil {
		return nil, err
	}
	done, err := c.sendSignal(ref)
	if err != nil {
		return nil, err
	}
	refusal := errors.Join(done.Errors...)
	if refusal == nil && done.Changed == 0 {
		refusal = failf(slurmerr.AlreadyDone, "job %s is not active", ref)
	}
	code, message := slurmerr.NoError, ""
	if refusal != nil {
		code, message = codeOf(refusal), refusal.Error()
		c.warn(message)
	} else if !slices.Contains(c.query["flags"], "VERBOSE") {
		return []object{}, nil
	}
	id := ref.Job.ID
	if ref.Job.Offset != nil {
		id += core.JobID(*ref.Job.Offset)
	}
	return []object{{
		"job_id": slurmfmt.Number(id), "step_id": ref.String(), "federation": object{"sibling": ""},
		"error": object{"code": code.Number, "string": code.Name, "message": message},
	}}, nil
}

// sendSignal cancels the target if the signal is KILL, the default.
func (c *call) sendSignal(ref jobflag.StepRef) (core.Controlled, error) {
	job := core.JobSelection{Refs: []core.JobRef{ref.Job}}
	number := cmp.Or(int32(c.query.number("signal")), int32(unix.SIGKILL))
	kill, given := number == int32(unix.SIGKILL), c.query["flags"]
	var scope wire.SignalScope // the steps
	switch {
	case ref.Step != nil && *ref.Step != core.BatchStep:
		if kill {
			number = 0
		}
		return c.client.SignalStep(c.Context(), job, *ref.Step, number)
	case slices.Contains(given, "FULL_STEPS_ONLY"):
	case kill:
		return c.client.Cancel(c.Context(), job)
	case ref.Step == nil && (len(given) == 0 || slices.Contains(given, "FULL_JOB")):
		scope = wire.SignalScope_SIGNAL_SCOPE_ALL
	case ref.Step != nil, slices.Contains(given, "BATCH_JOB"):
		scope = wire.SignalScope_SIGNAL_SCOPE_SCRIPT
	}
	return c.client.Signal(c.Context(), job, number, scope)
}
