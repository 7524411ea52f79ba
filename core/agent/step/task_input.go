package step

import (
	"io"
	"sync/atomic"

	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/wire"
)

// inputFeed gives the caller's standard input to the tasks on this node that read it.
type inputFeed struct {
	tell    func(*wire.StepBody)
	over    <-chan struct{}
	readers []chan *piece
}

// piece is a part of standard input.
type piece struct {
	data []byte       // nil: the end
	left atomic.Int32 // readers that have not taken it
}

// add feeds one more task. The caller is told of each piece once all tasks have it.
func (f *inputFeed) add(stdin io.WriteCloser) {
	pieces := make(chan *piece, steplink.Window+1)
	f.readers = append(f.readers, pieces)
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
	if len(in.GetData()) > 0 {
		f.pass(in.GetData())
	}
	if in.GetEnd() {
		f.pass(nil)
	}
}

func (f *inputFeed) pass(data []byte) {
	p := &piece{data: data}
	p.left.Store(int32(len(f.readers)))
	for _, reader := range f.readers {
		select {
		case reader <- p:
		default: // only a caller that does not wait for InputTaken gets here
		}
	}
}
