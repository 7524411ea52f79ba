// Package rollout is the leader's record of the shared settings that each daemon runs. It lets controllers restart one at
// a time, and names the machines that differ. Nothing here is replicated: daemons repeat their reports to a new leader.
package rollout

import (
	"slices"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	// reportLife is a few times the longest interval between two reports, which is that of a login node.
	reportLife = 35 * time.Second
	// turnLife is how long the others wait for a controller that has restarted and not come back.
	turnLife = 10 * time.Minute
)

// Daemon names a controller or an agent. One machine can run both.
type Daemon struct {
	Name         string
	IsController bool
}

type report struct {
	*wire.SettingsReport
	at time.Time
}

// Table has the daemons' last reports. The zero value is ready, and safe for concurrent use.
type Table struct {
	mu      sync.Mutex
	reports map[Daemon]report // guarded by mu
	turn    string            // guarded by mu; the controller that restarts now
	turnAt  time.Time         // guarded by mu
}

// Note keeps a daemon's report. nil means that it does not follow the shared settings.
func (t *Table) Note(daemon Daemon, r *wire.SettingsReport) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r == nil {
		delete(t.reports, daemon)
		return
	}
	if t.reports == nil {
		t.reports = map[Daemon]report{}
	}
	t.reports[daemon] = report{SettingsReport: r, at: time.Now()}
	if daemon == (Daemon{Name: t.turn, IsController: true}) && !r.GetPending() {
		t.turn = ""
	}
}

// Unseen returns the settings as a daemon gets them, or nil if its report has seen them or there is nothing to follow.
func Unseen(settings core.SharedSettings, r *wire.SettingsReport) *wire.SharedSettings {
	if r == nil || settings.Version == 0 || r.GetSeen() == settings.ID {
		return nil
	}
	settings.Earlier = nil
	return wire.FromSharedSettings(settings)
}

// TakeTurn reports whether a controller may restart now, and then makes the others wait for it. id is that of the newest
// settings. One that has just started goes ahead of the others, because the cluster has not relied on it until now.
func (t *Table) TakeTurn(name, id string, justStarted bool, members []*wire.MemberStatus) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	isMember := func(m *wire.MemberStatus) bool { return m.GetName() == t.turn }
	isTaken := t.turn != name && time.Since(t.turnAt) < turnLife && slices.ContainsFunc(members, isMember)
	mustWait := len(neededForQuorum(name, members)) > 0 || t.awaitsFollowers(name, id, members)
	if isTaken || (mustWait && !justStarted) {
		return false
	}
	t.turn, t.turnAt = name, time.Now()
	return true
}

// awaitsFollowers reports whether a controller leads, and a follower may still restart. So leadership moves only once.
// It requires mu.
func (t *Table) awaitsFollowers(name, id string, members []*wire.MemberStatus) bool {
	leads, isBehind := false, false
	for _, m := range members {
		if m.GetName() == name {
			leads = m.GetLeader()
		} else if r := t.fresh(Daemon{Name: m.GetName(), IsController: true}); r != nil {
			isBehind = isBehind || r.GetPending() || r.GetSeen() != id
		}
	}
	return leads && isBehind
}

// neededForQuorum returns the voters that are missing, if a restart of a controller would lose the quorum because of them.
func neededForQuorum(name string, members []*wire.MemberStatus) (missing []string) {
	voters, others, votes := 0, 0, false
	for _, m := range members {
		if !m.GetVoter() {
			continue
		}
		voters++
		switch {
		case m.GetName() == name:
			votes = true
		case slices.Contains([]string{"unreachable", "catching-up", "unstable"}, m.GetHealth()):
			missing = append(missing, m.GetName())
		default:
			others++
		}
	}
	if !votes || others > voters/2 {
		return nil
	}
	return missing
}

// fresh returns a daemon's report, or nil if it has none or has stopped reporting. It requires mu.
func (t *Table) fresh(daemon Daemon) *wire.SettingsReport {
	if r := t.reports[daemon]; time.Since(r.at) < reportLife {
		return r.SettingsReport
	}
	return nil
}
