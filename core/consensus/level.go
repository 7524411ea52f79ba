package consensus

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/wire"
)

// Versions differ in the commands that they know, and a member that does not know all of one
// in the log dies. So each version has a feature level, and the cluster has one, from which a command's
// encoding follows. A new cluster begins at the level that all of its founders know; the leader raises it, by
// an entry without commands, when all members have announced a higher one. It never goes down,
// and a version below it does not start.

// level is the cluster's feature level as of the last entry that was applied.
type level struct {
	known   uint32 // to this version
	cluster atomic.Uint32
}

func newLevel(known uint32) *level {
	l := &level{known: max(known, 1)}
	l.cluster.Store(1)
	return l
}

// reach notes that the log, or a snapshot, is of a level, or says why this version cannot follow.
func (l *level) reach(at uint32, machine Machine) error {
	if err := l.follows(at); err != nil || at <= l.cluster.Load() {
		return err
	}
	l.cluster.Store(at)
	machine.Reach(at)
	return nil
}

func (l *level) follows(at uint32) error {
	if at > l.known {
		return fmt.Errorf("downgrade not possible: the cluster is at feature level %d and this version supports %d; start the previous version or a newer one", at, l.known)
	}
	return nil
}

// encode returns the command's bytes as every member of the cluster understands them.
func (m *Member) encode(ctx context.Context, command core.Command) ([]byte, error) {
	if m.level.cluster.Load() < m.level.known { // a leader that was just elected may not have heard how far the cluster is
		if err := m.server.AwaitEstablished(ctx, m.server.Raft.Load()); err != nil {
			return nil, err
		}
	}
	data, err := m.cfg.Encode(command, m.level.cluster.Load())
	if err != nil && core.KindOf(err) != core.Conflict {
		err = core.Errorf(core.Invalid, "encode %T: %w", command, err)
	}
	return data, err
}

// firstEntries is what the log of a new cluster begins with: its servers and its level.
func (m *Member) firstEntries(servers raft.Configuration) ([]*raft.Log, error) {
	entries := []*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(servers)}}
	common := m.client.CommonLevel(servers.Servers)
	if common <= 1 {
		return entries, nil
	}
	data, err := proto.Marshal(&wire.Entry{TimeUnixNano: m.cfg.Now().UnixNano(), FeatureLevel: common})
	return append(entries, &raft.Log{Index: 2, Term: 1, Type: raft.LogCommand, Data: data}), err
}

// raiseLevel raises the cluster's level to the highest that all members know.
func (m *Member) raiseLevel(now raftstate.Configuration) error {
	common := m.client.CommonLevel(now.Servers)
	if common <= m.level.cluster.Load() {
		return nil
	}
	future, err := m.proposer.enter(&wire.Entry{FeatureLevel: common})
	if err == nil {
		err = future.Error()
	}
	if err != nil {
		return fmt.Errorf("raise the feature level to %d: %w", common, err)
	}
	m.logger.Info("feature level raised", "feature_level", common)
	return nil
}

// maxLevelEntry is more bytes than an entry without commands has.
const maxLevelEntry = 64

// refuseNewerLog looks through the log for a level that this version does not know, before any of it
// is applied.
func (m *Member) refuseNewerLog() error {
	first, err := m.parts.log.FirstIndex()
	if err != nil || first == 0 {
		return err
	}
	last, err := m.parts.log.LastIndex()
	if err != nil {
		return err
	}
	for index := first; index <= last; index++ {
		var entry raft.Log
		if err := m.parts.log.GetLog(index, &entry); err != nil {
			return err
		}
		if entry.Type != raft.LogCommand || len(entry.Data) > maxLevelEntry {
			continue
		}
		var e wire.Entry
		if err := proto.Unmarshal(entry.Data, &e); err != nil || e.GetTimeUnixNano() == 0 {
			continue // it is no entry of ours: who applies it says so
		}
		if err := m.level.follows(e.GetFeatureLevel()); err != nil {
			return fmt.Errorf("log entry %d: %w", index, err)
		}
	}
	return nil
}
