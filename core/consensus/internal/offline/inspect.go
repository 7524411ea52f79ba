package offline

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/identity"
	"github.com/rowelhq/rowel/core/consensus/internal/logstore"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/snapfile"
	"github.com/rowelhq/rowel/core/wire"
)

// Inspection describes a data directory. An unreadable field has its zero value, and an item in Damage.
type Inspection struct {
	Dir        string // that holds raft.db
	StoreBytes int64  // of raft.db

	ServerID       string
	Name           string
	ClusterID      string // "" for none
	Quarantine     string // why the store is quarantined, or ""
	PendingCluster string // a cluster that it was prepared for and has not joined
	InvitedAt      uint64 // index of the configuration it was invited with; 0: it founded the cluster

	Term     uint64
	VoteTerm uint64 // the last in which it voted; 0: never
	Vote     string // the Raft address of the candidate

	FirstIndex    uint64 // of the log; 0: it is empty
	LastIndex     uint64
	Configuration *Configuration   // the newest, of the log or a snapshot; may not be committed; nil: none
	Snapshots     []StoredSnapshot // newest first
	Unfinished    []string         // snapshots half written or half removed when a process ended
	Entries       []Entry          // the selected ones

	Damage []datadir.Damage
}

// Entry is one entry of the log.
type Entry struct {
	Index    uint64
	Term     uint64
	Type     string             // "command", "checkpoint", "noop", "barrier" or "configuration"
	At       time.Time          // when its leader stamped its commands, or appended it; zero: unknown
	File     string             // in Inspection.Dir: raft.db, or raft.wal for the newest ones
	Bytes    int                // in the file
	Offset   int64              // in the file
	Commands []string           // their names by Meaning.Command, in order
	Servers  []raftstate.Server // of a configuration
}

// Selection says which entries of the log to show.
type Selection struct {
	Count uint64 // at most
	From  uint64 // the first; 0: the last Count
}

// Inspect reads the server's metadata and the selected entries. Unlike Verify, it does not search for corruption.
func (o *Offline) Inspect(show Selection) (Inspection, error) {
	i := Inspection{Dir: o.dir}
	var found datadir.Report
	finished, unfinished, err := snapfile.List(o.dir)
	if err != nil {
		return i, err
	}
	i.Unfinished = unfinished
	i.Snapshots = o.snapshots(finished, &found)
	if len(i.Snapshots) > 0 {
		i.Configuration = &i.Snapshots[0].Configuration
	}
	if err := o.inspectStore(&i, show, &found); err != nil {
		return i, err
	}
	i.Damage = found
	return i, nil
}

// inspectStore reads raft.db. It adds corruption to found, and returns other errors.
func (o *Offline) inspectStore(i *Inspection, show Selection, found *datadir.Report) error {
	shown := selector{selection: show}
	var newest logstore.Record // configuration
	c, err := logstore.Scan(o.dir, found, func(r logstore.Record) {
		shown.visit(r)
		if r.IsConfiguration() {
			newest = r
		}
	})
	if errors.Is(err, fs.ErrNotExist) {
		found.Add(datadir.StoreFile, datadir.ErrMissing)
		return nil
	}
	if err != nil {
		return err
	}
	i.StoreBytes = c.Bytes
	i.FirstIndex, i.LastIndex = c.First, c.Last
	i.Term, i.VoteTerm = c.Terms(found)
	i.Vote = c.Vote()
	i.setIdentity(c.Identity)
	i.setConfiguration(newest, found)
	for _, r := range shown.records() {
		e, err := o.meaning.read(r)
		if err == nil {
			i.Entries = append(i.Entries, e)
		} else if r.Index != newest.Index { // setConfiguration has reported that one
			found.AddAt(r.File, r.Offset, r.Index, err)
		}
	}
	return nil
}

func (i *Inspection) setIdentity(id *identity.Record) {
	if id == nil {
		return
	}
	i.ServerID, i.Name, i.ClusterID, i.InvitedAt = id.ServerID(), id.Name, id.Cluster, id.InvitedAt
	if id.Quarantine != nil {
		i.Quarantine = id.Quarantine.String()
	}
	if id.Pending != nil {
		i.PendingCluster = id.Pending.Cluster
	}
}

