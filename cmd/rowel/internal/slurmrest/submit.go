package slurmrest

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmerr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/slurmfmt"
	"github.com/rowelhq/rowel/cmd/rowel/internal/view"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

func submitJob(c *call) (any, error) {
	body, err := c.readBody()
	if err != nil {
		return nil, err
	}
	job, err := c.submission(body)
	if err != nil {
		return nil, err
	}
	submitted, err := c.client.Submit(c.Context(), client.NewRequestKey(), []core.Submission{*job})
	if err != nil {
		return nil, err
	}
	c.body["step_id"], c.body["job_submit_user_msg"] = "batch", strings.Join(submitted.Notes, "\n")
	return submitted.Jobs[0], nil
}

// submission builds a job from nothing but the request and the caller's identity.
func (c *call) submission(body object) (*core.Submission, error) {
	fields := submitFields()
	job, err := parseJob(body, fields)
	if err != nil {
		return nil, failure{err, slurmerr.InvalidQuery}
	}
	if err := cmp.Or(checkRequired(job), c.checkOwner(job)); err != nil {
		return nil, err
	}
	if !c.isAmong(job["clusters"]) {
		return nil, invalidf("invalid field clusters: this cluster is %s", c.settings.Name())
	}
	submission, notes, err := c.build(job, fields)
	if err != nil {
		return nil, failure{err, slurmerr.InvalidQuery}
	}
	if strings.Contains(job.text("script"), "\n#SBATCH") {
		c.warn("#SBATCH lines are not read, as in slurmrestd: give the options as fields of the job")
	}
	c.warnings = append(c.warnings, notes...)
	slurmcli.SetDefaultOutput(&submission.Spec)
	return submission, nil
}

// parseJob returns the fields of the one job in a request.
func parseJob(body object, fields []field) (values, error) {
	given, isObject := body["job"].(object)
	if body["jobs"] != nil {
		components, _ := body["jobs"].([]any)
		if len(components) != 1 || body["job"] != nil {
			return nil, errors.New(`unsupported field "jobs": Rowel has no heterogeneous jobs; give one "job"`)
		}
		given, isObject = components[0].(object)
	}
	if !isObject {
		return nil, errors.New(`missing field "job": give an object with the job's fields`)
	}
	delete(body, "job")
	delete(body, "jobs")
	outer, err := parseValues(body, parameters(text, "script"), "field")
	if err != nil {
		return nil, err
	}
	if script := outer.text("script"); script != "" {
		given["script"] = script
	}
	var known []parameter
	for _, f := range fields {
		if known = append(known, f.parameter); given[f.name] == "" {
			delete(given, f.name)
		}
	}
	return parseValues(given, known, "field")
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
	case id.UID == math.MaxUint32:
		return failf(slurmerr.InvalidUser, "user %s not found on the controller: create the account there to submit jobs", id.User)
	case !slices.Contains([]string{"", id.User, view.Decimal(id.UID)}, job.text("user_id")):
		return failf(slurmerr.InvalidUser, "invalid field user_id: the job runs as %s; use a token of the other user", id.User)
	case !slices.Contains([]string{"", slurmfmt.GroupName(id.GID), view.Decimal(id.GID)}, job.text("group_id")):
		return invalidf("invalid field group_id: the job runs with the primary group of %s, %d", id.User, id.GID)
	}
	return nil
}

func (c *call) build(job values, fields []field) (*core.Submission, []string, error) {
	r := batch.New(c.now)
	for _, f := range fields {
		if f.options != nil && job.text(f.name) != "" {
			if err := f.apply(r, job); err != nil {
				return nil, nil, fmt.Errorf("invalid field %s: %w", f.name, err)
			}
		}
	}
	payload := core.Payload{Script: []byte(job.text("script"))}
	if argv := job["argv"]; len(argv) > 0 {
		r.Command, payload.Argv = argv[0], argv[1:]
	}
	submission, notes, err := r.Submission(payload, "sbatch", batch.Submitter{
		User: c.caller.User, UID: c.caller.UID, GID: c.caller.GID,
		Directory: filepath.Clean(job.text("current_working_directory")), Environment: job["environment"],
	})
	if err != nil {
		return nil, nil, err
	}
	least, perTask := job.number("minimum_cpus"), uint64(submission.Spec.CPUsPerTask)
	switch {
	case least <= perTask*uint64(submission.Spec.Tasks):
		return submission, notes, nil
	case job.has("tasks"):
		return nil, nil, errors.New("invalid field minimum_cpus: it exceeds the CPUs of the tasks; raise tasks or cpus_per_task")
	}
	job["tasks"] = []string{strconv.FormatUint((least+perTask-1)/perTask, 10)}
	return c.build(job, fields)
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
