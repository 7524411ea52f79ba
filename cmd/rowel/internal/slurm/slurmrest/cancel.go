package slurmrest

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/jobcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/scancel"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// cancelParameters include the flags for burst buffers, federations and scrontab, which ask for nothing in Rowel.
func cancelParameters() []parameter {
	return []parameter{
		{"signal", signal}, {"flags", flags("BATCH_JOB FULL_JOB FULL_STEPS_ONLY VERBOSE HURRY NO_SIBLING_JOBS CRON_JOBS")},
	}
}

// cancelFilters are the filters that have one value.
const cancelFilters = "account job_name partition qos reservation user_id user_name wckey"

func cancelFields() []parameter {
	return slices.Concat(cancelParameters(), parameters(text, cancelFilters), parameters(list, "jobs job_state"), parameters(hosts, "nodes"))
}

// cancelJob reports a refusal as slurmrestd does: with status 200, in the result.
func cancelJob(c *call) (any, error) {
	ref, err := c.target()
	if err != nil {
		return nil, err
	}
	refs := []jobflag.StepRef{ref}
	done, err := cancellation(c.query, ref.Step != nil).Apply(c.Context(), c.client, refs, core.JobFilter{})
	if err != nil {
		return nil, err
	}
	if errors.Join(done.Errors...) == nil && done.Changed == 0 {
		done.Errors = []error{failf(slurmerr.AlreadyDone, "job %s is not active", ref)}
	}
	return c.cancelStatus(refs, done, c.query), nil
}

// cancelJobs is scancel with filters.
func cancelJobs(c *call) (any, error) {
	body, err := c.readBody()
	if err != nil {
		return nil, err
	}
	given, err := parseValues(body, cancelFields(), "field")
	if err != nil {
		return nil, invalidf("%w", err)
	}
	s, err := cancelSelection(given)
	if err != nil {
		return nil, err
	}
	var refs []jobflag.StepRef
	var done core.Controlled
	if len(s.Filter.States) > 0 || len(given["job_state"]) == 0 { // no job has a state that Rowel lacks
		onlySteps := len(s.Refs) > 0 && !slices.ContainsFunc(s.Refs, func(ref jobflag.StepRef) bool { return ref.Step == nil })
		if refs, done, err = scancel.Send(c.Context(), c.client, cancellation(given, onlySteps), s); err != nil {
			return nil, err
		}
	}
	if done.Changed == 0 {
		c.warn("no job was signalled")
	}
	return c.cancelStatus(refs, done, given), nil
}

// cancelSelection refuses an empty filter, as scancel does, so that a client's unset variable does not select every job.
func cancelSelection(given values) (s scancel.Selection, err error) {
	for name := range strings.FieldsSeq(cancelFilters) {
		if given.has(name) && given.text(name) == "" {
			return s, invalidf("invalid field %s: it is empty; give a value, or leave it out", name)
		}
	}
	s.Filter = core.JobFilter{
		Users: given["user_id"], Names: given["job_name"], Partitions: given["partition"], Accounts: given["account"],
		QOS: given["qos"], Reservations: given["reservation"],
	}
	if !given.has("user_id") {
		s.Filter.Users = given["user_name"]
	}
	s.WCKeys, s.Lists = given["wckey"], slices.Contains(given["flags"], "VERBOSE")
	s.Filter.Nodes, _ = core.ExpandHosts(given.text("nodes")) // parseValues has checked it
	if s.Filter.States, err = slurmfmt.ParseJobStates(given["job_state"]); err != nil {
		return s, invalidf("invalid field job_state: %w", err)
	}
	if s.Refs, err = jobflag.ParseStepRefs(given["jobs"]); err != nil {
		return s, invalidf("invalid field jobs: %w", err)
	}
	if len(s.Refs)+len(s.WCKeys)+len(given["job_state"]) == 0 && s.Filter.Empty() {
		return s, invalidf("no job selected: give jobs, or a filter such as user_name")
	}
	return s, checkCount(len(s.Refs), maxRecords, "jobs")
}

// cancellation translates signal and flags. KILL, the default, cancels, unless it is only for a job's steps.
func cancellation(given values, onlySteps bool) (x jobcmd.Cancellation) {
	x.Signal = cmp.Or(int32(given.number("signal")), int32(unix.SIGKILL))
	switch flags := given["flags"]; {
	case slices.Contains(flags, "FULL_STEPS_ONLY") && !onlySteps:
	case x.Signal == int32(unix.SIGKILL):
		x.Signal = 0
	case len(flags) == 0, slices.Contains(flags, "FULL_JOB"):
		x.Scope = wire.SignalScope_SIGNAL_SCOPE_ALL
	case slices.Contains(flags, "BATCH_JOB"):
		x.Scope = wire.SignalScope_SIGNAL_SCOPE_SCRIPT
	}
	return x
}

// cancelStatus lists the refusals and, with the flag VERBOSE, the successes.
func (c *call) cancelStatus(refs []jobflag.StepRef, done core.Controlled, given values) []object {
	status := []object{}
	for i, ref := range refs {
		code, message := slurmerr.NoError, ""
		if i < len(done.Errors) && done.Errors[i] != nil {
			code, message = codeOf(done.Errors[i]), done.Errors[i].Error()
			c.warn(message)
		} else if !slices.Contains(given["flags"], "VERBOSE") {
			continue
		}
		status = append(status, object{
			"job_id": slurmfmt.Number(numericID(ref.Job)), "step_id": ref.String(), "federation": object{"sibling": ""},
			"error": object{"code": code.Number, "string": code.Name, "message": message},
		})
	}
	return status
}

func numericID(ref core.JobRef) core.JobID {
	if ref.Offset != nil {
		return ref.ID + core.JobID(*ref.Offset)
	}
	return ref.ID
}
