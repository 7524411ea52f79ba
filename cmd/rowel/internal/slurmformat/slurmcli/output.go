package slurmcli

import (
	"cmp"

	"github.com/rowelhq/rowel/core"
)

// SetDefaultOutput gives Slurm's default output file to a batch job that names none.
func SetDefaultOutput(spec *core.JobSpec) {
	name := "slurm-%j.out"
	if spec.Array != nil {
		name = "slurm-%A_%a.out"
	}
	spec.Output = cmp.Or(spec.Output, name)
}
