package hook

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/jobenv"
)

// ControllerPrologVariables returns the variables that Slurm gives its PrologSlurmctld.
func ControllerPrologVariables(job *core.Job, cluster string) []string {
	v := jobenv.Of(job, cluster)
	v.Set("SCRIPT_CONTEXT", "prolog_slurmctld")
	return v
}

// ControllerEpilogVariables returns the variables that Slurm gives its EpilogSlurmctld. The derived exit code and signal
// are the highest of the job's steps.
func ControllerEpilogVariables(job *core.Job, cluster string, derivedCode, derivedSignal int32) []string {
	v := jobenv.Of(job, cluster)
	v.Set("SCRIPT_CONTEXT", "epilog_slurmctld")
	status := jobenv.Status(job.ExitCode, job.Signal)
	if job.CancelledBy != "" { // Slurm runs the program before the job's script has exited
		status = 0
	}
	return append(v, jobenv.Exit(status, jobenv.Status(derivedCode, derivedSignal))...)
}
