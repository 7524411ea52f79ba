package batch

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// Components has one request for each component of a job, in order. An ordinary job has one.
type Components []*Request

// Last returns the request that says what the command does around the job: options such as --wait carry over to it.
func (c Components) Last() *Request { return c[len(c)-1] }

// ownOptions apply only to the component that they are given for. All others carry over to later components.
var ownOptions = strings.Fields(`bcast bcast-exclude compress constraint contiguous core-spec cores-per-socket cpu-bind
	cpu_bind cpu-freq cpus-per-gpu cpus-per-task distribution exclusive extra-node-info gpu-bind gpu-freq gpus gpus-per-node
	gpus-per-socket gpus-per-task gres gres-flags het-group hint ignore-signals licenses mail-type mail-user mem-bind
	mem-per-cpu mem-per-gpu mincpus multi-prog network nodefile nodelist nodes ntasks ntasks-per-core ntasks-per-gpu
	ntasks-per-node ntasks-per-socket overcommit oversubscribe partition policy-hint relative segment send-libs
	sockets-per-node spread-job switches thread-spec threads-per-core tmp tres-bind tres-per-task use-min-nodes`)

// Add appends the new request r, and applies to it the options that carry over from the previous component. The caller
// then applies the component's own sources.
func (c *Components) Add(r *Request) error {
	if len(*c) == core.MaxComponents {
		return fmt.Errorf("too many components: a heterogeneous job has at most %d", core.MaxComponents)
	}
	var carried []Setting
	if len(*c) > 0 {
		for _, s := range c.Last().applied {
			carried = slices.DeleteFunc(carried, func(earlier Setting) bool { return overrides(s.Option, earlier.Option) })
			if !slices.Contains(ownOptions, s.Option.Name) {
				carried = append(carried, s)
			}
		}
	}
	err := r.Apply(carried)
	if len(*c) > 0 {
		r.readExportFile = c.Last().readExportFile
	}
	*c = append(*c, r)
	return err
}

func overrides(later, earlier *Option) bool {
	return later.Name == earlier.Name && !later.Repeatable || slices.Contains(rivals, [2]string{earlier.Name, later.Name})
}

// Blame adds to an error the component that caused it, unless the job has only one.
func Blame(err error, offset, size int) error {
	if err == nil || size == 1 {
		return err
	}
	return fmt.Errorf("component %d: %w", offset, err)
}

// Submissions is Request.Submission for each component. The first has the payload, and the variables of all.
func (c Components) Submissions(payload core.Payload, name string, by Submitter) (jobs []core.Submission, notes []string, err error) {
	for i, r := range c {
		if len(c) > 1 && r.spec.Array != nil {
			return nil, nil, core.Refuse(core.Invalid, "components_in_array")
		}
		job, more, err := r.Submission(payload, name, by)
		if err != nil {
			return nil, nil, Blame(err, i, len(c))
		}
		jobs = append(jobs, *job)
		notes = append(notes, slices.DeleteFunc(more, func(note string) bool { return slices.Contains(notes, note) })...)
	}
	if len(c) > 1 {
		core.JoinComponents(jobs)
		jobs[0].Payload.Environment = append(jobs[0].Payload.Environment, c.groupVariables()...)
	}
	return jobs, notes, nil
}

// JobVariables is Request.JobVariables for a whole job.
func (c Components) JobVariables() []string {
	return append(c[0].JobVariables(), c.groupVariables()...)
}

// groupVariables returns each component's variables with the suffix _HET_GROUP_N, or nothing for an ordinary job.
func (c Components) groupVariables() (variables []string) {
	if len(c) == 1 {
		return nil
	}
	for i, r := range c {
		for _, variable := range r.JobVariables() {
			variables = append(variables, strings.Replace(variable, "=", "_HET_GROUP_"+strconv.Itoa(i)+"=", 1))
		}
	}
	return variables
}

// describesComponents reports whether a variable is one that only a heterogeneous job has.
func describesComponents(name string) bool {
	prefix, rest, _ := strings.Cut(name, "_")
	return (prefix == "SLURM" || prefix == "ROWEL") && (rest == "HET_SIZE" || rest == "PACK_SIZE" ||
		strings.Contains(rest, "_HET_GROUP_") || strings.Contains(rest, "_PACK_GROUP_"))
}
