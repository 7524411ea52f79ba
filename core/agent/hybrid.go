package agent

import "github.com/rowelhq/rowel/core/agent/internal/topology"

// pickHybrid gives a job that asks for one thread per core separate cores of a hybrid CPU, idle ones if it can. It
// returns nil for other jobs and CPUs, and if too few cores have a free thread.
func (s *shares) pickHybrid(d demand, request topology.Request) (cpus topology.CPUs) {
	if !s.hybrid || !d.layout.HoldsCores() || d.shared {
		return nil
	}
	taken := s.taken()
	for _, threads := range s.cpus.PickCores(taken, request) {
		cpus = append(cpus, threads[0])
	}
	if cpus != nil {
		return cpus
	}
	return s.cpus.Filter(func(c topology.CPU) bool { return !taken[c.ID] }).FirstThreads().Pick(nil, request)
}
