package core

import "time"

// Grace is the period for which a preempted job runs on before it is ended; see JobRules.GraceTime.
type Grace struct{ Since, Until time.Time }

// InGrace reports whether a job has been preempted and still runs.
func (j *Job) InGrace() bool {
	return j.State == JobRunning && j.Pause != nil && !j.Pause.Grace.Until.IsZero()
}

// Exiting reports whether a job will free its resources without a further decision.
func (j *Job) Exiting() bool { return j.State == JobCompleting || j.InGrace() }
