package slurmrest

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

// update is a parsed change of a job.
type update struct {
	core.JobChanges
	hold *bool
}

// change is a field that an update can have.
type change struct {
	parameter
	set func(string) error
}

func into[T any](name string, k kind, target **T, parse func(string) (T, error)) change {
	return change{parameter{name, k}, func(s string) error {
		value, err := parse(s)
		*target = &value
		return err
	}}
}

func (u *update) fields(now time.Time) []change {
	same := func(s string) (string, error) { return s, nil }
	gres := func(s string) (core.Gres, error) { return core.ParseGres(plainGres(s)) }
	when := func(s string) (time.Time, error) {
		if s == "" {
			return time.Time{}, nil
		}
		return notation.ParseNext(s, now)
	}
	size := &u.Size
	return []change{
		into("name", text, &u.Name, same), into("comment", text, &u.Comment, same),
		into("admin_comment", text, &u.AdminComment, same), into("partition", text, &u.Partition, same),
		into("account", text, &u.Account, same), into("qos", text, &u.QOS, same),
		into("constraints", text, &u.Constraint, same), into("reservation", text, &u.Reservation, same),
		into("required_nodes", hosts, &u.NodeList, same), into("excluded_nodes", hosts, &u.Exclude, same),
		into("standard_output", text, &u.Output, same), into("standard_error", text, &u.Error, same),
		into("mail_user", text, &u.MailTo, same), into("nice", number, &u.Nice, parseUint32),
		into("begin_time", point, &u.Begin, when), into("deadline", point, &u.End, when),
		into("time_limit", bound, &u.TimeLimit, notation.ParseTimeLimit),
		into("time_minimum", bound, &u.MinTimeSeconds, func(s string) (uint32, error) {
			limit, err := notation.ParseTimeLimit(s)
			return uint32(limit / time.Second), err
		}),
		into("dependency", text, &u.Dependencies, func(s string) (d core.Dependencies, err error) {
			d.List, d.AnyOf, err = batch.ParseDependencies(s)
			return d, err
		}),
		{parameter{"priority", bound}, u.setPriority},
		{parameter{"nodes", span}, u.setNodes},
		into("hold", boolean, &u.hold, strconv.ParseBool), into("requeue", boolean, &u.Requeue, strconv.ParseBool),
		into("minimum_nodes", number, &size.Nodes, parseCount), into("maximum_nodes", number, &size.MaxNodes, parseCount),
		into("tasks", number, &size.Tasks, parseCount), into("tasks_per_node", number, &size.TasksPerNode, parseCount),
		into("minimum_cpus", number, &size.CPUs, parseCount), into("cpus_per_task", number, &size.CPUsPerTask, parseCount),
		into("minimum_cpus_per_node", number, &size.CPUsPerNode, parseCount),
		into("memory_per_node", memory, &size.MemoryMiB, notation.ParseMemory),
		into("memory_per_cpu", memory, &size.MemPerCPU, notation.ParseMemory),
		into("tres_per_node", text, &size.Gres, gres), into("tres_per_job", text, &size.GresPerJob, gres),
		into("tres_per_task", text, &size.GresPerTask, gres), into("licenses", text, &size.Licenses, core.ParseGres),
	}
}

func parseUint32(s string) (uint32, error) {
	n, err := strconv.ParseUint(s, 10, 32)
	return uint32(n), err
}

func parseCount(s string) (uint32, error) {
	n, err := parseUint32(s)
	if err != nil || n == 0 {
		return 0, fmt.Errorf("expected a positive whole number, got %.80q", s)
	}
	return n, nil
}

// setPriority holds the job for 0, and releases it for infinite.
func (u *update) setPriority(s string) error {
	if s == "0" || s == infinite {
		u.hold = new(s == "0")
		return nil
	}
	n, err := parseCount(s)
	u.Priority = &n
	return err
}

func (u *update) setNodes(s string) error {
	first, last, isRange := strings.Cut(s, "-")
	least, err := parseCount(first)
	if u.Size.Nodes = &least; err != nil || !isRange {
		return err
	}
	most, err := parseCount(last)
	u.Size.MaxNodes = &most
	return err
}

func parseUpdate(body object, now time.Time) (*update, error) {
	u := &update{}
	fields := u.fields(now)
	var known []parameter
	for _, f := range fields {
		known = append(known, f.parameter)
	}
	given, err := parseValues(body, known, "field")
	if err != nil {
		return nil, err
	}
	if len(given) == 0 {
		return nil, errors.New("nothing to change: give a field such as time_limit")
	}
	for _, f := range fields {
		if given.has(f.name) {
			if err := f.set(given.text(f.name)); err != nil {
				return nil, fmt.Errorf("invalid field %s: %w", f.name, err)
			}
		}
	}
	return u, nil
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
	u, err := parseUpdate(body, c.now)
	if err != nil {
		return nil, failure{err, slurmerr.InvalidQuery}
	}
	job := core.JobSelection{Refs: []core.JobRef{ref.Job}}
	outcome := func(done core.Controlled, err error) error {
		c.warnings = append(c.warnings, done.Notes...)
		return cmp.Or(err, errors.Join(done.Errors...))
	}
	if u.hold != nil && *u.hold {
		err = outcome(c.client.Hold(c.Context(), job, false))
	}
	if err == nil && !u.Empty() {
		err = outcome(c.client.Update(c.Context(), job, u.JobChanges))
	}
	if err == nil && u.hold != nil && !*u.hold {
		err = outcome(c.client.Release(c.Context(), job))
	}
	return []object{}, err
}
