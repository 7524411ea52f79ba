package consensus

import (
	"context"
	"fmt"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/wire"
)

// encode returns the command's bytes as every member of the cluster understands them.
func (m *Member) encode(ctx context.Context, command core.Command) ([]byte, error) {
	if m.level.Cluster() < m.level.Known { // a leader that was just elected may not have heard how far the cluster is
		if err := m.server.AwaitEstablished(ctx, m.server.Raft.Load()); err != nil {
			return nil, err
		}
	}
	data, err := m.cfg.Encode(command, m.level.Cluster())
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
	if common <= m.level.Cluster() {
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
