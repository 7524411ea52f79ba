package slurmrest

import (
	"errors"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/core"
)

const requeueFlags = "Incomplete Hold SpecialExit"

func requeueFields() []parameter { return []parameter{{"jobs", list}, {"flags", flags(requeueFlags)}} }

func requeueJob(c *call) (any, error) {
	ref, err := c.target()
	if err != nil {
		return nil, err
	}
	if ref.Step != nil {
		return nil, invalidf("invalid job_id %s: a requeue applies to a job, not a step", ref)
	}
	given := slices.DeleteFunc(strings.Fields(requeueFlags), func(flag string) bool { return !c.query.isTrue(flag) })
	done, err := c.requeue([]core.JobRef{ref.Job}, given)
	return requeueStatus(ref.Job, nil), c.outcome(done, err)
}

// requeueJobs reports each job in the result. It fails only if no job was requeued.
func requeueJobs(c *call) (any, error) {
	body, err := c.readBody()
	if err != nil {
		return nil, err
	}
	given, err := parseValues(body, requeueFields(), "field")
	if err != nil {
		return nil, invalidf("%w", err)
	}
	refs, err := jobflag.ParseRefs(given["jobs"])
	if err != nil {
		return nil, invalidf("invalid field jobs: %w", err)
	}
	if len(refs) == 0 {
		return nil, failf(slurmerr.InvalidJob, "missing field jobs: give the IDs of the jobs to requeue")
	}
	done, err := c.requeue(refs, given["flags"])
	if err != nil || done.Changed == 0 && errors.Join(done.Errors...) != nil {
		return nil, c.outcome(done, err)
	}
	status := make([][]object, len(refs))
	for i, ref := range refs {
		var refusal error
		if i < len(done.Errors) && done.Errors[i] != nil {
			refusal = done.Errors[i]
			c.warn(refusal.Error())
		}
		status[i] = requeueStatus(ref, refusal)
	}
	return status, nil
}

func (c *call) requeue(refs []core.JobRef, given []string) (core.Controlled, error) {
	jobs, hold := core.JobSelection{Refs: refs}, slices.Contains(given, "Hold")
	if slices.Contains(given, "SpecialExit") {
		if !hold {
			return core.Controlled{}, failf(slurmerr.Unparsable, "SpecialExit requires Hold")
		}
		c.warn("the job is held until it is released, but shows as PENDING, not as SPECIAL_EXIT")
	}
	if slices.Contains(given, "Incomplete") {
		jobs.Filter.States = []core.JobState{core.JobRunning, core.JobSuspended}
	}
	return c.client.Requeue(c.Context(), jobs, hold)
}

func requeueStatus(ref core.JobRef, refusal error) []object {
	code, why := slurmerr.NoError, ""
	if refusal != nil {
		code, why = codeOf(refusal), refusal.Error()
	}
	return []object{{"job_id": numericID(ref), "step_id": ref.String(), "error": code.Name, "error_code": code.Number, "why": why}}
}
