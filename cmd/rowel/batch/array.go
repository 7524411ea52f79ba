package batch

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// parseArray is core.ParseArray for all that sbatch accepts: also indices in any order or repeated, and the form that
// squeue prints, [0-9%2].
func parseArray(text string) (*core.ArraySpec, error) {
	spec, refusal := core.ParseArray(text)
	if refusal == nil {
		return spec, nil
	}
	list, limit, limited := strings.Cut(strings.NewReplacer("[", "", "]", "").Replace(text), "%")
	var indices []uint32
	for item := range strings.SplitSeq(list, ",") {
		part, err := core.ParseArray(item)
		if err != nil {
			return nil, err
		}
		if indices = slices.AppendSeq(indices, part.Indices.All()); len(indices) > 2*core.MaxArrayElements {
			return nil, refusal
		}
	}
	slices.Sort(indices)
	ranges := core.FoldNumbers(slices.Compact(indices))
	if text = strings.Join(ranges, ","); limited {
		text += "%" + limit
	}
	return core.ParseArray(text)
}
