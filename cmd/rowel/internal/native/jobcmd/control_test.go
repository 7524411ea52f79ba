package jobcmd

import (
	"slices"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestElementsOfAnArrayStayInOneRequest(t *testing.T) {
	var refs []core.JobRef
	for index := range uint32(core.MaxArrayElements) {
		refs = append(refs, core.JobRef{ID: 1, Index: &index})
	}
	for id := range core.JobID(controlBatch + 1) {
		refs = append(refs, core.JobRef{ID: 2 + id})
	}
	var sizes []int
	for _, batch := range slices.Concat(batchesOf(refs), batchesOf(nil)) {
		sizes = append(sizes, len(batch))
	}
	if want := []int{core.MaxArrayElements, controlBatch, 1, 0}; !slices.Equal(sizes, want) {
		t.Errorf("got requests of %v references, want %v", sizes, want)
	}
}
