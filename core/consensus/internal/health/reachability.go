package health

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/internal/reach"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/internal/watchdog"
)

const (
	// confirmAfter outlasts the reports from before a controller's restart.
	confirmAfter = 2 * time.Second
	// electionAfter leaves the leader time to hand over by itself: it hears of an objection with its next probe, sees it at
	// its next tick, confirms it, and transfers within another tick.
	electionAfter = quietProbeEvery + pathTick + confirmAfter + pathTick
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

// Reachability reacts to members and agents that cannot reach each other.
type Reachability struct {
	Server          *local.Server
	Paths           *Paths
	Contacts        *raftstate.Contacts
	Logger          hclog.Logger
	TransferTimeout time.Duration

	Leadership func() (Leadership, <-chan struct{})

	IsRemoved  func() bool
	TransferTo func(ctx context.Context, id string) error
	Campaign   func(context.Context)
}

// Watch probes the other members until ctx is done, and moves leadership away from an unreachable leader.
func (m *Reachability) Watch(ctx context.Context, cfg ReachabilityConfig) error {
	w := &watcher{Reachability: m, cfg: cfg}
	defer w.background.Wait()
	for retry.Tick(ctx, pathTick) {
		watchdog.Busy(ctx)
		var verdict reach.Verdict
		if r := m.Server.Raft.Load(); r != nil && m.Server.Usable() == nil && !m.IsRemoved() {
			verdict = w.check(ctx, raftstate.Latest(r))
		}
		cfg.Publish(verdict)
		watchdog.Idle(ctx)
	}
	return nil
}

// watcher is the state of one call of Watch.
type watcher struct {
	*Reachability
	cfg        ReachabilityConfig
	background sync.WaitGroup

	// How long each condition has held.
	misplaced time.Duration // the other controllers cannot reach the leader
	hidden    time.Duration // no other member reaches this one's API
	settled   time.Duration // this member leads, and all reach it

	unready string // the reason that was last logged
}

// holds advances or resets the duration of a condition.
func holds(since *time.Duration, condition bool) time.Duration {
	*since += pathTick
	if !condition {
		*since = 0
	}
	return *since
}

func (w *watcher) check(ctx context.Context, servers raftstate.Configuration) (verdict reach.Verdict) {
	w.Paths.Tick(ctx, &w.background, servers, w.cfg)
	leadership, _ := w.Leadership()
	matrix, census := w.Paths.Matrix(servers), w.cfg.Agents.Census(leadership.Leading)
	settled := holds(&w.settled, leadership.Leading && census.Missing == 0 && matrix.CanServe(w.Server.ID)) > settledAfter
	w.Paths.Update(func(own *reach.Report) {
		own.Leader, own.Settled = leadership.LeaderName, settled
		if matrix.Reports[leadership.LeaderID].Settled {
			own.Stranded = 0
		}
	})
	verdict.Warnings = w.warnings(matrix, census, leadership)
	hidden := holds(&w.hidden, matrix.APIUnreachable(w.Server.ID)) > confirmAfter
	var unready string
	if leadership.LeaderID == w.Server.ID {
		verdict.HandingOver = w.lead(ctx, matrix, census)
	} else {
		w.follow(ctx, matrix, leadership.LeaderID)
		if slices.Contains(matrix.Reports[w.Server.ID].NoAPI, leadership.LeaderID) {
			unready = "cannot forward requests to the leader, " + leadership.LeaderName
		} else if hidden {
			unready = "no other controller can reach this controller's API"
		}
	}
	if unready != w.unready && unready != "" {
		w.Logger.Warn("not ready until the network is repaired", "reason", unready, "error", strings.Join(verdict.Warnings, "; "))
	}
	w.unready, verdict.Unready = unready, unready != ""
	return verdict
}

// lead transfers leadership if another voter is better placed. It reports whether that may be about to happen.
func (w *watcher) lead(ctx context.Context, matrix reach.Matrix, census reach.Census) (handingOver bool) {
	defer watchdog.Pause(ctx)() // each transfer has a time limit
	successors := matrix.Successors(w.Server.ID, census.Stranded)
	reason := "agents cannot reach this controller"
	if holds(&w.misplaced, len(successors) > 0 && !matrix.CanServe(w.Server.ID)) > confirmAfter {
		reason = "the other controllers cannot reach this controller"
	} else {
		successors = slices.DeleteFunc(successors, func(id string) bool { return !census.Reached[id] })
	}
	for _, id := range successors {
		w.Logger.Warn("transferring leadership to a controller that is better placed", "server", id, "reason", reason)
		transfer, cancel := context.WithTimeout(ctx, w.TransferTimeout)
		err := w.TransferTo(transfer, id)
		cancel()
		if err == nil {
			w.Paths.Update(func(own *reach.Report) { own.Stranded = census.Missing })
			w.misplaced = 0
			break
		}
		w.Logger.Warn("leadership transfer failed", "server", id, "error", err)
	}
	return len(matrix.Successors(w.Server.ID, census.Missing)) > 0
}

// follow starts an election if the leader is cut off and has not handed over, as when it receives no reports. The
// better placed voters take turns.
func (w *watcher) follow(ctx context.Context, matrix reach.Matrix, leader string) {
	rank := slices.Index(matrix.Successors(leader, 0), w.Server.ID)
	waited := holds(&w.misplaced, leader != "" && matrix.CutOff(leader) && rank >= 0)
	turn := electionAfter + time.Duration(max(0, rank))*confirmAfter
	if waited > turn && w.Server.Raft.Load().State() == raft.Follower {
		w.Logger.Warn("starting an election, because the leader cannot be reached", "leader", identity.NameOf(leader))
		w.misplaced = 0
		w.Campaign(ctx)
	}
}

func (w *watcher) warnings(matrix reach.Matrix, census reach.Census, leadership Leadership) (warnings []string) {
	const remedy = ": check the firewall, the MTU, the name servers and the advertised addresses"
	for _, s := range raftstate.Latest(w.Server.Raft.Load()).Servers {
		id := string(s.ID)
		report, alive := matrix.Reports[id]
		// The leader has its own warning about a member that is down.
		if alive || id == leadership.LeaderID || w.Contacts.IsAnswering(id) {
			for _, failure := range w.Paths.failures(id) {
				warnings = append(warnings, fmt.Sprintf("controller %s cannot be reached on its %s%s", identity.NameOf(id), failure, remedy))
			}
		}
		for _, port := range []struct {
			name    string
			failing []string
		}{{"API", report.NoAPI}, {"Raft", report.NoRaft}} {
			if slices.Contains(port.failing, w.Server.ID) {
				warnings = append(warnings, fmt.Sprintf("controller %s cannot reach the %s port of %s%s", identity.NameOf(id), port.name, w.Paths.Client.Name, remedy))
			}
		}
	}
	if census.Stranded > 0 {
		warnings = append(warnings, fmt.Sprintf("agents that reach a follower cannot reach the leader (%d, including %s)%s",
			census.Stranded, census.Example, remedy))
	}
	return warnings
}
