// Package readahead converts the parts of a stream on several CPUs. The results keep their order, so core/state stays
// deterministic although it starts no goroutine of its own.
package readahead

import (
	"iter"
	"runtime"
)

// maxAhead bounds the parts in progress. The consumer is the bottleneck before that.
const maxAhead = 8

// Map yields convert(part) for each part, in order. Calls of convert run concurrently, and have all returned when the
// iteration ends. parts runs in the caller's goroutine, to which a panic of convert is passed on.
func Map[Part, Result any](parts iter.Seq[Part], convert func(Part) Result) iter.Seq[Result] {
	return func(yield func(Result) bool) {
		var pending []*conversion[Result]
		defer func() {
			for _, c := range pending {
				<-c.done
			}
		}()
		next := func() bool {
			oldest := pending[0]
			pending = pending[1:]
			return yield(oldest.wait())
		}
		ahead := min(2*runtime.GOMAXPROCS(0), maxAhead)
		for part := range parts {
			pending = append(pending, start(func() Result { return convert(part) }))
			if len(pending) == ahead && !next() {
				return
			}
		}
		for len(pending) > 0 && next() {
		}
	}
}

type conversion[Result any] struct {
	done     chan struct{}
	result   Result
	panicked any
}

func start[Result any](convert func() Result) *conversion[Result] {
	c := &conversion[Result]{done: make(chan struct{})}
	go func() {
		defer close(c.done)
		defer func() { c.panicked = recover() }()
		c.result = convert()
	}()
	return c
}

func (c *conversion[Result]) wait() Result {
	if <-c.done; c.panicked != nil {
		panic(c.panicked)
	}
	return c.result
}
