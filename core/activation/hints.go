package activation

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/plugin"
	"github.com/rowelhq/rowel/sdk/abi"
)

// hintWarnings returns a warning for each of a job's partitions whose policy cannot see its hints. Every gate can.
func (r *Registry) hintWarnings(spec *core.JobSpec) (warnings []string) {
	hints := spec.On().Hints
	if len(hints) == 0 || r.simulated != nil { // a simulation has no submitter to warn, and no policies here
		return nil
	}
	hints = slices.DeleteFunc(slices.Clone(hints), func(hint string) bool { // these are not meant for a policy
		return hint == core.HintExpedite || strings.HasPrefix(hint, core.HintRerunOf+"=")
	})
	for _, option := range r.config.View().Rules().Spec().Options { // the site reads those that it has declared
		hints = slices.DeleteFunc(slices.Clone(hints), func(hint string) bool { return strings.HasPrefix(hint, option.Hint()+"=") })
	}
	for _, slot := range r.config.View().ActiveSlots(core.PluginAutomation) { // and an automation those that bear its name
		hints = slices.DeleteFunc(slices.Clone(hints), func(hint string) bool {
			return strings.HasPrefix(hint, slot.Name+"=") || strings.HasPrefix(hint, slot.Name+"-") || strings.HasPrefix(hint, slot.Name+".")
		})
	}
	if len(hints) == 0 || len(r.config.View().ActiveSlots(core.PluginGate)) > 0 {
		return nil
	}
	for _, partition := range spec.Partitions() {
		partition = cmp.Or(partition, r.config.View().Rules().Default().Name)
		policy, done := r.Take(partition)
		if m := policy.Manifest(); !slices.Contains(m.Inputs, abi.InputJobs) {
			warnings = append(warnings, fmt.Sprintf(
				"policy hints have no effect in partition %s unless a hook reads them: its policy %s does not (%s)",
				partition, m.Name, strings.Join(hints, ", ")))
		}
		done()
	}
	return warnings
}

// dependsOnHints reports whether a rule would answer differently without the job's hints. It repeats the call only if
// the submitter would otherwise be warned.
func (r *Registry) dependsOnHints(
	ctx context.Context, asked rule, job *core.JobSpec, request abi.AdmissionRequest, data *abi.Data, with plugin.Ruling,
) bool {
	if !with.Admitted || with.Fault != nil || r.hintWarnings(job) == nil {
		return false
	}
	request.Job.Hints, request.Data = nil, data.Clone()
	without, err := r.callRule(ctx, asked, &request)
	return err == nil && !reflect.DeepEqual(with, without)
}
