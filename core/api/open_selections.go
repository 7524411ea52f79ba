package api

import (
	"sync"

	"github.com/rowelhq/rowel/core"
)

// openSelections are those of the requests that are being applied. One part of a request can release a job that a later
// part cancels, so none of its jobs starts until it is done. The zero value is empty.
type openSelections struct {
	tests sync.Map // the keys are of type *func(*core.Job) bool
}

// open adds a selection until the result is called.
func (o *openSelections) open(selects func(*core.Job) bool) (done func()) {
	o.tests.Store(&selects, nil)
	return func() { o.tests.Delete(&selects) }
}

// Withholds reports whether a job must not start, because an unfinished request is about it.
func (s *Server) Withholds(job *core.Job) bool {
	for test := range s.selections.tests.Range {
		if selects := *test.(*func(*core.Job) bool); selects(job) {
			return true
		}
	}
	return false
}
