package step

import (
	"sync"

	"github.com/rowelhq/rowel/core/agent/internal/steplink"
)

// inbox runs work that may block on output, in order and away from the goroutines that read the transports. The
// windows of the links bound it.
type inbox struct {
	mu      sync.Mutex // guards all below
	changed sync.Cond
	queue   []inboxItem
	working bool
}

type inboxItem struct {
	do     func()
	link   *steplink.Link // that is told afterwards; nil: none
	number uint64
}

func newInbox() *inbox {
	in := &inbox{}
	in.changed.L = &in.mu
	return in
}

func (in *inbox) add(do func()) { in.addConfirmed(nil, 0, do) }

// addConfirmed queues the processing of a link's message.
func (in *inbox) addConfirmed(link *steplink.Link, number uint64, do func()) {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.queue = append(in.queue, inboxItem{do, link, number})
	if !in.working {
		in.working = true
		go in.work()
	}
}

// confirmEvery is the longest run of one link's messages that share a confirmation.
const confirmEvery = 4

func (in *inbox) work() {
	for {
		in.mu.Lock()
		batch := in.queue
		if in.queue = nil; len(batch) == 0 {
			in.working = false
			in.changed.Broadcast()
			in.mu.Unlock()
			return
		}
		in.mu.Unlock()
		for i, item := range batch {
			item.do()
			lastOfRun := i+1 == len(batch) || batch[i+1].link != item.link
			if item.link != nil && (lastOfRun || item.number%confirmEvery == 0) {
				item.link.Confirm(item.number)
			}
		}
	}
}

// wait returns when all that was added is done.
func (in *inbox) wait() {
	in.mu.Lock()
	defer in.mu.Unlock()
	for in.working {
		in.changed.Wait()
	}
}
