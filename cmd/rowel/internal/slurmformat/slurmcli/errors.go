package slurmcli

import "github.com/rowelhq/rowel/core"

// SubmissionError marks the refusal of a new job, to which Slurm's commands add Slurm's text.
type SubmissionError struct {
	Err      error
	TestOnly bool
}

func (e SubmissionError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e SubmissionError) Unwrap() error { return e.Err }

// AllocationError marks the error of a step whose job does not run, to which Slurm's commands add Slurm's text.
type AllocationError struct {
	Err    error
	Job    string    // as the user gave it
	Record *core.Job // nil: the job is unknown
}

func (e AllocationError) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e AllocationError) Unwrap() error { return e.Err }
