package step

import (
	"io"
	"sync/atomic"

	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// inputFeed gives the caller's standard input to the tasks on this node that read it.
type inputFeed struct {
	tell    func(*wire.StepBody)
	over    <-chan struct{}
	readers map[uint32]chan *piece // by rank
	ended   bool
}

// piece is a part of standard input.
type piece struct {
	data []byte       // nil: the end
	left atomic.Int32 // readers that have not taken it
}

// add feeds one more task. The caller is told of each piece once all tasks have it.
func (f *inputFeed) add(rank uint32, stdin io.WriteCloser) {
	pieces := make(chan *piece, steplink.Window+1)
	f.readers[rank] = pieces
	go func() {
		defer stdin.Close()
		for {
			select {
			case p := <-pieces:
				if p.data == nil {
					return
				}
				_, _ = stdin.Write(p.data) // a task that has closed its input must not hold up the others
				if p.left.Add(-1) == 0 {
					f.tell(&wire.StepBody{Kind: &wire.StepBody_Taken{Taken: &wire.InputTaken{}}})
				}
			case <-f.over:
				return
			}
		}
	}()
}

func (f *inputFeed) take(in *wire.TaskInput) {
	readers := f.readers
	if in.OnlyRank != nil {
		readers = map[uint32]chan *piece{}
		if reader := f.readers[in.GetOnlyRank()]; reader != nil {
			readers[in.GetOnlyRank()] = reader
		}
	}
	switch {
	case len(in.GetData()) == 0:
	case len(readers) == 0 || f.ended:
		go f.tell(&wire.StepBody{Kind: &wire.StepBody_Taken{Taken: &wire.InputTaken{}}}) // tell may block
	default:
		pass(readers, in.GetData())
	}
	if in.GetEnd() {
		f.ended = true
		pass(readers, nil)
	}
}

func pass(readers map[uint32]chan *piece, data []byte) {
	p := &piece{data: data}
	p.left.Store(int32(len(readers)))
	for _, reader := range readers {
		chans.Offer(reader, p) // dropped only if the caller does not wait for InputTaken
	}
}
