package consensus

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/internal/reach"
)

const (
	// confirmAfter outlasts the reports from before a controller's restart.
	confirmAfter = 2 * time.Second
	// settledAfter outlasts the time in which a stranded agent first comes back to a follower.
	settledAfter = 15 * time.Second
)

// ReachabilityConfig connects WatchReachability to the API server. All fields are required.
type ReachabilityConfig struct {
	// ProbeAPI sends a number of bytes to the named controller's API, and waits until they have come back.
	ProbeAPI func(ctx context.Context, name, address string, bytes int) error
	Agents   *reach.Agents
	// Publish receives this member's verdict twice a second. It must not block.
	Publish func(reach.Verdict)
}

// WatchReachability probes the other members until ctx is done, and moves leadership away from a leader that they or the
// agents cannot reach. Raft does not notice that, because it uses only the leader's outgoing connections.
func (m *Member) WatchReachability(ctx context.Context, cfg ReachabilityConfig) error {
	w := &reachability{member: m, cfg: cfg}
	defer w.background.Wait()
	ticker := time.NewTicker(pathTick)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
		var verdict reach.Verdict
		if r := m.server.Raft.Load(); r != nil && m.server.Usable() == nil && !m.isRemoved() {
			verdict = w.check(ctx, raftstate.Latest(r))
		}
		cfg.Publish(verdict)
	}
}

// reachability acts on the evidence of paths. Its fields belong to the goroutine of WatchReachability.
type reachability struct {
	member     *Member
	cfg        ReachabilityConfig
	background sync.WaitGroup

	// How long each condition has held.
	misplaced time.Duration // the leader should be replaced for the controllers' sake
	hidden    time.Duration // no other member reaches this one's API
	settled   time.Duration // this member leads, and all reach it

	unready string // the reason that was last logged
}

// holds advances or resets the duration of a condition.
func holds(since *time.Duration, condition bool) time.Duration {
	if *since += pathTick; !condition {
		*since = 0
	}
	return *since
}

func (w *reachability) check(ctx context.Context, servers raftstate.Configuration) (verdict reach.Verdict) {
	m := w.member
	m.paths.tick(ctx, &w.background, servers, w.cfg)
	leadership, _ := m.Leadership()
	matrix, census := m.paths.matrix(servers), w.cfg.Agents.Census(leadership.Leading)
	settled := holds(&w.settled, leadership.Leading && census.Missing == 0 && matrix.CanServe(m.ServerID())) > settledAfter
	storage := m.storage()
	m.paths.update(func(own *reach.Report) {
		own.Leader, own.Settled = leadership.LeaderName, settled
		own.LowSpace, own.NoHistory = storage.LowSpace, storage.NoHistory
		if matrix.Reports[leadership.LeaderID].Settled {
			own.Stranded = 0
		}
	})
	verdict.Warnings = w.warnings(matrix, census, leadership)
	hidden := holds(&w.hidden, matrix.APIUnreachable(m.ServerID())) > confirmAfter
	var unready string
	if leadership.LeaderID == m.ServerID() {
		verdict.HandingOver = w.lead(ctx, matrix, census)
	} else {
		w.follow(ctx, matrix, leadership.LeaderID)
		if slices.Contains(matrix.Reports[m.ServerID()].NoAPI, leadership.LeaderID) {
			unready = "cannot forward requests to the leader, " + leadership.LeaderName
		} else if hidden {
			unready = "no other controller can reach this controller's API"
		}
	}
	if unready != w.unready && unready != "" {
		m.logger.Warn("not ready until the network is repaired", "reason", unready, "error", strings.Join(verdict.Warnings, "; "))
	}
	w.unready, verdict.Unready = unready, unready != ""
	return verdict
}

// lead transfers leadership if another voter is better placed. It reports whether that may be about to happen.
func (w *reachability) lead(ctx context.Context, matrix reach.Matrix, census reach.Census) (handingOver bool) {
	m := w.member
	successors := matrix.Successors(m.ServerID(), census.Stranded)
	reason := "agents cannot reach this controller"
	if holds(&w.misplaced, len(successors) > 0 && !matrix.CanServe(m.ServerID())) > confirmAfter {
		reason = "the other controllers cannot reach this controller"
	} else {
		successors = slices.DeleteFunc(successors, func(id string) bool { return !census.Reached[id] })
	}
	for _, id := range successors {
		m.logger.Warn("transferring leadership to a controller that is better placed", "server", id, "reason", reason)
		transfer, cancel := context.WithTimeout(ctx, 2*m.cfg.Timing.Election+m.cfg.Timing.Transport)
		err := m.elections.TransferTo(transfer, id)
		cancel()
		if err == nil {
			m.paths.update(func(own *reach.Report) { own.Stranded = census.Missing })
			w.misplaced = 0
			break
		}
		m.logger.Warn("leadership transfer failed", "server", id, "error", err)
	}
	return len(matrix.Successors(m.ServerID(), census.Missing)) > 0
}

// follow starts an election if the leader is cut off and has not handed over, as when it receives no reports. The
// better placed voters take turns.
func (w *reachability) follow(ctx context.Context, matrix reach.Matrix, leader string) {
	m := w.member
	rank := slices.Index(matrix.Successors(leader, 0), m.ServerID())
	waited := holds(&w.misplaced, leader != "" && matrix.CutOff(leader) && rank >= 0)
	if r := m.server.Raft.Load(); waited > time.Duration(2+max(0, rank))*confirmAfter && r.State() == raft.Follower {
		m.logger.Warn("starting an election, because the leader cannot be reached", "leader", identity.NameOf(leader))
		w.misplaced = 0
		m.elections.Campaign(ctx)
	}
}

func (w *reachability) warnings(matrix reach.Matrix, census reach.Census, leadership Leadership) (warnings []string) {
	const remedy = ": check the firewall, the MTU and the advertised addresses"
	m := w.member
	for _, s := range raftstate.Latest(m.server.Raft.Load()).Servers {
		id := string(s.ID)
		report, alive := matrix.Reports[id]
		// The leader has its own warning about a member that is down.
		if alive || id == leadership.LeaderID || m.contacts.IsAnswering(id) {
			for _, failure := range m.paths.failures(id) {
				warnings = append(warnings, fmt.Sprintf("controller %s cannot be reached on its %s%s", identity.NameOf(id), failure, remedy))
			}
		}
		for _, port := range []struct {
			name    string
			failing []string
		}{{"API", report.NoAPI}, {"Raft", report.NoRaft}} {
			if slices.Contains(port.failing, m.ServerID()) {
				warnings = append(warnings, fmt.Sprintf("controller %s cannot reach the %s port of %s%s", identity.NameOf(id), port.name, m.cfg.Name, remedy))
			}
		}
	}
	if census.Stranded > 0 {
		warnings = append(warnings, fmt.Sprintf("agents that reach a follower cannot reach the leader (%d, including %s)%s",
			census.Stranded, census.Example, remedy))
	}
	return warnings
}
