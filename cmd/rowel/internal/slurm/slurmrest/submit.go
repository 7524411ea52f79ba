package slurmrest

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

func submitJob(c *call) (any, error) {
	body, err := c.readBody()
	if err != nil {
		return nil, err
	}
	jobs, err := c.submissions(body)
	if err != nil {
		return nil, err
	}
	submitted, err := c.client.Submit(c.Context(), client.NewRequestKey(), jobs)
	if err != nil {
		return nil, err
	}
	c.body["step_id"], c.body["job_submit_user_msg"] = "batch", strings.Join(submitted.Notes, "\n")
	c.body["result"] = object{
		"job_id": submitted.Jobs[0], "step_id": c.body["step_id"], "job_submit_user_msg": c.body["job_submit_user_msg"],
		"error": slurmerr.NoError.Name,
	}
	return submitted.Jobs[0], nil
}

// submissions builds a job's components from nothing but the request and the caller's identity.
func (c *call) submissions(body object) ([]core.Submission, error) {
	fields := submitFields(c.version)
	jobs, err := c.parseJobs(body, fields)
	if err != nil {
		return nil, failure{err, slurmerr.InvalidQuery}
	}
	leader := jobs[0]
	var requests batch.Components
	for i, job := range jobs {
		c.followLeader(job, leader)
		r, err := c.component(job, fields)
		if err != nil {
			return nil, batch.Blame(err, i, len(jobs))
		}
		requests = append(requests, r)
	}
	submissions, notes, err := requests.Submissions(payloadOf(leader), "sbatch", c.submitter(leader))
	if err != nil {
		return nil, failure{err, slurmerr.InvalidQuery}
	}
	if strings.Contains(leader.text("script"), "\n#SBATCH") {
		c.warn("#SBATCH lines are not read, as in slurmrestd: give the options as fields of the job")
	}
	c.warnings = append(c.warnings, notes...)
	for i := range submissions {
		submissions[i].Spec.WorkDir = c.submitter(jobs[i]).Directory
		slurmcli.SetDefaultOutput(&submissions[i].Spec)
	}
	return submissions, nil
}

// followLeader gives a component the fields that only the first one needs.
func (c *call) followLeader(job, leader values) {
	for _, name := range []string{"script", "argv", "environment"} {
		if job.has(name) && !slices.Equal(job[name], leader[name]) {
			c.warn("only the first component runs the script: the " + name + " of a later one is ignored")
		}
		job[name] = leader[name]
	}
	if name := "current_working_directory"; !job.has(name) {
		job[name] = leader[name]
	}
}

func (c *call) component(job values, fields []field) (*batch.Request, error) {
	if err := cmp.Or(checkRequired(job), c.checkOwner(job)); err != nil {
		return nil, err
	}
	if !c.isAmong(job["clusters"]) {
		return nil, invalidf("invalid field clusters: this cluster is %s", c.settings.Name())
	}
	r, err := c.build(job, fields)
	if err != nil {
		return nil, failure{err, slurmerr.InvalidQuery}
	}
	return r, nil
}

// parseJobs returns the fields of the job in a request, or of each of its components.
func (c *call) parseJobs(body object, fields []field) ([]values, error) {
	components := []any{body["job"]}
	if body["jobs"] != nil {
		components, _ = body["jobs"].([]any)
		if len(components) == 0 || len(components) > core.MaxComponents || body["job"] != nil {
			return nil, fmt.Errorf(`invalid field "jobs": give a list of 1 to %d components, and no "job"`, core.MaxComponents)
		}
	}
	delete(body, "job")
	delete(body, "jobs")
	jobs := make([]values, len(components))
	for i, component := range components {
		given, isObject := component.(object)
		if !isObject {
			return nil, batch.Blame(errors.New(`missing field "job": give an object with the job's fields`), i, len(jobs))
		}
		known := view.List(fields, func(f field) parameter { return f.parameter })
		maps.DeleteFunc(given, func(name string, value any) bool { // clients send the members that they leave at their defaults
			return value == "" || isBlank(value) && !slices.ContainsFunc(fields, func(f field) bool { return f.name == name })
		})
		c.dropUnknown(given, slurmJobMembers)
		var err error
		if jobs[i], err = parseValues(given, known, "field"); err != nil {
			return nil, batch.Blame(err, i, len(jobs))
		}
	}
	c.dropUnknown(body, "script")
	outer, err := parseValues(body, parameters(text, "script"), "field")
	if outer.text("script") != "" {
		jobs[0]["script"] = outer["script"]
	}
	return jobs, err
}

