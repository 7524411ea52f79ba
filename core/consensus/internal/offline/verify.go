package offline

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/failstop"
	"github.com/rowelhq/rowel/core/consensus/internal/fsm"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/logstore"
	"github.com/rowelhq/rowel/core/consensus/internal/snapfile"
	"github.com/rowelhq/rowel/core/wire"
)

// Verification is the result of Verify.
type Verification struct {
	Dir        string
	StoreBytes int64  // of raft.db
	Pages      int    // of raft.db that are in use
	FirstIndex uint64 // of the log; 0: it is empty
	LastIndex  uint64
	Snapshots  int    // that were read to their end
	StateIndex uint64 // the last entry that could be replayed; 0: none
	Quarantine string // why the store is quarantined, or ""
	Diagnosis  string // the likely cause of the quarantine, or ""
	Damage     []datadir.Damage
}

// Verify reads the whole store, restores each snapshot, and replays the log on the newest intact one. It needs as much
// memory as the state. Corruption is reported in Verification.Damage, and not as an error.
func (o *Offline) Verify() (Verification, error) {
	all, err := o.readAll()
	return all.Verification, err
}

// fullScan is the content of a data directory.
type fullScan struct {
	Verification
	contents logstore.Contents
	replay   *replay // has the state
	cluster  string  // the cluster's name, or "" without a snapshot
}

func (o *Offline) readAll() (fullScan, error) {
	v := fullScan{Verification: Verification{Dir: o.dir}}
	var found datadir.Report
	names, _, err := snapfile.List(o.dir)
	if err != nil {
		return v, err
	}
	log := &logCheck{found: &found, replay: o.meaning.replay()}
	clusters := make(map[string]string)
	for _, name := range names {
		header, replay, ok := o.verifySnapshot(name, &found)
		if !ok {
			continue
		}
		v.Snapshots++
		clusters[name] = header.ClusterID
		if log.base.index == 0 { // the newest intact one
			log.base = position{index: replay.index, term: replay.term}
			log.replay = replay
			v.cluster = header.Cluster
		}
	}
	if err := o.verifyStore(&v, log, clusters, &found); err != nil {
		return v, err
	}
	v.replay, v.StateIndex = log.replay, log.replay.index
	v.Damage = found
	return v, nil
}

// verifySnapshot restores a snapshot into a new state machine. If it is intact, the replay continues from it.
func (o *Offline) verifySnapshot(name string, found *datadir.Report) (header snapfile.SnapshotHeader, from *replay, ok bool) {
	from = o.meaning.replay()
	meta, ok := snapfile.Verify(o.dir, name, found, func(r io.Reader) (err error) {
		header, err = fsm.Restore(from.machine, r, "", from.level)
		return err
	})
	from.index, from.term, from.at = meta.Index, meta.Term, header.At
	return header, from, ok
}

func (o *Offline) verifyStore(v *fullScan, log *logCheck, clusters map[string]string, found *datadir.Report) error {
	before := len(*found)
	c, err := logstore.Scan(o.dir, found, log.visit)
	if errors.Is(err, fs.ErrNotExist) {
		found.Add(datadir.StoreFile, datadir.ErrMissing)
		return nil
	}
	if err != nil {
		return err
	}
	v.contents, v.StoreBytes = c, c.Bytes
	v.Pages, v.FirstIndex, v.LastIndex = c.Pages, c.First, c.Last
	log.finish(c)
	if id := c.Identity; id != nil && id.Quarantine != nil {
		v.Quarantine, v.Diagnosis = id.Quarantine.String(), diagnose(*id.Quarantine, &log.replay.checkpoints)
	}
	for _, name := range slices.Sorted(maps.Keys(clusters)) {
		if id := c.Identity; id != nil && id.Cluster != clusters[name] {
			found.Add(snapfile.StatePath(name),
				fmt.Errorf("%w: it belongs to cluster %s, the store to %q", datadir.ErrCorrupt, clusters[name], id.Cluster))
		}
	}
	if len(*found) == before { // bbolt's own check needs readable pages
		return logstore.Check(o.dir, found)
	}
	return nil
}

type position struct{ index, term uint64 }

// logCheck checks and replays each record during a scan of the log.
type logCheck struct {
	found  *datadir.Report
	base   position // of the snapshot that the log continues
	last   position // of the previous record, as far as it was readable
	replay *replay
}

func (l *logCheck) visit(r logstore.Record) {
	l.checkContinues(r)
	l.last.index = r.Index
	var entry raft.Log
	err := r.Decode(&entry)
	if err == nil {
		err = l.checkEntry(&entry)
	}
	if err != nil {
		l.replay.stopped = true
		l.found.AddAt(r.File, r.Offset, r.Index, err)
	}
}

