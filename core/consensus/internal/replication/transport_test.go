package replication

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestHeartbeatsGoThroughTheMainLoop(t *testing.T) {
	inner := &handlerRecorder{}
	guarded := New(inner, Config{})
	defer guarded.Close() //nolint:errcheck
	guarded.SetHeartbeatHandler(func(raft.RPC) {})
	if inner.set {
		t.Error("the heartbeat fast path is on: replicas can diverge (hashicorp/raft#695)")
	}
	if _, err := guarded.AppendEntriesPipeline("", ""); err != raft.ErrPipelineReplicationNotSupported { //nolint:errorlint // raft compares so
		t.Errorf("pipeline: %v, want none", err)
	}
}

// handlerRecorder is a transport that notes whether a heartbeat handler reached it.
type handlerRecorder struct {
	raft.Transport
	set bool
}

func (h *handlerRecorder) SetHeartbeatHandler(func(raft.RPC)) { h.set = true }
func (h *handlerRecorder) Consumer() <-chan raft.RPC          { return nil }
