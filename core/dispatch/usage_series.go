package dispatch

import (
	"context"
	"slices"
	"sync"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// maxSeriesNodes bounds the nodes that one call of UsageSeries asks.
const maxSeriesNodes = 32

// UsageSeries asks the first nodes of a running or finished job what it has used over time. It returns within a few
// seconds, with the series in the order of the nodes, and the nodes that did not answer.
func (d *Dispatch) UsageSeries(ctx context.Context, job *core.Job) (series []*wire.UsageSeries, unreachable []string, _ error) {
	t := d.current()
	if t == nil {
		return nil, nil, errNotLeading()
	}
	ctx, cancel := context.WithTimeout(ctx, stepListTimeout)
	defer cancel()
	placements := job.Placements[:min(len(job.Placements), maxSeriesNodes)]
	series, unreachable = make([]*wire.UsageSeries, len(placements)), make([]string, len(placements))
	var asking sync.WaitGroup
	for i, p := range placements {
		asking.Go(func() {
			answer, err := t.queryNode(ctx, p.Node, job, &wire.StepQuery{UsageSeries: true})
			if core.KindOf(err) == core.Unavailable {
				unreachable[i] = p.Node
			} else if answer.usage != nil {
				answer.usage.Node, series[i] = p.Node, answer.usage
			}
		})
	}
	asking.Wait()
	series = slices.DeleteFunc(series, func(s *wire.UsageSeries) bool { return s == nil })
	return series, slices.DeleteFunc(unreachable, func(node string) bool { return node == "" }), nil
}
