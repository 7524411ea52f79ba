package consensus

import (
	"time"

	"github.com/hashicorp/raft"

	"github.com/rowelhq/rowel/core/consensus/internal/datadir"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/consensus/internal/snapfile"
)

// StoredSnapshot is a snapshot on disk.
type StoredSnapshot struct {
	ID            string // its directory in snapshots
	Index         uint64 // of the last entry in it
	Term          uint64
	Bytes         int64
	WrittenAt     time.Time // as its directory says; zero if that says nothing
	StateAt       time.Time // of the last command in it; zero for none
	ClusterID     string
	Configuration Configuration
}

// Configuration is who belongs to the cluster as of an index of the log.
type Configuration struct {
	Index   uint64
	Servers []Server // ID, Name, Address, Voter and Standby alone
}

func toConfiguration(index uint64, c raft.Configuration) Configuration {
	list := Configuration{Index: index}
	for _, s := range c.Servers {
		list.Servers = append(list.Servers, raftstate.Describe(s))
	}
	return list
}

// snapshots looks at the beginning of every snapshot.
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
