package agent

import (
	"maps"
	"slices"
	"sync"

	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/wire"
)

// epilogUpdates holds what the leader needs to keep jobs COMPLETING while their epilogs run. None of it is acknowledged.
type epilogUpdates struct {
	mu      sync.Mutex                       // guards all below
	running map[spool.Attempt]*wire.ShimNews // the results of the jobs whose epilog runs
	exits   []*wire.ShimNews                 // unsent
	cleared []*wire.RunningJob               // unsent
}

func (n *epilogUpdates) begin(attempt spool.Attempt, result *wire.ShimNews) {
	n.mu.Lock()
	defer n.mu.Unlock()
	lazymap.Set(&n.running, attempt, result)
	n.exits = append(n.exits, result)
}

func (n *epilogUpdates) end(attempt spool.Attempt) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.running, attempt)
}

func (n *epilogUpdates) runs(attempt spool.Attempt) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.running[attempt] != nil
}

// resend is for a new stream.
func (n *epilogUpdates) resend() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.exits = slices.Collect(maps.Values(n.running))
}

// take returns the unsent news, or nil.
func (n *epilogUpdates) take() *wire.JobReports {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.exits)+len(n.cleared) == 0 {
		return nil
	}
	news := &wire.JobReports{Cleared: n.cleared}
	for _, exit := range n.exits {
		news.Exits = append(news.Exits, exit.GetExited())
		if status := exit.GetStatus(); status != nil { // older shims send none
			news.Statuses = append(news.Statuses, status)
		}
	}
	n.exits, n.cleared = nil, nil
	return news
}

// confirmEnd tells the leader once nothing of an attempt is left on this node. j is nil if it does not run here.
func (a *Agent) confirmEnd(j *job, attempt *wire.RunningJob) {
	if j != nil {
		<-j.done
	}
	a.epilogs.mu.Lock()
	a.epilogs.cleared = append(a.epilogs.cleared, attempt)
	a.epilogs.mu.Unlock()
	raise(a.outbox.wake)
}
