package agent

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/internal/lazymap"
)

// A waiting launch checks whether ending jobs have released their shares, at intervals that grow between these.
const (
	firstReleasePoll = 2 * time.Millisecond
	lastReleasePoll  = 100 * time.Millisecond
)

// awaitRelease delays a launch until the job's earlier attempts have left this node, and while ending jobs hold CPUs or
// devices that it needs. The controller frees a node without waiting for that if this node, or a job's first, was down.
func (a *Agent) awaitRelease(attempt spool.Attempt, d demand) {
	began := time.Now()
	for {
		others := a.survey(attempt)
		waited := time.Since(began)
		// A shim bounds the time of a job's end. A job of another node is only presumed to be ending.
		mayBeReleased := others.ending || (others.remote && waited < a.killWait+a.timing.releaseGrace)
		mustWait := others.earlierAttempt || (mayBeReleased && !a.shares.fits(d, others.suspended))
		if others.abandoned || !mustWait {
			return
		}
		time.Sleep(min(firstReleasePoll+waited/20, lastReleasePoll))
	}
}

// neighbours describes the jobs on this node, for a launch.
type neighbours struct {
	abandoned      bool // the launched job itself was stopped or detached
	earlierAttempt bool // one of the launched job is ending
	ending         bool // a job was stopped, or runs its epilog
	remote         bool // a job's first node is another
	suspended      map[spool.Attempt]bool
}

func (a *Agent) survey(launched spool.Attempt) (n neighbours) {
	for _, j := range a.registry.jobs() {
		j.mu.Lock()
		stopped, detached, suspended := j.stopped != nil, j.detached, j.paused.GetSuspended()
		j.mu.Unlock()
		if j.attempt == launched {
			n.abandoned = stopped || detached
			continue
		}
		share := a.shares.of(j.attempt)
		if share == nil {
			continue
		}
		ending := stopped || a.epilogs.runs(j.attempt)
		isEarlier := j.attempt.Job == launched.Job && j.attempt.Number < launched.Number
		n.earlierAttempt = n.earlierAttempt || (ending && isEarlier)
		n.ending = n.ending || ending
		n.remote = n.remote || share.GetRemote()
		if suspended && !stopped {
			lazymap.Set(&n.suspended, j.attempt, true)
		}
	}
	return n
}

// fits reports whether enough CPUs and devices are free. The controller lends out the CPUs of suspended jobs.
func (s *shares) fits(d demand, suspended map[spool.Attempt]bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	free := int(s.capacity.CPUs)
	for attempt, share := range s.held {
		if !suspended[attempt] && !(d.shared && share.GetSharesCpus()) {
			free -= max(int(share.GetGrantedCpus()), len(share.GetCpus()))
		}
	}
	_, full := s.sharedGPU(d)
	return !full && free >= int(d.CPUs) && len(s.pickDevices(d)) == deviceCount(s.devicesFor(d))
}

func deviceCount(items []core.GresItem) (count int) {
	for _, item := range items {
		count += int(item.Count)
	}
	return count
}
