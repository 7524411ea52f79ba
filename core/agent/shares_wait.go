package agent

import (
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
)

const (
	// releasePoll is how often a launch checks whether ending jobs have released their shares.
	releasePoll = 2 * time.Millisecond
	// releaseGrace is how long a launch waits beyond the kill wait, for killed processes to exit.
	releaseGrace = 5 * time.Second
)

// awaitRelease delays a launch while ending jobs hold CPUs or devices that it needs. The controller frees all nodes of
// a job when its first node reports the end, so the job's host on this node may still be exiting.
func (a *Agent) awaitRelease(attempt spool.Attempt, d demand) {
	for late := time.Now().Add(a.killWait + releaseGrace); !a.shares.fits(d, nil) && time.Now().Before(late); {
		suspended, ending := map[spool.Attempt]bool{}, false
		for _, j := range a.registry.jobs() {
			j.mu.Lock()
			stopped, left := j.stopped != nil, j.detached
			suspended[j.attempt] = j.paused.GetSuspended() && !stopped
			j.mu.Unlock()
			if j.attempt == attempt && (stopped || left) {
				return
			}
			share := a.shares.of(j.attempt)
			ending = ending || share != nil && (stopped || share.GetRemote())
		}
		if !ending || a.shares.fits(d, suspended) {
			return
		}
		time.Sleep(releasePoll)
	}
}

// fits reports whether enough CPUs and devices are free. The controller lends out the CPUs of suspended jobs.
func (s *shares) fits(d demand, suspended map[spool.Attempt]bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	free := len(s.cpus)
	for attempt, share := range s.held {
		if !suspended[attempt] && !(d.shared && share.GetSharesCpus()) {
			free -= len(share.GetCpus())
		}
	}
	_, full := s.sharedGPU(d)
	return !full && (len(s.cpus) == 0 || free >= int(d.CPUs)) && len(s.pickDevices(d)) == deviceCount(s.devicesFor(d))
}

func deviceCount(items []core.GresItem) (count int) {
	for _, item := range items {
		count += int(item.Count)
	}
	return count
}
