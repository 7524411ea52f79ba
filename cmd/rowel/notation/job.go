package notation

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// ParseJob reads a job as squeue prints it: "7", "7_3" for an element of an array, or "7+1" for a component.
func ParseJob(text string) (core.JobRef, error) {
	if idText, offsetText, isComponent := strings.Cut(text, "+"); isComponent {
		id, badID := strconv.ParseUint(idText, 10, 64)
		offset, badOffset := strconv.ParseUint(offsetText, 10, 31)
		if badID != nil || badOffset != nil || id == 0 {
			return core.JobRef{}, fmt.Errorf("invalid job ID %.80q: use NUMBER+OFFSET for a component, such as 7+1", text)
		}
		return core.JobRef{ID: core.JobID(id), Offset: new(uint32(offset))}, nil
	}
	idText, indexText, isElement := strings.Cut(text, "_")
	id, err := strconv.ParseUint(idText, 10, 64)
	if err != nil || id == 0 {
		return core.JobRef{}, fmt.Errorf("invalid job ID %.80q: use a number, or NUMBER_INDEX for an array element", text)
	}
	ref := core.JobRef{ID: core.JobID(id)}
	if isElement {
		n, err := strconv.ParseUint(indexText, 10, 31)
		if err != nil {
			return core.JobRef{}, fmt.Errorf("invalid array element %.80q: use NUMBER_INDEX, such as 7_3", text)
		}
		ref.Index = new(uint32(n))
	}
	return ref, nil
}

// ParseJobs reads jobs by commas, each as ParseJob does or a set of elements:
// "7,8_3,9_[1-3,5]". Empty items are none.
func ParseJobs(text string) ([]core.JobRef, error) {
	var refs []core.JobRef
	inSet := false
	items := strings.FieldsFunc(text, func(c rune) bool {
		inSet = c == '[' || inSet && c != ']'
		return c == ',' && !inSet
	})
	for _, item := range items {
		some, err := parseElements(strings.TrimSpace(item))
		if err != nil {
			return nil, err
		}
		refs = append(refs, some...)
	}
	return refs, nil
}

// parseElements reads one job, or a set of elements. It ignores the throttle that squeue prints, as in "7_[3-4%2]".
func parseElements(text string) ([]core.JobRef, error) {
	idText, set, isSet := strings.Cut(text, "_[")
	if !isSet {
		ref, err := ParseJob(text)
		return []core.JobRef{ref}, err
	}
	ref, err := ParseJob(idText)
	if err != nil {
		return nil, err
	}
	array, err := core.ParseArray(strings.TrimSuffix(set, "]"))
	if err != nil || !strings.HasSuffix(set, "]") || ref.Offset != nil {
		return nil, fmt.Errorf("invalid array range %.80q: use a form such as 7_[1-3,5]", text)
	}
	var refs []core.JobRef
	for _, r := range array.Indices.Ranges() {
		for index := uint64(r.First); index <= uint64(r.Last); index += uint64(r.Step) {
			element := uint32(index)
			refs = append(refs, core.JobRef{ID: ref.ID, Index: &element})
		}
	}
	return refs, nil
}
