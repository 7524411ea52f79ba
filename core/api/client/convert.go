package client

import (
	"time"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

func toJobs(messages []*wire.Job) ([]*core.Job, error) {
	jobs := make([]*core.Job, len(messages))
	for i, message := range messages {
		job, err := wire.ToJob(message)
		if err != nil {
			return nil, decodeError(err)
		}
		jobs[i] = job
	}
	return jobs, nil
}

func toNodes(messages []*wire.Node) ([]*core.Node, error) {
	nodes := make([]*core.Node, len(messages))
	for i, message := range messages {
		node, err := wire.ToNode(message)
		if err != nil {
			return nil, decodeError(err)
		}
		nodes[i] = node
	}
	return nodes, nil
}

func toFactors(m *wire.Factors) cluster.Factors {
	return cluster.Factors{
		Base: m.GetBase(), Age: m.GetAge(), FairShare: m.GetFairShare(), JobSize: m.GetJobSize(),
		Partition: m.GetPartition(), QOS: m.GetQos(), Nice: m.GetNice(), Site: m.GetSite(), Score: m.GetScore(),
	}
}

func states(from []core.JobState) []wire.JobState {
	to := make([]wire.JobState, len(from))
	for i, s := range from {
		to[i] = wire.JobState(s)
	}
	return to
}

func timestamp(t time.Time) *timestamppb.Timestamp {
	if t.IsZero() {
		return nil
	}
	return timestamppb.New(t)
}

func message[M any](response *connect.Response[M], err error) (*M, error) {
	if err != nil {
		return nil, err
	}
	return response.Msg, nil
}

func decodeError(err error) error {
	return core.Errorf(core.Internal, "invalid response from the controller: %w", err)
}
