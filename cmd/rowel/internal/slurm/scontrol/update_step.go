package scontrol

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// updateSteps handles "update StepId=JOB[.STEP] TimeLimit=[+|-]TIME". Without STEP it changes all of the job's steps.
func updateSteps(s *session, id string, list []assignment) error {
	refs, err := jobflag.ParseStepRefs([]string{id})
	switch {
	case err != nil:
		return err
	case len(refs) != 1 || len(list) != 1 || !slurmcli.Abbreviates(list[0].key, "timelimit"):
		return usagef(`only the time limit of a step can be updated: use "update StepId=JOB.STEP TimeLimit=TIME"`)
	case refs[0].Step != nil && *refs[0].Step == core.BatchStep:
		return usagef(`a batch script has its job's time limit: use "update JobId=%s TimeLimit=TIME"`, refs[0].Job)
	}
	return s.connect(func(from *client.Client, _ string) error {
		steps, err := slurmcli.NamedSteps(s.Context, from, refs, false)
		if err != nil && core.KindOf(err) != core.NotFound {
			return err
		}
		steps = slices.DeleteFunc(steps, func(r view.Record) bool { return r.Step.ID == core.BatchStep })
		if len(steps) == 0 {
			return core.Errorf(core.NotFound, "%s names no running step: squeue -s lists them\nslurm_update error: %s",
				refs[0], slurmjob.InvalidID)
		}
		limits := make([]time.Duration, len(steps))
		for i, r := range steps {
			if limits[i], err = changedStepLimit(r.Step.TimeLimit, list[0].value); err != nil {
				return usagef("Invalid TimeLimit value: %w", err)
			}
		}
		for i, r := range steps {
			err = errors.Join(err, from.SetStepTimeLimit(s.ctx(), jobflag.OneRecord(r.Job), r.Step.ID, limits[i]))
		}
		return err
	})
}

// changedStepLimit returns the limit that TIME, +TIME or -TIME makes of the current one.
func changedStepLimit(current time.Duration, text string) (time.Duration, error) {
	if text == "" || text[0] != '+' && text[0] != '-' {
		return notation.ParseTimeLimit(text)
	}
	change, err := notation.ParseTimeLimit(text[1:])
	switch {
	case err != nil:
		return 0, err
	case current == core.Unlimited:
		return 0, errors.New("the step has no time limit to change: give one without a sign")
	case text[0] == '+':
		return current + change, nil
	case change >= current:
		return 0, fmt.Errorf("%s leaves nothing of the step's %s: subtract less, or use scancel", text, notation.Duration(current))
	}
	return current - change, nil
}