// checkContinues reports what is missing before a record.
func (l *logCheck) checkContinues(r logstore.Record) {
	next := l.last.index + 1
	if l.last.index == 0 {
		next = min(r.Index, l.base.index+1)
	}
	if r.Index == next {
		return
	}
	l.replay.stopped = true
	missing := fmt.Errorf("%w: entries %d to %d are missing", datadir.ErrCorrupt, next, r.Index-1)
	if l.last.index == 0 {
		missing = fmt.Errorf("%w: entries %d to %d are missing from the log and from every intact snapshot",
			datadir.ErrCorrupt, next, r.Index-1)
	}
	l.found.Add(datadir.StoreFile, missing)
}

func (l *logCheck) checkEntry(entry *raft.Log) error {
	if entry.Term < l.last.term {
		return fmt.Errorf("%w: it has term %d, but an earlier entry has term %d", datadir.ErrCorrupt, entry.Term, l.last.term)
	}
	l.last.term = entry.Term
	if entry.Index == l.base.index && entry.Term != l.base.term {
		return fmt.Errorf("%w: it has term %d, but the snapshot that ends with it has term %d", datadir.ErrCorrupt, entry.Term, l.base.term)
	}
	switch entry.Type {
	case raft.LogNoop, raft.LogBarrier, raft.LogCommand:
	case raft.LogConfiguration:
		if _, err := decodeConfiguration(entry.Data); err != nil {
			return err
		}
	default:
		return fmt.Errorf("%w: unexpected entry of %s", datadir.ErrCorrupt, entryType(entry.Type))
	}
	return l.replay.visit(entry)
}

// finish compares the log with the stored term, vote and identity.
func (l *logCheck) finish(c logstore.Contents) {
	if !c.HasTerm() && len(*l.found) > 0 { // the term was in a corrupt page
		return
	}
	current, voted := c.Terms(l.found)
	if newest := max(l.base.term, l.last.term); newest > current {
		l.found.Add(datadir.StoreFile,
			fmt.Errorf("%w: its term is %d, but an entry or a snapshot has term %d", datadir.ErrCorrupt, current, newest))
	}
	if voted > current {
		l.found.Add(datadir.StoreFile,
			fmt.Errorf("%w: its term is %d, but it voted in term %d", datadir.ErrCorrupt, current, voted))
	}
	if id := c.Identity; id != nil && id.Cluster == "" && c.Last > 0 {
		l.found.Add(datadir.StoreFile, fmt.Errorf("%w: it has a log but belongs to no cluster", datadir.ErrCorrupt))
	}
	if id := c.Identity; id != nil && max(c.Last, l.base.index) < id.SnapshotIndex && len(*l.found) == 0 {
		l.found.Add(datadir.SnapshotsDir,
			fmt.Errorf("%w: the snapshot with log entries up to %d is missing", datadir.ErrCorrupt, id.SnapshotIndex))
	}
}

// diagnose infers the cause of a divergence from the digests of the replayed log.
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

// replay applies a log to a machine, as fsm.FSM does in a running member.
type replay struct {
	machine fsm.Machine
	index   uint64    // the last entry in the machine
	term    uint64    // of that entry
	at      time.Time // of the last command
	level   *fsm.Level
	stopped bool // an entry before could not be read or applied

	checkpoints fsm.Checkpoints
}

func (m Meaning) replay() *replay {
	r := &replay{machine: m.Machine(), level: fsm.NewLevel(m.Level)}
	r.machine.Reach(r.level.Cluster())
	return r
}

// visit applies the entry if it is the next one.
func (r *replay) visit(entry *raft.Log) error {
	if r.stopped || entry.Index <= r.index {
		return nil
	}
	if entry.Type == raft.LogCommand {
		if err := failstop.CatchPanic(func() error { return r.apply(entry) }); err != nil {
			return err
		}
	}
	r.index, r.term = entry.Index, entry.Term
	return nil
}

func (r *replay) apply(entry *raft.Log) error {
	var batch wire.Entry
	if err := proto.Unmarshal(entry.Data, &batch); err != nil {
		return fmt.Errorf("decode: %w", err)
	}
	if at := time.Unix(0, batch.GetTimeUnixNano()); at.After(r.at) {
		r.at = at
	}
	if err := r.level.Reach(batch.GetFeatureLevel(), r.machine); err != nil {
		return err
	}
	results, err := r.machine.Apply(entry.Index, r.at, batch.GetCommands())
	if err == nil && len(results) != len(batch.GetCommands()) {
		err = fmt.Errorf("%d results for %d commands", len(results), len(batch.GetCommands()))
	}
	if err != nil {
		return fmt.Errorf("the state machine cannot apply it: %w", err)
	}
	if len(results) == 0 {
		r.checkpoints.Record(fsm.NewCheckpoint(entry.Index, r.machine.Digest()))
	}
	return nil
}
