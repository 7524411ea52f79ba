package consensus

import (
	"errors"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/local"
	"github.com/rowelhq/rowel/core/consensus/internal/logstore"
	"github.com/rowelhq/rowel/core/consensus/internal/snapfile"
	"github.com/rowelhq/rowel/core/consensus/internal/snapshot"
)

// parts are a member's stores: on disk, or a test's replacements.
type parts struct {
	log       raft.LogStore
	stable    raft.StableStore
	snapshots raft.SnapshotStore
	keeper    *snapfile.Store // nil without a disk
	identity  local.IdentityStore
	empty     func() (bool, error) // reports whether the store has no Raft state
	replaced  func() error         // fails once the store's file is removed or replaced
	close     func() error
}

// openParts opens the data directory.
func openParts(cfg Config) (*parts, error) {
	release, err := datadir.CreateAndLock(cfg.DataDir)
	if err != nil {
		return nil, err
	}
	s, err := logstore.Open(cfg.DataDir, cfg.Name)
	if err != nil {
		release()
		return nil, err
	}
	p := &parts{
		log:      s,
		stable:   s,
		identity: s,
		empty:    s.IsEmpty,
		replaced: s.CheckFiles,
		close: func() error {
			defer release()
			return s.Close()
		},
	}
	if p.keeper, err = snapfile.Open(cfg.DataDir, failstop.RaftLogger{Logger: cfg.Logger}); err != nil {
		return nil, errors.Join(err, p.close())
	}
	closeStore := p.close
	p.snapshots = p.keeper
	p.close = func() error { return errors.Join(p.keeper.Close(), closeStore()) }
	if err := snapshot.CheckContinuity(cfg.DataDir, s, p.snapshots, cfg.Logger); err != nil {
		return nil, errors.Join(err, p.close())
	}
	if cfg.inject.wrap != nil {
		cfg.inject.wrap(p)
	}
	return p, nil
}
