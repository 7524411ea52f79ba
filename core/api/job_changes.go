package api

import (
	"context"
	"crypto/sha256"
	"fmt"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// priorityPeriod is how often priorities that move with time count as a change of the job list.
const priorityPeriod = time.Minute

// lastChange tells pollers whether they need to list the jobs again.
func (s jobChangeService) lastChange(ctx context.Context, _ *wire.LastChangeRequest) (*wire.LastChangeResponse, error) {
	view, now, caller := s.server.config.View(), time.Now(), callerOf(ctx)
	edition := listEdition{
		term: s.server.config.Status().GetTerm(), content: view.Content(),
		forecast: forecastDigest(view, s.server.expectedStarts(), now),
	}
	since, cursor := s.server.changes.observe(edition, view.Time(), now)
	return &wire.LastChangeResponse{
		UnchangedSince: since, Cursor: cursor,
		Edition: fmt.Sprintf("%x", sha256.Sum256(append(edition.content[:], edition.forecast[:]...))),
		Viewer:  fmt.Sprintf("%q %d %d %q", caller.User, caller.UID, caller.Role, caller.Node),
	}, nil
}

// listEdition identifies everything that a job list depends on, except its caller.
type listEdition struct {
	term              uint64
	content, forecast [sha256.Size]byte
}

// forecastDigest covers the values that change without a log entry: expected starts and moving priorities.
func forecastDigest(view *state.View, starts []core.ExpectedStart, now time.Time) [sha256.Size]byte {
	var text []byte
	for _, start := range starts {
		text = fmt.Appendln(text, start.Job, start.At.Unix(), start.Nodes)
	}
	if w := view.Rules().Spec().Priority; w.Age|w.FairShare != 0 && view.Counts().Total() > 0 {
		text = fmt.Append(text, now.Truncate(priorityPeriod).Unix())
	}
	return sha256.Sum256(text)
}

// changeClock dates the editions of the job list in whole seconds. An edition's date is later than every cursor that
// was issued for an earlier one, even if its entry was committed late or the clock went back.
type changeClock struct {
	mu      sync.Mutex
	edition listEdition // guarded by mu, like the rest
	since   int64
	issued  int64 // the highest cursor
}

// observe returns the first second that is after the last change, and the cursor for a list that is read now.
func (c *changeClock) observe(edition listEdition, lastEntry, now time.Time) (since, cursor int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if edition != c.edition {
		changed := lastEntry.Unix()
		switch {
		case edition.term != c.edition.term:
			changed++ // the previous leader may have issued this second, by a clock that is ahead
		case edition.content == c.edition.content:
			changed = now.Unix()
		}
		c.edition, c.since = edition, max(changed, c.issued)+1
	}
	cursor = min(c.since, now.Unix())
	c.issued = max(c.issued, cursor)
	return c.since, cursor
}
