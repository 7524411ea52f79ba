package agent

import "github.com/rowelhq/rowel/core/wire"

// setTimeLimit passes a new time limit to the job's shim, or keeps it until the job has one. It reports whether the limit
// differs from the last one that was passed.
func (j *job) setTimeLimit(order *wire.SetTimeLimit) (isNew bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	isNew = j.limit == nil || j.limit.GetSeconds() != order.GetSeconds()
	j.limit = order
	if j.shim != nil {
		_ = j.shim.SetTimeLimit(order)
	}
	return isNew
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
