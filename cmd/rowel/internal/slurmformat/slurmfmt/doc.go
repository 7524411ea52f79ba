// Package slurmfmt formats values as Slurm's commands print them: times, memory, TRES lists and the objects of
// --json. It contacts no controller.
package slurmfmt

// Version is the Slurm release whose options and JSON layout the commands follow. Tools select their options by it.
const Version = "24.11.0"