// dropUnknown removes the members that are not among Slurm's, with a warning.
func (c *call) dropUnknown(given object, slurms string) {
	unknown := except(slices.Sorted(maps.Keys(given)), strings.Fields(slurms)...)
	for _, name := range unknown {
		delete(given, name)
	}
	c.warnOfUnknown(unknown)
}

func checkRequired(job values) error {
	switch directory := job.text("current_working_directory"); {
	case !job.has("script"):
		return invalidf(`missing field "script": give the text of the batch script`)
	case directory == "":
		return failf(slurmerr.NoDirectory, `missing field "current_working_directory": give an absolute path`)
	case !filepath.IsAbs(directory):
		return invalidf("invalid field current_working_directory: expected an absolute path, got %.80q", directory)
	case len(job["environment"]) == 0:
		return failf(slurmerr.NoEnvironment, `missing field "environment": give at least one variable, such as PATH=/usr/bin:/bin`)
	case job.has("memory_per_node") && job.has("memory_per_cpu"),
		job.has("memory_per_tres") && (job.has("memory_per_node") || job.has("memory_per_cpu")):
		return invalidf("memory_per_node, memory_per_cpu and memory_per_tres are mutually exclusive: give one of them")
	case job.has("cpus_per_task") && job.has("cpus_per_tres"):
		return invalidf("cpus_per_task and cpus_per_tres are mutually exclusive: give one of them")
	}
	return nil
}

func (c *call) checkOwner(job values) error {
	switch id := c.caller; {
	case id.UID == math.MaxUint32 && id.Role == core.RoleViewer:
		return failf(slurmerr.AccessDenied, "permission denied: a viewer cannot submit jobs; with a service token, name a user other than %s in X-SLURM-USER-NAME", id.User)
	case id.UID == math.MaxUint32:
		return failf(slurmerr.InvalidUser, "user %s not found on the controller: create the account there to submit jobs", id.User)
	case !slices.Contains([]string{"", id.User, view.Decimal(id.UID)}, job.text("user_id")):
		return failf(slurmerr.InvalidUser, "invalid field user_id: the job runs as %s; use a token of the other user", id.User)
	case !slices.Contains([]string{"", slurmfmt.GroupName(id.GID), view.Decimal(id.GID)}, job.text("group_id")):
		return invalidf("invalid field group_id: the job runs with the primary group of %s, %d", id.User, id.GID)
	}
	return nil
}

func (c *call) build(job values, fields []field) (*batch.Request, error) {
	r := batch.New(c.now)
	for _, f := range fields {
		if f.options != nil && job.text(f.name) != "" {
			if err := f.apply(r, job); err != nil {
				return nil, fmt.Errorf("invalid field %s: %w", f.name, err)
			}
		}
	}
	if argv := job["argv"]; len(argv) > 0 {
		r.Command = argv[0]
	}
	if !job.has("minimum_cpus") {
		return r, nil
	}
	submission, _, err := r.Submission(payloadOf(job), "sbatch", c.submitter(job))
	if err != nil {
		return nil, err
	}
	least, perTask := job.number("minimum_cpus"), uint64(submission.Spec.CPUsPerTask)
	switch {
	case least <= perTask*uint64(submission.Spec.Tasks):
		return r, nil
	case job.has("tasks"):
		return nil, errors.New("invalid field minimum_cpus: it exceeds the CPUs of the tasks; raise tasks or cpus_per_task")
	}
	job["tasks"] = []string{strconv.FormatUint((least+perTask-1)/perTask, 10)}
	return c.build(job, fields)
}

func payloadOf(job values) core.Payload {
	payload := core.Payload{Script: []byte(job.text("script"))}
	if argv := job["argv"]; len(argv) > 0 {
		payload.Argv = argv[1:]
	}
	return payload
}

func (c *call) submitter(job values) batch.Submitter {
	return batch.Submitter{
		User: c.caller.User, UID: c.caller.UID, GID: c.caller.GID,
		Directory: filepath.Clean(job.text("current_working_directory")), Environment: job["environment"],
	}
}

func (f field) apply(r *batch.Request, job values) error {
	words, err := f.options(job)
	if err != nil {
		return err
	}
	all, settings := batch.Options(), make([]batch.Setting, len(words))
	for i, word := range words {
		name, value, _ := strings.Cut(word, "=")
		at := slices.IndexFunc(all, func(o batch.Option) bool { return o.Name == name && o.At(batch.OnSubmit) })
		settings[i] = batch.Setting{Option: &all[at], Value: value}
	}
	err = r.Apply(settings)
	return cmp.Or(errors.Unwrap(err), err) // without the option's name
}
