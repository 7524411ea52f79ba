package raftstate

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestLeaderIsEstablishedOnceItsPredecessorsEntriesAreApplied(t *testing.T) {
	p := NewProgress()
	p.Stored(&raft.Log{Index: 1, Term: 1, Type: raft.LogCommand})
	p.Stored(&raft.Log{Index: 2, Term: 2, Type: raft.LogNoop})
	done := p.Wait(2)
	if p.Established(2, 2) || !p.Replaying(2, 2) || p.Applied(2) != 0 {
		t.Error("the command is not applied yet")
	}
	p.Deliver(1)
	select {
	case <-done:
	default:
		t.Error("a reader waits for the no-op, which is never delivered")
	}
	if !p.Established(2, 2) || p.Applied(2) != 2 {
		t.Error("the no-op does not count as applied")
	}
	if p.Established(2, 1) || p.Established(3, 2) {
		t.Error("established without a committed no-op of the term")
	}
	p.Removed(2, 2)
	if got := p.Applied(2); got != 1 {
		t.Errorf("applied up to %d after the no-op was truncated, want 1", got)
	}
}
