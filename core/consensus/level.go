package consensus

import (
	"fmt"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/consensus/internal/raftstate"
	"github.com/rowelhq/rowel/core/wire"
)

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
	if _, err := m.proposer.Commit(&wire.Entry{FeatureLevel: common}); err != nil {
		return fmt.Errorf("raise the feature level to %d: %w", common, err)
	}
	m.logger.Info("feature level raised", "feature_level", common)
	return nil
}
