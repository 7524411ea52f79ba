package consensus

import (
	"fmt"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core/consensus/internal/transport"
)

// sighting is what came of asking one address who is there.
type sighting struct {
	address string
	transport.Reply
	err error
}

// isMember reports whether the answer came from a cluster that can be joined.
func (s sighting) isMember() bool {
	return s.err == nil && s.Cluster != "" && s.Ready != ReadySplitBrain
}

// survey asks every address but this server's own, all at once, and returns the answers
// in the order of the addresses. It takes as long as the slowest, at most a handshake.
func (m *Member) survey(addresses []string) []sighting {
	found := make([]sighting, 0, len(addresses))
	for _, address := range addresses {
		if address != m.cfg.Advertise {
			found = append(found, sighting{address: address})
		}
	}
	var wg sync.WaitGroup
	for i := range found {
		wg.Go(func() {
			s := &found[i]
			s.Reply, s.err = m.stream.Call(s.address, transport.PurposeIdentity, m.greet(s.address))
		})
	}
	wg.Wait()
	return found
}

// missing lists the addresses without an answer, "" if there are none.
func missing(found []sighting) string {
	var list []string
	for _, s := range found {
		if s.err != nil {
			list = append(list, fmt.Sprintf("%s (%v)", s.address, s.err))
		}
	}
	if len(list) == 0 {
		return ""
	}
	return ": " + strings.Join(list, ", ")
}

// isSelf reports whether an answer is this process's own, under another address.
func (m *Member) isSelf(a transport.Reply) bool {
	return a.ServerID == m.ServerID() && a.Nonce == m.identity.nonce
}
