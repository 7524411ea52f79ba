package offline

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/logstore"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/snapfile"
	"github.com/rowelhq/rowel/core/consensus/internal/transport"
)

// After a permanent loss of quorum, an operator recovers the cluster from one server. That becomes the only member of a
// new cluster with all of its state, including uncommitted entries. The IDs are new, so no old server can take part;
// the others rejoin with empty stores. The new store is written beside the old one and swapped with it atomically.

// Recovery is the plan or the result of a recovery.
type Recovery struct {
	Dir       string
	Name      string
	OldServer string // ID
	OldID     string // of the cluster
	NewServer string // ID; "" before Recover
	NewID     string // of the cluster; "" before Recover
	Backup    string // where the old directory is; "" before Recover

	Address     string             // of the Raft port, as the configuration has it
	LeftBehind  []raftstate.Server // servers of the old cluster, which must join again with empty stores
	StateIndex  uint64             // the last entry of the log that is kept
	StateTerm   uint64
	StateAt     time.Time // of the last command that is kept
	LastIndex   uint64    // of the log; the entries after StateIndex are unreadable
	Unconfirmed uint64    // kept entries that may not have been committed
	Damage      []datadir.Damage

	all fullScan
}

const peerTimeout = 3 * time.Second

// PlanRecovery plans a recovery and changes nothing. It refuses, as Conflict, a store that has no cluster, is
// quarantined or removed, or is intact and the only member, and a cluster of which another server answers. Its error
// wraps ErrCorrupt if nothing can be kept.
func (o *Offline) PlanRecovery(ctx context.Context) (Recovery, error) {
	i, err := o.Inspect(Selection{})
	if err != nil {
		return Recovery{}, err
	}
	all, err := o.readAll()
	if err != nil {
		return Recovery{}, err
	}
	r := Recovery{
		Dir: o.dir, Name: i.Name, OldServer: i.ServerID, OldID: i.ClusterID,
		StateIndex: all.replay.index, StateTerm: all.replay.term, StateAt: all.replay.at, LastIndex: all.LastIndex,
		Damage: all.Damage, all: all,
	}
	if err := r.findMembers(i); err != nil {
		return r, err
	}
	confirmed := uint64(1)
	if len(i.Snapshots) > 0 {
		confirmed = i.Snapshots[0].Index
	}
	r.Unconfirmed = r.StateIndex - min(r.StateIndex, confirmed)
	return r, r.checkPeersStopped(ctx, o.dial)
}

// findMembers finds this server and the others in the configurations of the store.
func (r *Recovery) findMembers(i Inspection) error {
	switch {
	case i.ServerID == "":
		return fmt.Errorf("%s: %w: the store's identity is unreadable, so it cannot be recovered; restore a backup", r.Dir, datadir.ErrCorrupt)
	case i.ClusterID == "":
		return core.Errorf(core.Conflict, "%s: this store belongs to no cluster: there is nothing to recover, start the controller", r.Dir)
	case i.Quarantine != "":
		return core.Errorf(core.Conflict, "%s: this store is quarantined because it diverged from the majority: recover another controller's store. %s", r.Dir, i.Quarantine)
	case i.Configuration == nil || r.StateIndex == 0:
		return fmt.Errorf("%s: %w: the state and the Raft configuration are unreadable; restore a backup", r.Dir, datadir.ErrCorrupt)
	}
	known := slices.Clone(i.Configuration.Servers)
	for _, s := range i.Snapshots { // the log's may not be committed
		known = append(known, s.Configuration.Servers...)
	}
	for _, s := range known {
		switch {
		case s.ID == i.ServerID:
			r.Address = s.Address
		case !slices.ContainsFunc(r.LeftBehind, func(other raftstate.Server) bool { return other.Name == s.Name && other.Address == s.Address }):
			r.LeftBehind = append(r.LeftBehind, s)
		}
	}
	if !slices.ContainsFunc(i.Configuration.Servers, func(s raftstate.Server) bool { return s.ID == i.ServerID }) {
		return core.Errorf(core.Conflict, "%s: %s was removed from its cluster at entry %d: recover a controller that is still a member",
			r.Dir, i.ServerID, i.Configuration.Index)
	}
	if len(i.Configuration.Servers) == 1 && len(r.Damage) == 0 {
		return core.Errorf(core.Conflict, "%s: %s is the only member of its cluster and its store is intact: no recovery is needed, start it", r.Dir, i.Name)
	}
	return nil
}

