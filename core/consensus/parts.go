package consensus

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/logstore"
	"github.com/rowelhq/rowel/core/consensus/internal/snapfile"
)

// parts is what a member stands on: the disk, or in tests something in its place.
type parts struct {
	log       raft.LogStore
	stable    raft.StableStore
	snapshots raft.SnapshotStore
	keeper    *snapfile.Store // nil without a disk
	identity  identityStore
	empty     func() (bool, error) // never part of a cluster
	replaced  func() error         // an error once the store's file is gone
	close     func() error
}

// identityStore keeps the identity beside the log.
type identityStore interface {
	Identity() (identity.Record, error)
	SaveIdentity(id identity.Record) error
	// Bootstrap makes the empty store the first of its cluster, with the entries that its log begins with.
	Bootstrap(id identity.Record, entries []*raft.Log) error
}

// openParts opens the data directory.
func openParts(cfg Config) (*parts, error) {
	release, err := datadir.CreateAndLock(cfg.DataDir)
	if err != nil {
		return nil, err
	}
	s, err := logstore.Open(cfg.DataDir, cfg.Name, cfg.LogStore, failstop.LibraryLogger{Logger: cfg.Logger.Named("log")})
	if err != nil {
		release()
		return nil, err
	}
	p := &parts{
		log: s, stable: s, identity: s, empty: s.IsEmpty, replaced: s.CheckFiles,
		close: func() error {
			defer release()
			return s.Close()
		},
	}
	if p.keeper, err = snapfile.Open(cfg.DataDir, failstop.LibraryLogger{Logger: cfg.Logger}); err != nil {
		return nil, errors.Join(err, p.close())
	}
	closeStore := p.close
	p.snapshots, p.close = p.keeper, func() error { return errors.Join(p.keeper.Close(), closeStore()) }
	if err := checkContinuity(cfg, p); err != nil {
		return nil, errors.Join(err, p.close())
	}
	if cfg.inject.wrap != nil {
		cfg.inject.wrap(p)
	}
	return p, nil
}

// credentials is the member's identity in memory, kept equal to the one on disk.
type credentials struct {
	store   identityStore
	current atomic.Pointer[identity.Record]
	nonce   string // of this process
}

// newCredentials reads the identity, which whoever opened the store has checked.
func newCredentials(store identityStore) *credentials {
	c := &credentials{store: store, nonce: identity.RandomID()}
	id, err := store.Identity()
	if err != nil {
		panic(fmt.Sprintf("identity changed while it was open: %v", err))
	}
	c.current.Store(&id)
	return c
}

func (c *credentials) get() identity.Record { return *c.current.Load() }

// save makes id durable and then current. Callers take turns, see Member.startMu.
func (c *credentials) save(id identity.Record) error {
	if err := c.store.SaveIdentity(id); err != nil {
		return err
	}
	c.current.Store(&id)
	return nil
}

// bootstrap is save for the first member of a cluster.
func (c *credentials) bootstrap(id identity.Record, entries []*raft.Log) error {
	if err := c.store.Bootstrap(id, entries); err != nil {
		return err
	}
	c.current.Store(&id)
	return nil
}
