package steplink

import (
	"sync/atomic"
	"time"

	"github.com/rowelhq/rowel/core/wire"
)

// narrow is the most links that a caller serves without confirmations queueing up.
const narrow = 16

// Group is the links of one caller to many nodes. While confirmations keep arriving on some, those of the others are
// more likely queued than lost, and repeats would lengthen that queue. Its links then wait, for up to lastRepeat.
type Group struct{ confirmedAt atomic.Pointer[time.Time] }

// NewGroup returns the group for a number of links. For a few it is nil, whose links are independent.
func NewGroup(links int) *Group {
	if links <= narrow {
		return nil
	}
	return &Group{}
}

// New returns a link of the group.
func (g *Group) New(transport Transport, address *wire.StepMessage) *Link {
	l := New(transport, address)
	l.group = g
	return l
}

func (g *Group) confirmed(at time.Time) {
	if g != nil {
		g.confirmedAt.Store(new(at))
	}
}

func (g *Group) busy(now time.Time) bool {
	if g == nil {
		return false
	}
	at := g.confirmedAt.Load()
	return at != nil && now.Sub(*at) < firstRepeat
}
