package consensus

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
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

// disk is a store, however it keeps its log.
type disk interface {
	raft.MonotonicLogStore
	raft.LogStore
	raft.StableStore
	measuredLog
	identityStore
	empty() (bool, error)
	replaced() error
	close() error
}

// openDisk opens the store of a data directory. One that keeps its log in another way than the
// configuration says is refused: nothing converts it.
func openDisk(cfg Config) (disk, error) {
	if cfg.LogStore == LogRaftWAL {
		return openSegments(cfg.DataDir, cfg.Name, cfg.Logger.Named("log"))
	}
	return openStore(cfg.DataDir, cfg.Name)
}

// snapshotsKept is how many snapshots stay on disk: the newest, and one to look at.
const snapshotsKept = 2

// openParts opens the data directory.
func openParts(cfg Config) (*parts, error) {
	release, err := lockDir(cfg.DataDir)
	if err != nil {
		return nil, err
	}
	s, err := openDisk(cfg)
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
	if err := reapUnfinished(cfg.DataDir, cfg.Logger); err != nil {
		return nil, errors.Join(err, p.close())
	}
	snapshots, err := openSnapshots(cfg.DataDir, cfg.Logger.Named("snapshot"))
	if err != nil {
		return nil, errors.Join(err, p.close())
	}
	if err := checkSnapshots(cfg.DataDir, cfg.Logger); err != nil {
		return nil, errors.Join(err, p.close())
	}
	if p.keeper, err = keepSnapshots(snapshots, cfg.Logger); err != nil {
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

// checkSnapshots refuses a directory in which the newest snapshot's description or length
// is not what was written: raft passes over the snapshots it cannot read, and would start
// from an older state, or none, as if whole. An older one is only told.
func checkSnapshots(dir string, logger hclog.Logger) error {
	o := &Offline{dir: dir}
	names, _, err := o.snapshotNames()
	if err != nil {
		return fmt.Errorf("list snapshots: %w", err)
	}
	for i, name := range names {
		var found damages
		o.snapshot(name, &found)
		switch err := found.err(); {
		case err != nil && i == 0:
			return fmt.Errorf("open %s: %w", dir, err)
		case err != nil:
			logger.Warn("an old snapshot is damaged, nothing depends on it", "error", err)
		}
	}
	return nil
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