// checkPeersStopped refuses if an old server or an unidentified, perhaps hung, process listens at a peer's address.
func (r *Recovery) checkPeersStopped(ctx context.Context, dial dialer) error {
	errs := make([]error, len(r.LeftBehind))
	var wg sync.WaitGroup
	for i, s := range r.LeftBehind {
		wg.Go(func() { errs[i] = r.checkStopped(ctx, dial, s) })
	}
	wg.Wait()
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *Recovery) checkStopped(ctx context.Context, dial dialer, s raftstate.Server) error {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	conn, err := dial(ctx, s.Address)
	if err != nil {
		return nil //nolint:nilerr // the peer is stopped
	}
	defer conn.Close() //nolint:errcheck // nothing is kept
	a, err := transport.Identify(ctx, conn, transport.Hello{
		Cluster: r.OldID, SenderID: r.OldServer, SenderAddress: r.Address, TargetAddress: s.Address,
	})
	isNew := a.Cluster != r.OldID && a.ServerID != s.ID
	switch {
	case err != nil:
		return core.Errorf(core.Conflict, "an unidentified process listens at %s, the address of %s: stop it, or make sure that it is not a controller (%w)",
			s.Address, s.Name, err)
	case isNew && a.Cluster == "": // it was emptied, and waits to join
		return nil
	case isNew:
		return core.Errorf(core.Conflict, "%s at %s belongs to cluster %s: if that is the recovered cluster, let this controller join it with an empty data directory",
			a.ServerID, s.Address, a.Cluster)
	}
	return core.Errorf(core.Conflict, "%s at %s is running (last entry %d of term %d): start this controller instead, two members may form a quorum. "+
		"If they do not, stop the running one and recover the controller with the newest entries",
		identity.NameOf(a.ServerID), s.Address, a.LastIndex, a.Term)
}

// Recover carries out a plan atomically, and returns it with the new IDs.
func (o *Offline) Recover(r Recovery, at time.Time) (Recovery, error) {
	id := logstore.NewIdentity(r.Name)
	id.Cluster = identity.RandomID()
	id.RecoveredFrom = append(slices.Clone(r.all.contents.Identity.RecoveredFrom), r.OldID)
	r.NewServer, r.NewID = id.ServerID(), id.Cluster
	r.Backup = o.dir + ".before-recovery-" + at.UTC().Format("20060102T150405Z")
	fresh := o.dir + ".recovering"
	if _, err := os.Lstat(r.Backup); err == nil {
		return r, core.Errorf(core.Conflict, "%s already exists: move it away", r.Backup)
	}
	if err := os.RemoveAll(fresh); err != nil { // of a recovery that was interrupted
		return r, err
	}
	if o.meaning.Renew != nil {
		o.meaning.Renew(r.all.replay.machine)
	}
	if err := r.write(fresh, id); err != nil {
		return r, fmt.Errorf("write the recovered store: %w", err)
	}
	if err := chownLike(o.dir, fresh); err != nil {
		return r, fmt.Errorf("write the recovered store: %w", err)
	}
	if err := unix.Renameat2(unix.AT_FDCWD, fresh, unix.AT_FDCWD, o.dir, unix.RENAME_EXCHANGE); err != nil {
		return r, fmt.Errorf("swap %s and %s: %w: nothing has changed. If the directory is a mount point, "+
			"recover a copy of it on the same file system as its parent, and put that in its place", fresh, o.dir, err)
	}
	if err := os.Rename(fresh, r.Backup); err != nil {
		return r, fmt.Errorf("the recovered store is in place, the old one is %s: %w", fresh, err)
	}
	return r, datadir.Sync(filepath.Dir(o.dir))
}

// write creates a data directory with the state as a snapshot, and an empty log.
func (r *Recovery) write(dir string, id identity.Record) error {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	// Terms of the old cluster mean nothing in the new one, but they must not go back.
	if err := logstore.Create(dir, id, r.StateTerm+1); err != nil {
		return err
	}
	return r.writeSnapshot(dir, id)
}

func (r *Recovery) writeSnapshot(dir string, id identity.Record) error {
	state, err := r.all.replay.machine.Snapshot()
	if err != nil {
		return err
	}
	snapshots, err := snapfile.Open(dir, hclog.NewNullLogger())
	if err != nil {
		return err
	}
	defer snapshots.Close() //nolint:errcheck // closing the sink has made the snapshot durable
	address := raft.ServerAddress(r.Address)
	servers := raft.Configuration{Servers: []raft.Server{{ID: raft.ServerID(id.ServerID()), Address: address}}}
	_, encoder := raft.NewInmemTransport(address) // only encodes addresses
	sink, err := snapshots.Create(raft.SnapshotVersionMax, r.StateIndex, r.StateTerm, servers, r.StateIndex, encoder)
	if err != nil {
		return err
	}
	header := snapfile.SnapshotHeader{Index: r.StateIndex, Term: r.StateTerm, At: r.StateAt, ClusterID: id.Cluster, Cluster: r.all.cluster, Level: r.all.replay.level.Cluster()}
	if err := snapfile.Write(sink, header, state); err != nil {
		_ = sink.Cancel()
		return err
	}
	return sink.Close()
}

// chownLike gives dir and its contents the owner of another directory, because root may recover a service's store.
func chownLike(other, dir string) error {
	info, err := os.Stat(other)
	if err != nil || os.Geteuid() != 0 {
		return err
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return nil
	}
	return filepath.WalkDir(dir, func(path string, _ os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}
