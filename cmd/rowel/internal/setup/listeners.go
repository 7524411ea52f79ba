package setup

import (
	"fmt"
	"net"

	"github.com/rowelhq/rowel/core/config"
)

// listener is the key listen of a block.
type listener struct {
	block, address string
	usesTLS        bool // so it is safe on all interfaces
}

// boundListeners returns those of a file that name an address of one machine. c is the parsed file.
func (d draft) boundListeners(c *config.Config) (bound []listener) {
	for _, l := range []listener{
		{"api", c.API.Listen, true},
		{"raft", c.Raft.Listen, true},
		{"agent", c.Agent.Listen, true},
		{"metrics", c.Metrics.Listen, false},
		{"probes", c.Probes.Listen, false},
	} {
		host := hostOf(l.address)
		isLoopback := host == "localhost" || net.ParseIP(host).IsLoopback()
		suitsAnyMachine := host == "" || net.ParseIP(host).IsUnspecified() || (isLoopback && !l.usesTLS)
		if suitsAnyMachine || !c.Sets(l.block+".listen") {
			continue
		}
		if usesVariables := len(d.block(l.block).GetAttribute("listen").Expr().Variables()) > 0; !usesVariables {
			bound = append(bound, l)
		}
	}
	return bound
}

// forgetListeners removes one controller's addresses from the file that the others get. c is the parsed file.
func (d draft) forgetListeners(c *config.Config) {
	for _, l := range d.boundListeners(c) {
		d.block(l.block).RemoveAttribute("listen")
	}
}

// replaceLostListeners drafts other listeners for those whose address only the lost machine had.
func (m *Machine) replaceLostListeners() {
	for _, l := range m.draft.boundListeners(m.config) {
		if isOfThisMachine(l.address) {
			continue
		}
		replacement := net.JoinHostPort("127.0.0.1", portOf(l.address))
		if l.usesTLS {
			replacement = ":" + portOf(l.address)
		}
		m.draft.set(l.block, "listen", replacement, true)
		m.Warn(fmt.Sprintf("%s.listen is now %q, because this machine lacks the saved address %s", l.block, replacement, l.address))
	}
}
