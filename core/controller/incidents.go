package controller

import (
	"encoding/json"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/internal/reach"
)

const (
	// lastStallFile, in the data directory, keeps why the controller exited last for a stall: its log may have been blocked.
	lastStallFile = "last-stall.json"
	exitWarning   = time.Hour // for which the status mentions that

	// After a handover a controller counts as unfit for a while, since some faults show only in a leader. That time
	// doubles with each repetition, so that leadership comes to rest when all controllers share such a fault.
	firstRest    = 30 * time.Second
	longestRest  = 16 * time.Minute
	repeatWithin = 2 * time.Minute // after the end of a rest
)

// incident is a fault that has cost this controller its leadership, or its last process.
type incident struct {
	At    time.Time `json:"at"`
	Loop  string    `json:"loop"`
	Where string    `json:"where"`
}

// nameServiceLoop stands in an incident for a lookup that hangs.
const nameServiceLoop = "name service"

func (i *incident) String() string {
	if i.Loop == nameServiceLoop {
		return fmt.Sprintf("at %s, because the name service did not answer (%s)", i.At.UTC().Format(time.RFC3339), i.Where)
	}
	text := fmt.Sprintf("at %s, because loop %q was stuck", i.At.UTC().Format(time.RFC3339), i.Loop)
	if i.Where != "" {
		text += " in " + i.Where
	}
	return text
}

// incidents holds the last ones. One goroutine records handovers; any may read.
type incidents struct {
	exit     *incident // of the previous process; nil: none
	handover atomic.Pointer[restingHandover]
}

type restingHandover struct {
	incident
	rest time.Duration
}

// loadExit reads what saveExit has written. A file that is missing or corrupt only costs a warning.
func (n *incidents) loadExit(path string) {
	var exit incident
	if text, err := inputfile.ReadSmallText(path); err == nil && json.Unmarshal(text, &exit) == nil && exit.Loop != "" {
		n.exit = &exit
	}
}

// saveExit can hang with the disk, so the exit does not wait for it.
func saveExit(path string, exit incident) {
	text, _ := json.Marshal(exit)       // strings and a present time
	_ = os.WriteFile(path, text, 0o644) // the log has the same
}

// beginHandover records a handover before it is tried, so that the successor never sees this controller as fit. The
// caller calls undo if it fails.
func (n *incidents) beginHandover(cause incident) (undo func()) {
	previous, rest := n.handover.Load(), firstRest
	if previous != nil && previous.Loop == cause.Loop && cause.At.Sub(previous.At) < previous.rest+repeatWithin {
		rest = min(2*previous.rest, longestRest)
	}
	n.handover.Store(&restingHandover{incident: cause, rest: rest})
	return func() { n.handover.Store(previous) }
}

// addTo completes a condition with the recent incidents. A leader is judged by its present faults alone.
func (n *incidents) addTo(own *reach.Condition, leading bool) {
	if last := n.handover.Load(); last != nil && !leading && time.Since(last.At) < last.rest {
		fault := &own.Stuck
		if last.Loop == nameServiceLoop {
			fault = &own.NoNames
		}
		if !*fault {
			own.Warnings = append(own.Warnings, "it handed over leadership "+last.String())
		}
		*fault = true
	}
	if n.exit != nil && time.Since(n.exit.At).Abs() < exitWarning {
		own.Warnings = append(own.Warnings, "it exited "+n.exit.String())
	}
}

// lastStalls is the metric rowel_loop_last_stall_timestamp_seconds.
func lastStalls(c *Controller) map[string]float64 {
	values := map[string]float64{}
	if exit := c.incidents.exit; exit != nil {
		values[exit.Loop] = float64(exit.At.Unix())
	}
	if last := c.incidents.handover.Load(); last != nil {
		values[last.Loop] = float64(last.At.Unix())
	}
	return values
}
