// Package fdlimit divides a controller's file descriptors between its storage and its listeners, so that no number of
// clients can make a write to the Raft log or a snapshot fail.
package fdlimit

import "golang.org/x/sys/unix"

// Recommended is the lowest limit at which one user can have all the connections that the rate limits allow.
const Recommended = 4096

// Budget is the most descriptors that each use may take.
type Budget struct {
	Limit int // of the process

	// Reserved is for files, established connections between controllers, and child processes.
	Reserved int
	// Connections is for authenticated clients and agents, on the API's port and socket together.
	Connections int

	// Unauthenticated connections, for each listener. The API has two.
	API, Raft, Probes, Metrics int
}

// Read returns the budget for this process's soft limit, which Go has raised to the hard one.
func Read() Budget {
	limit := unix.Rlimit{Cur: Recommended}
	_ = unix.Getrlimit(unix.RLIMIT_NOFILE, &limit) // fails only where the call is filtered
	return For(int(min(limit.Cur, 1<<30)))
}

// For returns the budget for a limit. Below 96 descriptors, the parts add up to more than the limit.
func For(limit int) Budget {
	share := func(most, part int) int { return min(most, max(2, limit/part)) }
	b := Budget{
		Limit: limit, Reserved: 48 + share(2000, 16),
		API: share(1024, 16), Raft: share(256, 16), Probes: share(128, 32), Metrics: share(64, 32),
	}
	b.Connections = max(8, limit-b.Reserved-2*b.API-b.Raft-b.Probes-b.Metrics)
	return b
}

// IsLow reports whether the limit is below Recommended. Go keeps the soft limit one below the hard one.
func (b Budget) IsLow() bool { return b.Limit < Recommended-1 }

// Clients returns how many of Connections may be clients' in a cluster of so many nodes. The rest is kept for agents,
// which all connect to a new leader at once.
func (b Budget) Clients(nodes int) int {
	const perAgent = 2 // its stream, and the requests that it forwards
	return b.Connections - min(b.Connections/8+perAgent*nodes, b.Connections*3/4)
}
