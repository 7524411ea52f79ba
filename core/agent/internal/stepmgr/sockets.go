package stepmgr

// socketsOf returns the socket of each of a component's CPUs on one of its nodes, or nil if all are on one.
//
// The manager sees only its own node's share. On another node it assumes full sockets and then a rest, because an agent
// uses as few as it can. That is right for a whole node. A wrong guess costs locality, and never makes steps overlap.
func (m *Manager) socketsOf(c Component, node int) []uint32 {
	cpus := c.Job.Placements[node].CPUs
	isLocal := c.Job == m.config.Job && node == 0
	if isLocal && len(m.config.LocalSockets) == int(cpus) {
		return m.config.LocalSockets
	}
	if node >= len(c.CPUsPerSocket) || c.CPUsPerSocket[node] == 0 {
		return nil
	}
	sockets := make([]uint32, cpus)
	for position := range cpus {
		sockets[position] = position / c.CPUsPerSocket[node]
	}
	return sockets
}
