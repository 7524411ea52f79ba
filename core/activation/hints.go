package activation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/sdk/abi"
)

// hintWarnings returns a warning for each of a job's partitions whose policy cannot see its hints.
func (r *Room) hintWarnings(spec *core.JobSpec) (warnings []string) {
	hints := spec.On().Hints
	if len(hints) == 0 {
		return nil
	}
	for _, partition := range spec.Partitions() {
		partition = cmp.Or(partition, r.config.View().Rules().Default().Name)
		policy, done := r.Take(partition)
		if m := policy.Manifest(); !slices.Contains(m.Inputs, abi.InputJobs) {
			warnings = append(warnings, fmt.Sprintf("policy hints have no effect in partition %s: its policy %s does not read them (%s)",
				partition, m.Name, strings.Join(hints, ", ")))
		}
		done()
	}
	return warnings
}
