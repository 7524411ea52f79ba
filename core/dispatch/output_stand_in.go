package dispatch

import (
	"context"
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// maxStandIns is how many other nodes are asked for the output of a job whose first node is not connected.
const maxStandIns = 3

// readElsewhere reads an output file through another node, which has it if the file system is shared. It reports false
// if none had it. Those that have run the job are asked first, and then those of its partition.
func (t *leaderTerm) readElsewhere(ctx context.Context, job *core.Job, ask *wire.ReadOutput, each func(*wire.OutputChunk) error) (bool, error) {
	ask.Follow = false // the job writes no more, as far as anyone can tell
	for _, s := range t.standIns(job) {
		began := false
		err := s.read(ctx, ask, func(chunk *wire.OutputChunk) error {
			began = began || chunk.GetError() == ""
			return each(chunk)
		})
		if err == nil || began || ctx.Err() != nil {
			return true, err
		}
	}
	return false, nil
}

func (t *leaderTerm) standIns(job *core.Job) (found []*session) {
	view := t.view()
	add := func(name string) (more bool) {
		s := t.session(name)
		canRead := s != nil && s.welcomed.Load() && s.readsForOthers
		if canRead && !view.Node(name).Down && !slices.Contains(found, s) {
			found = append(found, s)
		}
		return len(found) < maxStandIns
	}
	for _, p := range job.Placements[1:] {
		if view.Node(p.Node) != nil && !add(p.Node) {
			return found
		}
	}
	partition, _ := view.Rules().Partition(job.Spec.Partition) // nil if it is gone
	for _, anywhere := range []bool{false, true} {
		for node := range view.Nodes() {
			if (anywhere || (partition != nil && view.Rules().Has(partition, node))) && !add(node.Name) {
				return found
			}
		}
	}
	return found
}
