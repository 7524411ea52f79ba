package consensus

import (
	"errors"
	"fmt"
	"time"

	"github.com/rowelhq/rowel/core/consensus/internal/fsm"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
)

// ErrQuarantined is in the chain of Open's error for a store that was set aside because
// its state differed from that of the other servers.
var ErrQuarantined = errors.New("this store is quarantined")

// refuseQuarantined keeps a store that was set aside from taking part again.
func refuseQuarantined(cfg Config, p *parts) error {
	id, err := p.identity.Identity()
	if err == nil && id.Quarantine != nil {
		err = quarantineError(*id.Quarantine, cfg.DataDir)
	}
	return err
}

// advice is what an operator can do.
const advice = "nothing was deleted; move the data directory away and restart this controller, which rejoins with an empty store"

// quarantineError is why the store in dir does not start.
func quarantineError(q identity.Quarantine, dir string) error {
	return fmt.Errorf("%s: %w since %s: %s; %s", dir, ErrQuarantined, q.At.UTC().Format(time.RFC3339), q, advice)
}

// diagnose says what it means for the cause that the log, replayed now, gives what it does.
func diagnose(q identity.Quarantine, replayed *fsm.Checkpoints) string {
	now, found := replayed.At(q.Local.Index)
	switch {
	case !found:
		return "cause unknown: the log cannot be replayed to the point of divergence, or starts from a later snapshot"
	case now.Format != q.Local.Format:
		return "this version computes state digests differently: inspect the store with the version that wrote it"
	case now.Sum == q.Majority.Sum:
		return "replaying the log now gives the majority's state: the disk is intact and the fault was in the process; test the machine's memory"
	case now.Sum == q.Local.Sum:
		return "replaying the log gives the same divergent state: an entry or a snapshot differs from the other controllers' despite a valid checksum"
	}
	return "replaying the log gives neither the earlier state nor the majority's, " + now.ShortSum() + ": the state machine is not deterministic; please report this bug"
}

// quarantineTime is what writing the mark may take before the death is announced without it.
const quarantineTime = 500 * time.Millisecond

// heed takes what most voters hold. If this replica holds something else its store is set
// aside, and the member dies: what it would answer is wrong, and how it came to be is to
// be found in that store.
func (m *Member) heed(agreed identity.Checkpoint, holders []string) {
	mine, found := m.checkpoints.At(agreed.Index)
	if !found || !mine.Differs(agreed) {
		return
	}
	q := identity.Quarantine{Local: mine, Majority: agreed, Holders: holders, At: m.cfg.Now()}
	cause := fmt.Errorf("%s; the store in %s is quarantined and will not start again: %s", q, m.cfg.DataDir, advice)
	if err := m.setAside(q); err != nil {
		cause = fmt.Errorf("%s; the store in %s could not be quarantined, do not start it again: %w", q, m.cfg.DataDir, err)
	}
	m.server.Failure.Fail(DeathDiverged, cause, time.Now())
}

// setAside writes the mark, before the death ends the process.
func (m *Member) setAside(q identity.Quarantine) error {
	done := make(chan error, 1)
	go func() { // outlives the call only on a disk that hangs
		m.server.Identity.Lock()
		defer m.server.Identity.Unlock()
		id := m.server.Identity.Get()
		id.Quarantine = &q
		done <- m.server.Identity.Save(id)
	}()
	select {
	case err := <-done:
		return err
	case <-time.After(quarantineTime):
		return fmt.Errorf("writing the quarantine marker timed out after %s", quarantineTime)
	}
}
