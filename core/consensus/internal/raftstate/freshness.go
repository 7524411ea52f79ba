package raftstate

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// After a silence, the first requests may have waited in a socket while this process was stopped.
const (
	longSilence = time.Second
	drainTime   = 200 * time.Millisecond
)

// Freshness tracks how recent the state machine's content is. Readiness cannot tell: it has a grace period, and says
// nothing about the time before the leader was lost.
type Freshness struct {
	mu     sync.Mutex // guards all fields
	synced time.Time  // the last result of Advance

	term        uint64    // of the newest leader that has replicated to this member
	firstOfTerm uint64    // the lowest index known to be of that term; 0: none
	received    time.Time // of its last request
	resumed     time.Time // the end of the last long silence

	oldest, newest commitSample // not applied yet; the oldest lets a follower advance that always lags a little
}

// commitSample says that no entry above index was committed before a time.
type commitSample struct {
	at    time.Time
	index uint64
}

// Record takes a sample from a leader's request. An idle leader sends such requests too, about every 100 ms.
func (f *Freshness) Record(request *raft.AppendEntriesRequest, now time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if IsHeartbeat(request) || request.Term < f.term {
		return
	}
	sentAfter := f.received // a leader sends its next request only after the answer to the last
	f.received = now
	if request.Term > f.term {
		f.term, f.firstOfTerm = request.Term, 0
	}
	queued := now.Sub(f.resumed) < drainTime // so it may have been sent before the last one arrived
	if now.Sub(sentAfter) > longSilence {
		f.resumed = now
	}
	if f.firstOfTerm == 0 && request.PrevLogTerm == request.Term {
		f.firstOfTerm = request.PrevLogEntry
	}
	// A new leader's commit index is too low until it has committed an entry of its own (Raft dissertation, 6.4).
	if f.firstOfTerm == 0 || request.LeaderCommitIndex < f.firstOfTerm || queued {
		return
	}
	f.newest = commitSample{sentAfter, request.LeaderCommitIndex}
	if f.oldest.index == 0 {
		f.oldest = f.newest
	}
}

// Advance returns a time such that the state machine holds every write that was acknowledged before it. led is when a
// quorum last confirmed this member as its leader.
func (f *Freshness) Advance(applied uint64, led time.Time) time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	times := []time.Time{f.synced, led}
	for _, sample := range []*commitSample{&f.oldest, &f.newest} {
		if sample.index <= applied {
			times = append(times, sample.at)
			*sample = commitSample{}
		}
	}
	f.synced = slices.MaxFunc(times, time.Time.Compare)
	return f.synced
}
