package client

import (
	"connectrpc.com/connect"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/wire"
)

func toFactors(m *wire.Factors) cluster.Factors {
	return cluster.Factors{
		Base: m.GetBase(), Age: m.GetAge(), FairShare: m.GetFairShare(), JobSize: m.GetJobSize(),
		Partition: m.GetPartition(), QOS: m.GetQos(), Nice: m.GetNice(), Site: m.GetSite(), Score: m.GetScore(),
	}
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

func toJobs(messages []*wire.Job) ([]*core.Job, error) {
	return appendParsed(make([]*core.Job, 0, len(messages)), messages, wire.ToJob)
}

// appendParsed appends the values of a response's messages to a list.
func appendParsed[M, V any](list []V, messages []M, parse func(M) (V, error)) ([]V, error) {
	for _, m := range messages {
		value, err := parse(m)
		if err != nil {
			return nil, decodeError(err)
		}
		list = append(list, value)
	}
	return list, nil
}

// convertAll returns nil for an empty list.
func convertAll[From, To any](list []From, convert func(From) To) (converted []To) {
	for _, item := range list {
		converted = append(converted, convert(item))
	}
	return converted
}
