package fsm

import (
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// Level is the cluster's feature level as of the last applied entry. It decides how commands are encoded, because an
// unknown command is fatal. A new cluster begins at its founders' common level, and the leader raises it once all
// members announce a higher one. It never falls, and an older version does not start.
type Level struct {
	Known   uint32 // to this version
	Served  uint32 // see consensus.Config.ServedLevel
	cluster atomic.Uint32
}

// NewLevel returns level 1, for a version that supports the levels up to known.
func NewLevel(known uint32) *Level {
	l := &Level{Known: max(known, 1)}
	l.cluster.Store(1)
	return l
}

// Cluster returns the cluster's level.
func (l *Level) Cluster() uint32 { return l.cluster.Load() }

// IsServed reports whether this version serves at the cluster's level.
func (l *Level) IsServed() bool { return l.Cluster() >= l.Served }

// CheckServed returns an Unavailable error unless IsServed.
func (l *Level) CheckServed() error {
	if l.IsServed() {
		return nil
	}
	return core.Errorf(core.Unavailable, "the cluster is at feature level %d, and this controller serves from level %d: "+
		"upgrade a quorum of the controllers (docs/upgrading.md)", l.Cluster(), l.Served)
}

// Reach raises the level to that of an entry or snapshot, or returns an error if this version does not support it.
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

// maxLevelEntry exceeds the size of an entry without commands.
const maxLevelEntry = 64

// CheckLog refuses a log with an unsupported level, before any of it is applied.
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
			continue // Apply reports an invalid entry
		}
		if err := l.follows(e.GetFeatureLevel()); err != nil {
			return fmt.Errorf("log entry %d: %w", index, err)
		}
	}
	return nil
}
