package shim

import (
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core/agent/hook"
	"github.com/rowelhq/rowel/core/wire"
)

// launchedComponents returns the descriptions of all components of a heterogeneous job, or nil for another job.
func launchedComponents(launch *wire.Launch) (all []Description, err error) {
	for _, component := range launch.GetComponents() {
		job, err := wire.ToJob(component.GetJob())
		if err != nil {
			return nil, err
		}
		all = append(all, Description{Job: job, Addresses: component.GetAddresses(), Threads: component.GetThreadsPerCore()})
	}
	return all, nil
}

// describeComponents adds the number of components, and the variables of each with the suffix _HET_GROUP_N. Slurm's
// variables also get their older names, with PACK for HET.
func (d Description) describeComponents(v *variables) {
	if len(d.Components) == 0 {
		return
	}
	v.set("HET_SIZE", strconv.Itoa(len(d.Components)))
	*v = append(*v, "SLURM_PACK_SIZE="+strconv.Itoa(len(d.Components)))
	for i, component := range d.Components {
		group := "_GROUP_" + strconv.Itoa(i)
		component.Slurm, component.Submitted = d.Slurm, nil
		for _, variable := range d.Submitted {
			name, value, _ := strings.Cut(variable, "=")
			if name, found := strings.CutSuffix(name, "_HET"+group); found {
				component.Submitted = append(component.Submitted, name+"="+value)
			}
		}
		own := slices.DeleteFunc(identify(component.Job), hook.IsHint)
		component.describeNodes(&own)
		component.describeTasks(&own)
		component.describeRequest(&own)
		recorded := slices.DeleteFunc(component.Submitted, func(variable string) bool {
			name, _, _ := strings.Cut(variable, "=")
			return replaces(own, name)
		})
		for _, variable := range append(own, recorded...) {
			name, value, _ := strings.Cut(variable, "=")
			*v = append(*v, name+"_HET"+group+"="+value)
			if strings.HasPrefix(name, "SLURM_") {
				*v = append(*v, name+"_PACK"+group+"="+value)
			}
		}
	}
}
