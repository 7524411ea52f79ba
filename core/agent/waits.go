package agent

import (
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	// A process is stuck if it has one state in so many samples, this far apart.
	waitSamples  = 4
	waitInterval = 100 * time.Millisecond

	maxWaits         = 64
	maxWaitProcesses = 2048
)

// waitsOf returns the states in which some processes stay. Those that change have an empty state.
func waitsOf(pids []int) (list []*wire.ProcessWait) {
	if len(pids) == 0 {
		return nil
	}
	waits := make([]procfs.Wait, min(len(pids), maxWaitProcesses))
	for sample := range waitSamples {
		if sample > 0 {
			time.Sleep(waitInterval)
		}
		for i := range waits {
			switch now, alive := procfs.WaitOf(pids[i]); {
			case sample == 0 || !alive:
				waits[i] = now
			case now != waits[i]:
				waits[i].State = ""
			}
		}
	}
	var seen []procfs.Wait
	for _, wait := range waits {
		if wait.Name != "" && len(seen) < maxWaits && !slices.Contains(seen, wait) {
			seen, list = append(seen, wait), append(list, &wire.ProcessWait{Name: wait.Name, State: wait.State})
		}
	}
	return list
}
