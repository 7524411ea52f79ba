package dispatch

import (
	"reflect"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestOutboxThatIsFullEndsTheSession(t *testing.T) {
	d := New(Config{}, nil, nil, nil, hclog.NewNullLogger())
	s := newSession(newLeaderTerm(d, nil), "192.0.2.7:1", nil)
	for range maxOutbox {
		s.push(&wire.ControllerMessage{})
	}
	if s.isClosed() {
		t.Fatal("the session ended before the outbox was full")
	}
	s.push(&wire.ControllerMessage{})
	if !s.isClosed() || core.KindOf(s.cause) != core.Exhausted {
		t.Errorf("session over: %v, cause %v", s.isClosed(), s.cause)
	}
}

func TestReportsBeyondTheBoundAreNotTaken(t *testing.T) {
	r := newReportBatcher(nil, nil, hclog.NewNullLogger())
	for range maxWaitingReports {
		if !r.add(queuedReport{}) {
			t.Fatal("refused before the bound")
		}
	}
	if r.add(queuedReport{}) {
		t.Error("took one more than the bound")
	}
}

// Each command costs time for all of a job's nodes, so one for each node would make a wide job's end quadratic.
func TestUsageAndReleasesOfNodesShareACommand(t *testing.T) {
	r := newReportBatcher(nil, nil, hclog.NewNullLogger())
	for _, node := range []string{"n1", "n2", "n3"} {
		r.add(queuedReport{kind: taskUsage, from: &session{node: node}})
		r.add(queuedReport{kind: nodeCleared, node: node})
	}
	r.add(queuedReport{kind: jobEnd})
	nodes := []core.NodeUsage{{Node: "n1"}, {Node: "n2"}, {Node: "n3"}}
	if got, want := commandOf(r.take()), (core.ReportUsage{Nodes: nodes, Cleared: nodes}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if rest := r.take(); len(rest) != 1 || rest[0].kind != jobEnd {
		t.Errorf("then %+v, want the job's end", rest)
	}
}
