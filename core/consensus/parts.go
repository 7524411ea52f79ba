package consensus

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// parts is what a member stands on: the disk, or in tests something in its place.
type parts struct {
	log       raft.LogStore
	stable    raft.StableStore
	snapshots raft.SnapshotStore
	keeper    *snapshotKeeper // nil without a disk
	identity  identityStore
	empty     func() (bool, error) // never part of a cluster
	replaced  func() error         // an error once the store's file is gone
	close     func() error
}

// identityStore keeps the identity beside the log.
type identityStore interface {
	identity() (identity, error)
	saveIdentity(id identity) error
	// bootstrap makes the empty store the first of its cluster, with the entries that its log begins with.
	bootstrap(id identity, entries []*raft.Log) error
}

// openParts opens the data directory.
func openParts(cfg Config) (*parts, error) {
	release, err := lockDir(cfg.DataDir)
	if err != nil {
		return nil, err
	}
	s, err := openDisk(cfg.DataDir, cfg.Name, cfg.LogStore, cfg.Logger.Named("log"))
	if err != nil {
		release()
		return nil, err
	}
	p := &parts{
		log: s, stable: s, identity: s, empty: s.empty, replaced: s.replaced,
		close: func() error {
			defer release()
			return s.close()
		},
	}
	if p.keeper, err = openSnapshotStore(cfg.DataDir, cfg.Logger); err != nil {
		return nil, errors.Join(err, p.close())
	}
	closeStore := p.close
	p.snapshots, p.close = p.keeper, func() error { return errors.Join(p.keeper.release(), closeStore()) }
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
	current atomic.Pointer[identity]
	nonce   string // of this process
}

// newCredentials reads the identity, which whoever opened the store has checked.
func newCredentials(store identityStore) *credentials {
	c := &credentials{store: store, nonce: randomID()}
	id, err := store.identity()
	if err != nil {
		panic(fmt.Sprintf("identity changed while it was open: %v", err))
	}
	c.current.Store(&id)
	return c
}

func (c *credentials) get() identity { return *c.current.Load() }

// save makes id durable and then current. Callers take turns, see Member.startMu.
func (c *credentials) save(id identity) error {
	if err := c.store.saveIdentity(id); err != nil {
		return err
	}
	c.current.Store(&id)
	return nil
}

// bootstrap is save for the first member of a cluster.
func (c *credentials) bootstrap(id identity, entries []*raft.Log) error {
	if err := c.store.bootstrap(id, entries); err != nil {
		return err
	}
	c.current.Store(&id)
	return nil
}
