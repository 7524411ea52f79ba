package consensus

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/internal/retry"
)

// An empty server without peers is either the first of a new cluster or a founder that has lost its store. It
// forms a cluster only without evidence of the latter: no cluster of its name calls it, and it has no PeersFile.

// expectedElsewhere listens for the calls of an existing cluster, and reports whether there is one to join.
func (m *Member) expectedElsewhere() (bool, error) {
	if m.cfg.PeersFile != "" {
		text, err := os.ReadFile(m.cfg.PeersFile)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false, fmt.Errorf("read the addresses of the other controllers: %w", err)
		}
		for _, address := range strings.Fields(string(text)) {
			m.neighbors.addSeed(address)
		}
	}
	for deadline := time.Now().Add(m.cfg.FoundingDelay); time.Now().Before(deadline) && len(m.neighbors.seeds()) == 0; {
		retry.Sleep(m.server.Ctx, m.cfg.inject.tick)
	}
	return len(m.neighbors.seeds()) > 0, nil
}

// rejoin asks the cluster that expects this empty server to take it in. found is false if no member answers.
func (m *Member) rejoin() (found bool, err error) {
	answers := m.client.Survey(m.neighbors.seeds())
	if found = slices.ContainsFunc(answers, local.Answer.IsMember); found {
		err = m.requestJoin(answers)
	} else {
		err = fmt.Errorf("its controllers are unreachable%s", missing(answers))
	}
	if err == nil {
		return true, nil
	}
	remedy := "stop those controllers"
	if _, err := os.Stat(m.cfg.PeersFile); err == nil {
		remedy += ", delete " + m.cfg.PeersFile
	}
	return found, fmt.Errorf("this controller has an empty store and waits to rejoin the existing cluster %q: %w. "+
		"To start a new cluster instead, %s and restart this one", m.cfg.Cluster, err, remedy)
}

// rememberPeers keeps the other members' addresses in PeersFile for as long as the configuration lacks them.
func (m *Member) rememberPeers() error {
	servers := m.committed.Get().Servers
	if m.cfg.PeersFile == "" || len(servers) == 0 {
		return nil
	}
	var text string
	for _, s := range servers {
		if m.cfg.single() && identity.NameOf(string(s.ID)) != m.cfg.Name {
			text += raftstate.AddressOf(s) + "\n"
		}
	}
	stored, _ := os.ReadFile(m.cfg.PeersFile) // an unreadable file is replaced
	switch text {
	case string(stored):
		return nil
	case "":
		return os.Remove(m.cfg.PeersFile)
	}
	return datadir.WriteFile(m.cfg.PeersFile, []byte(text))
}

// foundingWarnings names the members that could form a second cluster after losing their data.
func (m *Member) foundingWarnings(servers raftstate.Configuration) []string {
	if len(servers.Servers) < 2 || m.stream == nil {
		return nil
	}
	var warnings []string
	for _, s := range servers.Servers {
		id := string(s.ID)
		if (id == m.ServerID() && m.cfg.single()) || m.stream.Peers.Profile(id).BootstrapsAlone {
			warnings = append(warnings, fmt.Sprintf("risk of split brain: controller %s has no raft.peers and could form a second "+
				"cluster if it lost its data directory; list all controllers in its raft.peers and restart it", identity.NameOf(id)))
		}
	}
	return warnings
}
