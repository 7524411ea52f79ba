package jobflag

import (
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/core"
)

// StepRef names a job, or one step of it.
type StepRef struct {
	Job  core.JobRef
	Step *core.StepID // nil: the whole job
}

// String returns the reference as users write it: 7, 7.0 or 7_3.batch.
func (r StepRef) String() string {
	if r.Step == nil {
		return r.Job.String()
	}
	return r.Job.String() + "." + r.Step.String()
}

// namedSteps are the steps that Slurm gives a name. Rowel's jobs have only the first.
var namedSteps = [...]struct {
	name string
	id   core.StepID
}{{"batch", core.BatchStep}, {"extern", core.ExternStep}, {"interactive", core.InteractiveStep}}

// ParseStepRefs is ParseRefs for references that may end in .STEP or .batch.
func ParseStepRefs(texts []string) ([]StepRef, error) {
	var refs []StepRef
	inSet := false
	for _, item := range strings.FieldsFunc(strings.Join(texts, ","), func(c rune) bool {
		inSet = c == '[' || inSet && c != ']'
		return c == ',' && !inSet
	}) {
		jobText, stepText, hasStep := strings.Cut(strings.TrimSpace(item), ".")
		var step *core.StepID
		if hasStep {
			number, err := strconv.ParseUint(stepText, 10, 31)
			for _, named := range namedSteps {
				if stepText == named.name {
					number, err = uint64(named.id), nil
				}
			}
			if err != nil || jobText == "" {
				return nil, command.UsageErrorf("invalid step %.80q: write JOB.NUMBER or JOB.batch, such as 7.0 or 7_3.0", item)
			}
			step = new(core.StepID(number))
		} else {
			jobText = item
		}
		jobs, err := ParseRefs([]string{jobText})
		if err != nil {
			return nil, err
		}
		for _, job := range jobs {
			refs = append(refs, StepRef{job, step})
		}
	}
	return refs, nil
}

// JobsOf returns the job of each reference.
func JobsOf(refs []StepRef) []core.JobRef {
	return view.List(refs, func(ref StepRef) core.JobRef { return ref.Job })
}
