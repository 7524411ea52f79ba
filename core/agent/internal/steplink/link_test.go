package steplink

import (
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core/wire"
)

// queue is a transport that the test empties. A link's timer posts to it too.
type queue struct {
	mu       sync.Mutex
	messages []*wire.StepMessage
}

func (q *queue) Post(m *wire.StepMessage) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.messages = append(q.messages, m)
}

func (q *queue) take() (all []*wire.StepMessage) {
	q.mu.Lock()
	defer q.mu.Unlock()
	all, q.messages = q.messages, nil
	return all
}

func numbered(n uint32) *wire.StepBody {
	return &wire.StepBody{Kind: &wire.StepBody_Output{Output: &wire.TaskOutput{Rank: n, Data: []byte("x")}}}
}

func TestMessagesArriveOnceAndInOrder(t *testing.T) {
	const count = 3 * Window
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		var there, back queue
		from, to := New(&there, &wire.StepMessage{}), New(&back, &wire.StepMessage{ToCaller: true})
		for n := range uint32(count) {
			from.Send(numbered(n))
		}
		mangled := func(q *queue) (out []*wire.StepMessage) {
			for _, m := range q.take() {
				for range []int{0, 1, 1, 1, 1, 2}[random.IntN(6)] {
					out = append(out, m)
				}
			}
			return out
		}
		var next uint32
		for now, rounds := time.Now(), 0; !from.Flushed(); now, rounds = now.Add(lastRepeat), rounds+1 {
			for _, m := range mangled(&there) {
				if body := to.Take(m); body != nil {
					if body.GetOutput().GetRank() != next {
						t.Fatalf("seed %d: got message %d, want %d", seed, body.GetOutput().GetRank(), next)
					}
					next++
				}
			}
			for _, m := range mangled(&back) {
				from.Take(m)
			}
			if !from.Flushed() {
				from.Tend(now)
			}
			if rounds > 1000 {
				t.Fatalf("seed %d: stuck at message %d", seed, next)
			}
		}
		if next != count {
			t.Errorf("seed %d: %d of %d messages arrived", seed, next, count)
		}
	}
}

func TestSlowReceiverIsNotSentTheDataAgain(t *testing.T) { synctest.Test(t, slowReceiver) }

func slowReceiver(t *testing.T) {
	var there, back queue
	from, to := New(&there, &wire.StepMessage{ToCaller: true}), New(&back, &wire.StepMessage{})
	from.Send(numbered(0))
	bodies := 0
	for round := range 10 {
		for _, m := range there.take() {
			if to.Receive(m); m.GetBody() != nil {
				bodies++
			}
		}
		for _, m := range back.take() {
			from.Take(m)
		}
		from.Tend(time.Now().Add(time.Duration(round+1) * time.Minute))
	}
	if from.Flushed() || bodies > 3 {
		t.Errorf("before the confirmation: flushed %v, body sent %d times", from.Flushed(), bodies)
	}
	to.Confirm(1)
	if from.Take(back.take()[0]); !from.Flushed() {
		t.Error("not flushed after the confirmation")
	}
}
