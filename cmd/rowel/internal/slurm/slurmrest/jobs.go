package slurmrest

import (
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sacct"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// target returns the job, array element or step that the path names.
func (c *call) target() (jobflag.StepRef, error) {
	if c.name == "0" {
		return jobflag.StepRef{}, failf(slurmerr.InvalidJob, "job 0 not found")
	}
	if !strings.ContainsAny(c.name, "[,") {
		if refs, err := jobflag.ParseStepRefs([]string{c.name}); err == nil && len(refs) == 1 {
			return refs[0], nil
		}
	}
	return jobflag.StepRef{}, invalidf("invalid job_id %.80q: give one job (7), array element (7_3), component (7+1) or step (7.0)", c.name)
}

func getJob(c *call) (any, error) {
	ref, err := c.target()
	if err != nil {
		return nil, err
	}
	if ref.Step != nil {
		c.warn("the response has the whole job: its steps are in " + versioned(database, c.version) + "job/" + ref.Job.String())
	}
	jobs, unknown, err := slurmjob.Fetch(c.Context(), c.client, []core.JobRef{ref.Job})
	if err != nil {
		return nil, err
	}
	if unknown {
		return nil, failf(slurmerr.InvalidJob, "job %s not found in the queue: older jobs are in %sjob/%[1]s", ref.Job,
			versioned(database, c.version))
	}
	return slurmjob.JSON(c.Context(), c.client, slurmjob.Wrap(jobs, c.settings.Name()))
}

// refusalsAsErrors adapts the cancellation of one job to v0.0.41, whose response has no list of results.
func refusalsAsErrors(serve func(*call) (any, error)) func(*call) (any, error) {
	return func(c *call) (any, error) {
		result, err := serve(c)
		results, _ := result.([]object)
		if err != nil || c.version > 41 || len(results) == 0 {
			return result, err
		}
		refusal := results[0]["error"].(object)
		code := slurmerr.Code{Number: refusal["code"].(int), Name: refusal["string"].(string)}
		if code == slurmerr.NoError || code == slurmerr.AlreadyDone {
			return result, nil
		}
		c.warnings = nil
		return nil, failf(code, "%s", refusal["message"])
	}
}

func historyParameters() []parameter {
	return slices.Concat(
		parameters(list, "account cluster constraints groups job_name partition qos reason state step users wckey"),
		parameters(hosts, "node"), parameters(point, "start_time end_time"),
		parameters(boolean, "show_duplicates skip_steps disable_truncate_usage_time"),
	)
}

func getHistory(c *call) (any, error) {
	s, err := historySelection(c.query, c.now)
	if err != nil {
		return nil, err
	}
	if c.name != "" {
		ref, err := c.target()
		if err != nil {
			return nil, err
		}
		s.Refs = []jobflag.StepRef{ref}
	}
	if !c.isAmong(c.query["cluster"]) {
		c.warn("the query found nothing: this cluster is " + c.settings.Name())
		return []object{}, nil
	}
	return s.Jobs(c.Context(), c.client, c.settings, c.now, c.warn)
}

// isAmong reports whether a list of clusters is empty or includes this one.
func (c *call) isAmong(clusters []string) bool {
	return len(clusters) == 0 || slices.ContainsFunc(clusters, func(name string) bool {
		return strings.EqualFold(name, "all") || strings.EqualFold(name, c.settings.Name())
	})
}

func historySelection(q values, now time.Time) (s sacct.Selection, err error) {
	s = sacct.Selection{
		Filter: client.HistoryFilter{
			Accounts: q["account"], Partitions: q["partition"], Names: q["job_name"], QOS: q["qos"], Attempts: true,
		},
		Owners: q["users"], States: q["state"], SkipSteps: q.isTrue("skip_steps"),
		Conditions: values{"group": q["groups"], "wckeys": q["wckey"], "reason": q["reason"], "constraints": q["constraints"]},
	}
	// As in slurmrestd, both of these switches are on unless the query turns on any of the three.
	if duplicates, whole := q.isTrue("show_duplicates"), q.isTrue("disable_truncate_usage_time"); duplicates || whole || s.SkipSteps {
		s.Filter.Attempts, s.Truncate = duplicates, !whole
	}
	if q.has("show_duplicates") {
		s.Filter.Attempts = q.isTrue("show_duplicates")
	}
	if q.has("disable_truncate_usage_time") {
		s.Truncate = !q.isTrue("disable_truncate_usage_time")
	}
	if s.Refs, err = jobflag.ParseStepRefs(q["step"]); err != nil {
		return s, invalidf("step: %w", err)
	}
	// parseQuery has checked these three.
	s.Filter.Nodes, _ = core.ExpandHosts(q.text("node"))
	s.Start, _ = notation.ParsePoint(q.text("start_time"), now)
	s.End, _ = notation.ParsePoint(q.text("end_time"), now)
	if len(q) == 0 || q.has("start_time") && s.Start.IsZero() {
		s.Start = time.Unix(0, 0)
	}
	if !s.End.IsZero() && s.Start.After(s.End) {
		return s, invalidf("invalid time window: start_time is after end_time")
	}
	return s, nil
}
