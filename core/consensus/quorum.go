package consensus

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// spare returns an error if the cluster cannot do without a voter: of those that remain
// a majority must answer from now on. What they answered before is not proof of life: a
// voter that died a moment ago did too. A leader asks each a few times a heartbeat timeout.
func (m *Member) spare(ctx context.Context, now roster, id string) error {
	rest := slices.DeleteFunc(now.voters(), func(voter string) bool { return voter == id })
	if len(rest) == 0 {
		return core.Errorf(core.Conflict, "%s is the last voter: a cluster needs at least one", identity.NameOf(id))
	}
	var silent []string
	need, asked := len(rest)/2+1, m.contacts.now()
	for deadline := time.Now().Add(2 * m.cfg.Timing.Election); ; {
		silent = m.silent(rest, asked)
		if len(rest)-len(silent) >= need {
			return nil
		}
		if time.Now().After(deadline) || ctx.Err() != nil {
			break
		}
		retry.Sleep(ctx, establishPoll)
	}
	if _, err := m.leading(); err != nil { // it lost its voice, not they: ask who leads now
		return err
	}
	return core.Errorf(core.Conflict, "without %s there would be %d voters with a quorum of %d, and %s: the cluster would lose its quorum",
		identity.NameOf(id), len(rest), need, doesNotAnswer(silent))
}

// silent returns those of the voters that have answered nothing that was sent since then. An answer from before may be read later, by a
// process that was stopped meanwhile.
func (m *Member) silent(voters []string, since time.Time) []string {
	var silent []string
	for _, id := range voters {
		if id != m.ServerID() && m.contacts.get(id).Asked.Before(since) {
			silent = append(silent, identity.NameOf(id))
		}
	}
	return silent
}

func doesNotAnswer(names []string) string {
	if len(names) == 1 {
		return names[0] + " is unreachable"
	}
	return strings.Join(names, " and ") + " are unreachable"
}
