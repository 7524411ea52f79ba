// Package widejob has what the leader and the agents share to describe a job of many nodes in few bytes.
package widejob

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// FanOut is how many nodes a step's caller reaches directly, and how many each of them forwards to.
const FanOut = 16

// Neighbors returns the nodes to which one has links in a step on all of a job's nodes, whether its caller is on the
// first node or outside the job. Nodes are given by their positions.
func Neighbors(node, nodes int) []int {
	near := []int{max(0, node/FanOut-1), (node - 1) / FanOut}
	for child := FanOut*node + 1; child < min(nodes, FanOut*(node+2)); child++ {
		near = append(near, child)
	}
	return near
}

// Fold returns the runs of a job's placements.
func Fold(placements []*wire.Placement) (runs []*wire.PlacementRun) {
	for len(placements) > 0 {
		byNumber, byText := firstRun(placements, core.CompareHosts), firstRun(placements, strings.Compare)
		run, names := &wire.PlacementRun{TextOrder: len(byText) > len(byNumber)}, byNumber
		if run.GetTextOrder() {
			names = byText
		}
		run.Each = onNode(placements[0], core.FoldHosts(names))
		if unfolded, _ := nodesOf(run); !slices.Equal(unfolded, names) { // as with numbers of several widths
			run.Each.Node = strings.Join(names, ",")
		}
		runs, placements = append(runs, run), placements[len(names):]
	}
	return runs
}

// firstRun returns the first nodes that ascend and have equal shares.
func firstRun(placements []*wire.Placement, compare func(a, b string) int) (names []string) {
	for i, p := range placements {
		if i > 0 && (compare(names[i-1], p.GetNode()) >= 0 || !proto.Equal(onNode(p, names[0]), placements[0])) {
			break
		}
		names = append(names, p.GetNode())
	}
	return names
}

func onNode(p *wire.Placement, node string) *wire.Placement {
	p = proto.CloneOf(p)
	p.Node = node
	return p
}

func nodesOf(run *wire.PlacementRun) ([]string, error) {
	names, err := core.ExpandHosts(run.GetEach().GetNode())
	if run.GetTextOrder() {
		slices.Sort(names)
	}
	return names, err
}

// Unfold returns a job with the placements of its record and of its runs.
func Unfold(news *wire.StepJob) (*core.Job, error) {
	record := proto.CloneOf(news.GetRecord())
	for _, run := range news.GetRuns() {
		names, err := nodesOf(run)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			record.Placements = append(record.Placements, onNode(run.GetEach(), name))
		}
	}
	return wire.ToJob(record)
}
