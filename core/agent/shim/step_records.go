package shim

import "github.com/rowelhq/rowel/core/wire"

// recordStep writes a finished step to the spool, from where the agent reports it. It gets each step once, under
// the step manager's lock, and must not take j.mu.
func (j *job) recordStep(record *wire.StepRecord) {
	wire.RepairText(record)
	if err := j.spool.AppendStep(j.attempt, record); err != nil {
		j.logger.Error("step is missing from accounting", "job", j.attempt, "step", record.GetStep(), "error", err)
	}
}
