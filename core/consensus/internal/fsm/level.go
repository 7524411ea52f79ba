package fsm

import (
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
)

// Versions differ in the commands that they know, and a member that does not know all of one
// in the log dies. So each version has a feature level, and the cluster has one, from which a command's
// encoding follows. A new cluster begins at the level that all of its founders know; the leader raises it, by
// an entry without commands, when all members have announced a higher one. It never goes down,
// and a version below it does not start.

// Level is the cluster's feature level as of the last entry that was applied.
type Level struct {
	Known   uint32 // to this version
	cluster atomic.Uint32
}

func NewLevel(known uint32) *Level {
	l := &Level{Known: max(known, 1)}
	l.cluster.Store(1)
	return l
}

// Cluster returns the cluster's level.
func (l *Level) Cluster() uint32 { return l.cluster.Load() }

// Reach notes that the log, or a snapshot, is of a level, or says why this version cannot follow.
func (l *Level) Reach(at uint32, machine Machine) error {
	if err := l.follows(at); err != nil || at <= l.cluster.Load() {
		return err
	}
	l.cluster.Store(at)
	machine.Reach(at)
	return nil
}

func (l *Level) follows(at uint32) error {
	if at > l.Known {
		return fmt.Errorf("downgrade not possible: the cluster is at feature level %d and this version supports %d; start the previous version or a newer one", at, l.Known)
	}
	return nil
}

// maxLevelEntry is more bytes than an entry without commands has.
const maxLevelEntry = 64

// CheckLog looks through the log for a level that this version does not know, before any of it
// is applied.
func (l *Level) CheckLog(log raft.LogStore) error {
	first, err := log.FirstIndex()
	if err != nil || first == 0 {
		return err
	}
	last, err := log.LastIndex()
	if err != nil {
		return err
	}
	for index := first; index <= last; index++ {
		var entry raft.Log
		if err := log.GetLog(index, &entry); err != nil {
			return err
		}
		if entry.Type != raft.LogCommand || len(entry.Data) > maxLevelEntry {
			continue
		}
		var e wire.Entry
		if err := proto.Unmarshal(entry.Data, &e); err != nil || e.GetTimeUnixNano() == 0 {
			continue // it is no entry of ours: who applies it says so
		}
		if err := l.follows(e.GetFeatureLevel()); err != nil {
			return fmt.Errorf("log entry %d: %w", index, err)
		}
	}
	return nil
}
