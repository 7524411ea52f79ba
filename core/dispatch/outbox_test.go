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
	s := newSession(newTenure(d, nil), "192.0.2.7:1", nil)
	for range maxOutbox {
		s.push(&wire.ControllerMessage{})
	}
	if s.over() {
		t.Fatal("the session ended before the outbox was full")
	}
	s.push(&wire.ControllerMessage{})
	if !s.over() || core.KindOf(s.cause) != core.Exhausted {
		t.Errorf("session over: %v, cause %v", s.over(), s.cause)
	}
}

func TestReportsBeyondTheBoundAreNotTaken(t *testing.T) {
	r := newReports(nil, nil, hclog.NewNullLogger())
	for range maxWaitingReports {
		if !r.add(filed{}) {
			t.Fatal("refused before the bound")
		}
	}
	if r.add(filed{}) {
		t.Error("took one more than the bound")
	}
}

// Each command costs time for all of a job's nodes, so one for each node would make a wide job's end quadratic.
func TestUsageAndReleasesOfNodesShareACommand(t *testing.T) {
	r := newReports(nil, nil, hclog.NewNullLogger())
	for _, node := range []string{"n1", "n2", "n3"} {
		r.add(filed{about: tasksUsage, from: &session{node: node}})
		r.add(filed{about: nodeCleared, node: node})
	}
	r.add(filed{about: jobsEnd})
	nodes := []core.NodeUsage{{Node: "n1"}, {Node: "n2"}, {Node: "n3"}}
	if got, want := commandOf(r.take()), (core.ReportUsage{Nodes: nodes, Cleared: nodes}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if rest := r.take(); len(rest) != 1 || rest[0].about != jobsEnd {
		t.Errorf("then %+v, want the job's end", rest)
	}
}
