package agent

import "github.com/rowelhq/rowel/core/wire"

// setTimeLimit passes a new time limit to the job's shim, or keeps it until the job has one.
func (j *job) setTimeLimit(order *wire.SetTimeLimit) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.limit = order
	if j.shim != nil {
		_ = j.shim.SetTimeLimit(order)
	}
}

// timeLimitSupport lists the jobs whose shim is too old to change their time limit.
func (a *Agent) timeLimitSupport() *wire.TimeLimitSupport {
	support := &wire.TimeLimitSupport{}
	for _, j := range a.registry.jobs() {
		j.mu.Lock()
		if j.shim != nil && !j.shim.SetsTimeLimit() {
			support.Except = append(support.Except, j.attempt.Message())
		}
		j.mu.Unlock()
	}
	return support
}
