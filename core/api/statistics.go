package api

import (
	"context"

	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/core/wire/wireconnect"
)

type (
	statusRequest  = connect.Request[wire.StatusRequest]
	statusResponse = connect.Response[wire.StatusResponse]
)

// leaderStatus returns the leader's status with its statistics.
func (s clusterService) leaderStatus(ctx context.Context, request *statusRequest) (*statusResponse, error) {
	return read(ctx, s.server, false, request, wireconnect.ClusterServiceClient.Status,
		func(ctx context.Context, _ *wire.StatusRequest) (*wire.StatusResponse, error) {
			status := s.status(ctx)
			if s.server.config.Statistics != nil {
				status.Statistics = s.server.config.Statistics()
			}
			if s.server.config.AgentSettings != nil {
				status.AgentSettings = s.server.config.AgentSettings()
			}
			return status, nil
		})
}

// reset restarts the leader's statistics from zero.
func (s statisticsService) reset(context.Context, identity, *wire.ResetStatisticsRequest) (*wire.ResetStatisticsResponse, error) {
	if s.server.config.ResetStatistics != nil {
		s.server.config.ResetStatistics()
	}
	return &wire.ResetStatisticsResponse{}, nil
}

// loads returns the utilization of each node that has sent this controller a heartbeat.
func (s nodeService) loads() map[string]*wire.NodeLoad {
	loads := map[string]*wire.NodeLoad{}
	for node := range s.server.config.View().Nodes() {
		if _, vitals, ok := s.server.config.Heard(node.Name); ok {
			loads[node.Name] = &wire.NodeLoad{LoadAverage: vitals.Load, FreeMemoryMib: vitals.FreeMemoryMiB}
		}
	}
	return loads
}
