package jobform

import (
	"fmt"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// maxIndexList keeps a list of indices within the limits of one array.
const maxIndexList = 3000

// IndexLists writes ascending indices as values of --array: one, unless they are too scattered for one array.
func IndexLists(indices []uint32) (lists []string) {
	var list strings.Builder
	ranges := core.FoldNumbers(indices)
	for i, text := range ranges {
		list.WriteString("," + text)
		if list.Len() > maxIndexList || i == len(ranges)-1 {
			lists = append(lists, list.String()[1:])
			list.Reset()
		}
	}
	return lists
}

// Elements returns new arrays that run these ascending indices of the source's array again. They have run before, so
// the arrays have no hold, dependency, begin time or deadline.
func (s Source) Elements(indices []uint32, user client.Identity, now time.Time) (arrays []core.Submission, _ error) {
	form, limit := s.Form(user, now), ""
	if array := s.Components[0].Spec.Array; array != nil && array.MaxAtOnce > 0 {
		limit = fmt.Sprint("%", array.MaxAtOnce)
	}
	line, err := batch.ParseOptions(form.Options)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "options: %w", err)
	}
	options := optionsText(line.Without("array", "hold", "dependency", "begin", "deadline"))
	for _, list := range IndexLists(indices) {
		form.Options = options + " --array=" + list + limit
		job, err := form.Build(user, now)
		if err != nil {
			return nil, err
		}
		array := job.Components[0]
		terms := *array.Spec.On() // the script may have these options too
		terms.Dependencies, terms.AnyOf, terms.Begin, terms.End = nil, false, time.Time{}, time.Time{}
		array.Spec.Terms, array.Spec.Hold = &terms, false
		if terms.Empty() {
			array.Spec.Terms = nil
		}
		arrays = append(arrays, array)
	}
	return arrays, nil
}
