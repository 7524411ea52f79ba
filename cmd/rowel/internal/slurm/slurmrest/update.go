package slurmrest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/jobcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
)

// jobForm has the options of "rowel update", which scontrol uses too, as keys.
func jobForm() form {
	return form{
		attributes: slices.Concat(
			attributes(text,
				mapping{path: "name", key: "job-name"},
				mapping{path: "comment", key: "comment"},
				mapping{path: "admin_comment", key: "admin-comment"},
				mapping{path: "partition", key: "partition"},
				mapping{path: "account", key: "account"},
				mapping{path: "qos", key: "qos"},
				mapping{path: "constraints", key: "constraint"},
				mapping{path: "reservation", key: "reservation"},
				mapping{path: "standard_output", key: "output"},
				mapping{path: "standard_error", key: "error"},
				mapping{path: "mail_user", key: "mail-user"},
				mapping{path: "dependency", key: "dependency"},
				mapping{path: "tres_per_node", key: "gres"},
				mapping{path: "tres_per_job", key: "gres-per-job"},
				mapping{path: "tres_per_task", key: "gres-per-task"},
				mapping{path: "licenses", key: "licenses"},
			),
			clearing(attributes(hosts,
				mapping{path: "required_nodes", key: "nodelist"},
				mapping{path: "excluded_nodes", key: "exclude"},
			)),
			attributes(point,
				mapping{path: "begin_time", key: "begin"},
				mapping{path: "deadline", key: "deadline"},
			),
			attributes(bound,
				mapping{path: "time_limit", key: "time"},
				mapping{path: "time_minimum", key: "time-min"},
				mapping{path: "priority", key: "priority"},
			),
			attributes(span, mapping{path: "nodes", key: "nodes"}),
			attributes(number,
				mapping{path: "nice", key: "nice"},
				mapping{path: "minimum_nodes", key: "nodes"},
				mapping{path: "maximum_nodes", key: "nodes"},
				mapping{path: "tasks", key: "ntasks"},
				mapping{path: "tasks_per_node", key: "ntasks-per-node"},
				mapping{path: "minimum_cpus", key: "cpus"},
				mapping{path: "cpus_per_task", key: "cpus-per-task"},
				mapping{path: "minimum_cpus_per_node", key: "mincpus"},
			),
			attributes(memory,
				mapping{path: "memory_per_node", key: "mem"},
				mapping{path: "memory_per_cpu", key: "mem-per-cpu"},
			),
			attributes(boolean,
				mapping{path: "hold"},
				mapping{path: "requeue", key: "requeue"},
			),
		),
		marker: "job_state",
	}
}

// update is a parsed change of a job.
type update struct {
	core.JobChanges
	hold *bool
}

func (p *posted) jobUpdate(now time.Time) (u update, failed error) {
	p.eachChange(func(a attribute, value string) {
		var err error
		switch {
		case a.name == "priority" && (value == "0" || value == infinite): // Slurm's way to hold and release
			u.hold = new(value == "0")
		case a.name == "maximum_nodes": // the option has it only beside the minimum
			var other core.JobChanges
			err = jobcmd.SetChange(&other, a.key, value, now)
			u.Size.MaxNodes = other.Size.Nodes
		case a.name == "requeue":
			err = jobcmd.SetChange(&u.JobChanges, a.key, map[string]string{"false": "0", "true": "1"}[value], now)
		default:
			err = jobcmd.SetChange(&u.JobChanges, a.key, value, now)
		}
		if err != nil && failed == nil {
			failed = fmt.Errorf("invalid field %s: %w", a.name, err)
		}
	})
	if p.changed.has("hold") {
		u.hold = new(p.changed.isTrue("hold"))
	}
	return u, failed
}

