package state

import (
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// Scratch is a state for simulations, used by one goroutine. It applies commands as a Store does, but in place,
// without a digest and without a backlog. It bills no job until a specification asks for that.
type Scratch struct {
	view    *View
	hasher  db.Hasher
	codec   *db.PayloadCodec
	classes cluster.Classes // kept between entries, which are small
}

// NewScratch returns an empty state at index 0.
func NewScratch() *Scratch {
	return &Scratch{view: New().View(), hasher: db.Hasher{Off: true}, codec: db.NewPayloadCodec()}
}

// View returns the current state. The view is valid only until the next Apply; the records read from it stay valid.
// Its Digest is meaningless, and its Changed channel never closes.
func (s *Scratch) View() *View { return s.view }

// Apply applies a command as the next entry, and may keep the command's memory. The result is as for Store.Apply.
// After an error, the state must not be used.
func (s *Scratch) Apply(at time.Time, command core.Command) (core.Result, error) {
	e := newEntry(db.BeginInPlace(&s.view.state, at, &s.hasher, s.codec))
	e.Classes, e.Budget = s.classes, db.NoBudget
	result := e.apply(command)
	s.classes = e.Classes
	if e.Broken != nil {
		return nil, fmt.Errorf("apply entry %d: %w", e.Index, e.Broken)
	}
	s.view = newView(e.Commit())
	return result, nil
}
