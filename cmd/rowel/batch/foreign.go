package batch

import (
	"fmt"
	"slices"
	"strings"
)

// foreignOptions are Slurm's options that Rowel does not implement. Tuning hints are accepted with a warning. The others
// would change what a job does, and are refused with an alternative. All take part in resolving abbreviations.
func foreignOptions() []Option {
	const (
		noBurstSpace = "Rowel has no burst buffers; copy the files in the script"
		noContainers = "name an image with --container-image"
		synchronous  = "srun stays with its step; start it in the background with &"
		asCaller     = "srun and salloc run with their caller's user and environment; use sbatch, or sudo -i"
	)
	var options []Option
	for _, o := range []struct{ name, lacks string }{
		{"batch", "the script runs on the job's first node; remove it"},
		{"bb", noBurstSpace},
		{"bbf", noBurstSpace},
		{"cluster-constraint", "Rowel has no federations; select a cluster with --address"},
		{"container", noContainers},
		{"container-id", noContainers},
		{"extra", "it is specific to Slurm's node records; use --comment"},
		{"mcs-label", "Rowel has no MCS labels; use --exclusive=user"},
		{"reboot", "nodes are never rebooted for a job; remove it"},
	} {
		options = append(options, Option{Name: o.name, Variable: sbatchVariable(o.name), Lacks: o.lacks})
	}
	return slices.Concat(options, []Option{
		{Name: "context", Lacks: "Rowel sets no SELinux context; remove it"},
		{Name: "runtime", Lacks: noContainers},
		{Name: "mem-update", Lacks: "a running job keeps its memory; seff shows how much to request next time"},
		{Name: "resources", Lacks: "Rowel has no hierarchical resources; use --licenses or --gres"},
		{Name: "async", Where: OnRun, Lacks: synchronous},
		{Name: "parsable", Where: OnRun, Lacks: synchronous},
		{Name: "no-allocate", Short: "Z", Where: OnRun, Lacks: "tasks run only in a job; use --nodelist, or --jobid with --overlap"},
		{Name: "wait-for-children", Where: OnRun, Lacks: "let the task wait for its child processes, as the shell's wait does"},
		{Name: "uid", Where: OnRun | OnAlloc, Lacks: asCaller},
		{Name: "gid", Where: OnRun | OnAlloc, Lacks: asCaller},
		{Name: "get-user-env", Where: OnRun | OnAlloc, Lacks: asCaller},
	}, ignoredHints())
}

func sbatchVariable(option string) string {
	return "SBATCH_" + strings.ReplaceAll(strings.ToUpper(option), "-", "_")
}

// ignoredHints are the tuning options that cannot change the result of a job.
func ignoredHints() (options []Option) {
	const (
		frequency = "Rowel does not set clock frequencies or power limits"
		profiling = "Rowel records usage totals, not profiles"
		reserved  = "only agent.reserved_cpus reserves cores for the system"
	)
	for _, o := range []struct {
		name, short, why string
		where            Place
	}{
		{"acctg-freq", "", profiling, 0},
		{"core-spec", "S", reserved, 0},
		{"cpu-freq", "", frequency, 0},
		{"delay-boot", "", "nodes are never rebooted for a job", 0},
		{"gpu-freq", "", frequency, 0},
		{"msg-timeout", "", "messages are retried until they arrive", OnRun},
		{"network", "", "Rowel does not configure the interconnect", 0},
		{"power", "", frequency, 0},
		{"profile", "", profiling, 0},
		{"slurmd-debug", "", "errors of the nodes are always printed; the agent's log has more", OnRun},
		{"thread-spec", "", reserved, 0},
		{"treewidth", "T", "srun contacts all nodes directly and at once", OnRun},
	} {
		hint := Option{
			Name: o.name, Short: o.short, Value: "VALUE", Where: o.where, Usage: "ignored with a warning: " + o.why,
			set: func(r *Request, _ string) error {
				r.Warn(fmt.Sprintf("--%s is ignored: %s", o.name, o.why))
				return nil
			},
		}
		if hint.At(InScript) {
			hint.Variable = sbatchVariable(o.name)
		}
		options = append(options, hint)
	}
	return options
}

// ForeignDirectives returns a warning if the header of a script has #PBS or #BSUB lines, which Slurm would read.
func (r *Request) ForeignDirectives(script []byte) (warning string) {
	number := 0
	for line := range strings.Lines(string(script)) {
		if number++; isCommand(line) || r.ignorePBS {
			break
		}
		if words := strings.Fields(line); len(words) > 1 && (words[0] == "#PBS" || words[0] == "#BSUB") {
			return fmt.Sprintf("line %d: %s lines are ignored: write them as #SBATCH, or give --ignore-pbs", number, words[0])
		}
	}
	return ""
}

// RefuseComponent returns the error for a word that begins another component of a heterogeneous job, such as hetjob.
func RefuseComponent(separator string) error {
	return fmt.Errorf("%q is not supported here: submit a heterogeneous job with Components", separator)
}
