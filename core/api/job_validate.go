package api

import (
	"cmp"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/admit"
)

// validate makes the checks that precede the admission rules. Apply checks the jobs' own fields and the limits.
func (d commandBuilder) validate(command core.SubmitJobs) error {
	for i := range command.Jobs {
		job := &command.Jobs[i]
		err := cmp.Or(
			checkRecipients(&job.Spec),
			admit.CheckDeadline(&job.Spec, time.Now()),
			admit.CheckShards(d.view, &job.Spec),
			checkOperatorFields(d.caller, &job.Spec),
			d.checkHints(&job.Spec),
			checkScriptSize(job, d.server.config.MaxScriptBytes),
		)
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
func (d commandBuilder) checkHints(spec *core.JobSpec) error {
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