// parseJobUpdate compares a whole record with the job's. Any other body is applied as it is, to all that ref names.
func (c *call) parseJobUpdate(ref core.JobRef, body object) (*posted, error) {
	f := jobForm()
	if body[f.marker] == nil {
		f.lacks = slurmJobMembers
		p, err := c.parseRecord(f, body, nil)
		if err == nil && len(p.changed) == 0 {
			err = invalidf("nothing to change: give a field such as time_limit")
		}
		return p, err
	}
	jobs, _, err := slurmjob.Fetch(c.Context(), c.client, []core.JobRef{ref})
	if err != nil {
		return nil, err
	}
	records, err := slurmjob.JSON(c.Context(), c.client, slurmjob.Wrap(jobs, c.settings.Name()))
	if err != nil {
		return nil, err
	}
	idOf := func(job object) string { return textOf(job, "job_id") }
	current, err := c.shown("job_info", records.Objects, idOf)
	if err != nil {
		return nil, err
	}
	if current[idOf(body)] == nil {
		return nil, failf(slurmerr.InvalidJob, "job %s has no record with job_id %.20q: send only the fields to change", ref, idOf(body))
	}
	lacks := view.List(submitFields(c.version), func(submitted field) string { return submitted.name })
	f.lacks, f.readOnly = strings.Join(except(lacks, "flags"), " "), "*" // a record's flags include its progress
	p, err := c.parseRecord(f, body, current[idOf(body)])
	if err == nil && p.changed.has("priority") && len(p.changed) > 1 {
		delete(p.changed, "priority")
		c.warn("ignored field priority, which changes as a job waits: send it alone to set it")
	}
	return p, err
}

// updateJob holds the job before the other changes, or releases it after them, so that it cannot start in between.
func updateJob(c *call) (any, error) {
	ref, err := c.target()
	if err != nil {
		return nil, err
	}
	if ref.Step != nil {
		return nil, invalidf("invalid job_id %s: an update applies to a job, not a step", ref)
	}
	body, err := c.readBody()
	if err != nil {
		return nil, err
	}
	p, err := c.parseJobUpdate(ref.Job, body)
	if err != nil {
		return nil, err
	}
	u, err := p.jobUpdate(c.now)
	if err != nil {
		return nil, invalidf("%w", err)
	}
	job := core.JobSelection{Refs: []core.JobRef{ref.Job}}
	if u.hold != nil && *u.hold {
		err = c.outcome(c.client.Hold(c.Context(), job, false))
	}
	if err == nil && !u.Empty() {
		err = c.outcome(c.client.Update(c.Context(), job, u.JobChanges))
	}
	if err == nil && u.hold != nil && !*u.hold {
		err = c.outcome(c.client.Release(c.Context(), job))
	}
	return []object{}, err
}

// outcome keeps the warnings of a request about jobs, and returns its errors.
func (c *call) outcome(done core.Controlled, err error) error {
	c.warnings = append(c.warnings, done.Notes...)
	return cmp.Or(err, errors.Join(done.Errors...))
}

// commentFields are the body of a change of the job history. As in sacctmgr, only the admin comment can change.
func commentFields() []parameter {
	return []parameter{{"comment", kind{schema: record("", parameters(text, "administrator"))}}}
}

func commentJobsFields() []parameter {
	return []parameter{{"job_id_list", list}, {"job_rec", kind{schema: record("job_modify", commentFields())}}}
}

// commentJobs serves job/ID and jobs of slurmdb.
func commentJobs(c *call) (any, error) {
	body, err := c.readBody()
	if err != nil {
		return nil, err
	}
	if c.name != "" {
		body = object{"job_id_list": c.name, "job_rec": body}
	}
	p, err := c.parseRecord(form{
		attributes: slices.Concat(attributes(list, mapping{path: "job_id_list"}),
			attributes(text, mapping{path: "job_rec/comment/administrator"})),
		lacks: "job_rec/comment/job job_rec/comment/system job_rec/derived_exit_code job_rec/extra job_rec/tres job_rec/wckey",
	}, body, nil)
	if err != nil {
		return nil, err
	}
	refs, err := jobflag.ParseRefs(p.given["job_id_list"])
	if err != nil {
		return nil, invalidf("invalid job ID: %w", err)
	}
	if len(refs) == 0 || !p.given.has("job_rec/comment/administrator") {
		return nil, invalidf("nothing to change: give job IDs and comment/administrator")
	}
	changes := core.JobChanges{AdminComment: new(p.given.text("job_rec/comment/administrator"))}
	return p.given["job_id_list"], c.outcome(c.client.Update(c.Context(), core.JobSelection{Refs: refs}, changes))
}