// setConfiguration uses the log's last configuration, if any: it is at least as new as a snapshot's.
func (i *Inspection) setConfiguration(newest logstore.Record, found *datadir.Report) {
	if newest.Index == 0 {
		return
	}
	var entry raft.Log
	err := newest.Decode(&entry)
	if err == nil {
		var servers raft.Configuration
		if servers, err = decodeConfiguration(entry.Data); err == nil {
			c := toConfiguration(newest.Index, servers)
			i.Configuration = &c
		}
	}
	found.AddAt(newest.File, newest.Offset, newest.Index, err)
}

// decodeConfiguration is raft.DecodeConfiguration without its panic.
func decodeConfiguration(data []byte) (c raft.Configuration, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: %v", datadir.ErrCorrupt, p)
		}
	}()
	return raft.DecodeConfiguration(data), nil
}

// selector keeps the selected records during a scan of the log.
type selector struct {
	selection Selection
	kept      []logstore.Record // a ring if the last ones are wanted
	next      int               // in the ring
}

func (w *selector) visit(r logstore.Record) {
	full := uint64(len(w.kept)) >= w.selection.Count
	switch {
	case w.selection.Count == 0, r.Index < w.selection.From:
	case !full:
		w.kept = append(w.kept, r)
	case w.selection.From == 0:
		w.kept[w.next] = r
		w.next = (w.next + 1) % len(w.kept)
	}
}

func (w *selector) records() []logstore.Record {
	return append(slices.Clone(w.kept[w.next:]), w.kept[:w.next]...)
}

func (m Meaning) read(r logstore.Record) (Entry, error) {
	var entry raft.Log
	if err := r.Decode(&entry); err != nil {
		return Entry{}, err
	}
	e := Entry{Index: entry.Index, Term: entry.Term, At: entry.AppendedAt, Type: entryType(entry.Type)}
	e.File, e.Bytes, e.Offset = r.File, len(r.Bytes), r.Offset
	switch entry.Type {
	case raft.LogConfiguration:
		c, err := decodeConfiguration(entry.Data)
		e.Servers = toConfiguration(entry.Index, c).Servers
		return e, err
	case raft.LogCommand:
		var batch wire.Entry
		if err := proto.Unmarshal(entry.Data, &batch); err != nil {
			return e, fmt.Errorf("%w: %w", datadir.ErrCorrupt, err)
		}
		e.At = time.Unix(0, batch.GetTimeUnixNano())
		if len(batch.GetCommands()) == 0 {
			e.Type = "checkpoint"
		}
		for _, data := range batch.GetCommands() {
			name, err := m.Command(data)
			if err != nil { // from a newer version; the entry is intact
				name = "unknown (" + err.Error() + ")"
			}
			e.Commands = append(e.Commands, name)
		}
	}
	return e, nil
}

func entryType(t raft.LogType) string {
	switch t {
	case raft.LogCommand:
		return "command"
	case raft.LogNoop:
		return "noop"
	case raft.LogBarrier:
		return "barrier"
	case raft.LogConfiguration:
		return "configuration"
	default:
		return fmt.Sprintf("type %d", t)
	}
}

// StoredSnapshot is a snapshot on disk.
type StoredSnapshot struct {
	ID            string // its directory in snapshots
	Index         uint64 // of the last entry in it
	Term          uint64
	Bytes         int64
	WrittenAt     time.Time // from the directory's name; zero if unknown
	StateAt       time.Time // of the last command in it; zero for none
	ClusterID     string
	Configuration Configuration
}

// Configuration is the Raft configuration at a log index.
type Configuration struct {
	Index   uint64
	Servers []raftstate.Server // with only ID, Name, Address, Voter and Standby
}

func toConfiguration(index uint64, c raft.Configuration) Configuration {
	list := Configuration{Index: index}
	for _, s := range c.Servers {
		list.Servers = append(list.Servers, raftstate.Describe(s))
	}
	return list
}

// snapshots reads the header of every snapshot.
func (o *Offline) snapshots(names []string, found *datadir.Report) []StoredSnapshot {
	var list []StoredSnapshot
	for _, name := range names {
		if s, ok := snapfile.Stat(o.dir, name, found); ok {
			list = append(list, StoredSnapshot{
				ID: name, Index: s.Index, Term: s.Term, Bytes: s.Size, WrittenAt: s.WrittenAt,
				StateAt: s.Header.At, ClusterID: s.Header.ClusterID,
				Configuration: toConfiguration(s.ConfigurationIndex, s.Configuration),
			})
		}
	}
	return list
}
