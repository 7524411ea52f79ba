package api

import (
	"cmp"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// validate makes the checks that precede the admission rules. Apply checks the jobs' own fields and the limits.
func (d drafter) validate(command core.SubmitJobs) error {
	for i := range command.Jobs {
		job := &command.Jobs[i]
		err := cmp.Or(checkRecipients(&job.Spec), checkDeadline(&job.Spec, time.Now()), checkShards(d.view, &job.Spec),
			checkOperatorFields(d.caller, &job.Spec), d.checkHints(&job.Spec), checkScriptSize(job, d.server.config.MaxScriptBytes))
		if err != nil {
			return err
		}
	}
	return d.view.CheckCost(command) // admission expands node lists too
}

func checkRecipients(spec *core.JobSpec) (err error) {
	if spec.On().MailOn != "" {
		_, err = spec.Recipients()
	}
	return err
}

func checkOperatorFields(caller identity, spec *core.JobSpec) error {
	switch {
	case spec.On().Priority > 0 && caller.Role < core.RoleOperator:
		return core.Refuse(core.Denied, "priority_needs_operator")
	case spec.On().AdminComment != "":
		return errAdminComment
	}
	return nil
}

// checkHints refuses hints that could be taken for annotations of an automation other than the caller.
func (d drafter) checkHints(spec *core.JobSpec) error {
	for _, hint := range spec.On().Hints {
		if name := d.view.Annotator(hint); name != "" && (d.caller.User != core.PluginUserPrefix+name || d.caller.From != "") {
			return core.Refuse(core.Denied, "hint_reserved", hint, name)
		}
	}
	return nil
}

func checkScriptSize(job *core.Submission, limit int) error {
	if size := len(job.Payload.Script); size > limit {
		return core.Refuse(core.Exhausted, "script_too_large", size, limit)
	}
	return nil
}

// checkDeadline refuses a job that could not finish by its deadline even if it started as early as it may.
func checkDeadline(spec *core.JobSpec, now time.Time) error {
	latest, limited := (&core.Job{Spec: spec}).Latest()
	if !limited || !latest.Before(now) && !latest.Before(spec.On().Begin) {
		return nil
	}
	return core.Refuse(core.Invalid, "deadline_too_early", spec.On().End.UTC().Format(time.RFC3339))
}

// checkFeasible adds a warning to notes if no registered nodes could ever run a job, or refuses the job.
func checkFeasible(view *state.View, spec *core.JobSpec, notes []string) ([]string, error) {
	return noteInfeasible(view, spec, view.Rules().WhyInfeasible(*spec, view.Nodes()), notes)
}

func noteInfeasible(view *state.View, spec *core.JobSpec, why core.Message, notes []string) ([]string, error) {
	switch {
	case why == core.Message{}:
		return notes, nil
	case *view.Rules().JobRules(spec.Partition).RefuseInfeasible:
		return nil, core.Relay(core.Invalid, why.String(), why)
	}
	return append(notes, "warning: "+why.String()+"; the job cannot start until such nodes join the cluster"), nil
}

// checkShards refuses a job that requests both GPUs and shards, unless "shard" is an ordinary resource in this cluster.
func checkShards(view *state.View, spec *core.JobSpec) error {
	all := spec.Gres.Plus(spec.On().GresPerTask).Plus(spec.On().GresPerJob)
	if all.Count(core.GresShard) == 0 || all.Count(core.GresGPU) == 0 {
		return nil
	}
	for node := range view.Nodes() {
		if node.Capacity.Shards != "" {
			return core.Refuse(core.Invalid, "gpus_and_shards")
		}
	}
	return nil
}
