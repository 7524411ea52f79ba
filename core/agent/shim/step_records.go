package shim

import "github.com/rowelhq/rowel/core/wire"

// recordStep gets each finished step of the job once, under the step manager's lock. It must not take j.mu.
func (j *job) recordStep(record *wire.StepRecord) {
	j.logger.Debug("step ended", "job", j.attempt, "step", record.GetStep())
}
