// Package slurmfmt formats values as Slurm's commands print them: times, memory, TRES lists and the objects of
// --json. It contacts no controller.
package slurmfmt

// The Slurm release whose options and JSON layout the commands follow. Tools select their options by this version.
const (
	Major, Minor, Micro = "24", "11", "0"

	Version    = Major + "." + Minor + "." + Micro
	DataParser = "v0.0.42"
)
