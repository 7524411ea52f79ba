package validate

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/scheduler/internal/call"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/core/scheduler/internal/input"
	"github.com/rowelhq/rowel/core/scheduler/internal/synthetic"
	"github.com/rowelhq/rowel/core/scheduler/internal/window"
	"github.com/rowelhq/rowel/sdk/abi"
)

func TestCheckCountsTheEarlierStartsOfAPlan(t *testing.T) {
	q, w, b, v := &eligible.Queue{}, &window.Window{}, &input.Builder{}, &Validator{}
	q.Update(eligible.Scope{Source: synthetic.New(time.Unix(1000, 0)), Now: time.Unix(1000, 0)})
	w.Select(q, window.Options{Size: 10})
	b.Build(w, 1)
	const small, pair, wholeNode, array = 0, 2, 3, 5 // job rows
	for _, c := range []struct {
		kind   string
		starts [][]uint32 // a job row, then node rows
	}{
		{"", [][]uint32{{small, 0}, {pair, 1, 2}, {wholeNode, 3}, {array, 0}, {array, 0}}},
		{oversubscription, [][]uint32{{small, 1}, {wholeNode, 1}}},
		{duplicateStart, [][]uint32{{array, 1}, {array, 1}, {array, 1}, {array, 1}, {array, 1}}},
		{wrongNodes, [][]uint32{{pair, 1, 1}}},
		{wrongNodes, [][]uint32{{small, 4}}},
		{unknownJob, [][]uint32{{6, 1}}},
	} {
		plan := &abi.Plan{Cycle: 1}
		for _, start := range c.starts {
			plan.Add(abi.Proposal{Kind: abi.Start, Job: start[0]}, start[1:]...)
		}
		if err := v.Check(w, b, plan); call.KindOf(err) != c.kind || err == nil && len(v.Starts) != len(c.starts) {
			t.Errorf("starts %v: error %v and %d accepted, want the kind %q", c.starts, err, len(v.Starts), c.kind)
		}
	}
}
