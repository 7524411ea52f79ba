package api

import (
	"cmp"
	"slices"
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
	if err := d.view.CheckCost(command); err != nil { // the next check and admission expand node lists too
		return err
	}
	return checkComponentNodes(command.Jobs)
}

// checkComponentNodes refuses a heterogeneous job of which two components require the same node. It could never start.
func checkComponentNodes(jobs []core.Submission) error {
	required := map[string]bool{}
	for i := range jobs {
		spec := &jobs[i].Spec
		if spec.On().HetOffset == 0 {
			clear(required)
		}
		if spec.On().HetSize == 0 || spec.On().NodeList == "" || spec.ListOffersChoice() {
			continue
		}
		nodes := spec.Where().Listed()
		if at := slices.IndexFunc(nodes, func(node string) bool { return required[node] }); at >= 0 {
			return core.Refuse(core.Invalid, "components_share_node", nodes[at])
		}
		for _, node := range nodes {
			required[node] = true
		}
	}
	return nil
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
