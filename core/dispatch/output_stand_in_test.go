package dispatch_test

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// withOutputOfDownNode runs a test with a finished job of n1, which is down, and agents on n2 and n3.
func withOutputOfDownNode(t *testing.T, test func(t *testing.T, r *room, second, third *agent, id core.JobID)) {
	inRoom(t, func(t *testing.T, r *room) {
		r.readsForOthers = true
		r.node("n1")
		id := r.start("n1")
		r.apply(core.ReportJobs{Reports: []core.JobReport{{Job: id, Attempt: 1, State: core.JobFailed}}})
		r.apply(core.MarkNodes{Marks: []core.NodeMark{{Name: "n1", Down: true}}})
		second, third := r.connect("n2", "a2"), r.connect("n3", "a3")
		defer second.hangUp()
		defer third.hangUp()
		test(t, r, second, third, id)
	})
}

func (a *agent) lacksOutput() {
	a.output(&wire.OutputChunk{Request: a.asked().GetRequest(), Done: true, Error: "no such file"})
}

func TestAnotherNodeReadsTheOutputOfOneThatIsDown(t *testing.T) {
	withOutputOfDownNode(t, func(t *testing.T, r *room, second, third *agent, id core.JobID) {
		reading := r.read(id, 0, nil)
		second.lacksOutput()
		asked := third.asked()
		third.output(&wire.OutputChunk{Request: asked.GetRequest(), Data: []byte("traceback"), Done: true})
		if err := <-reading.done; err != nil || reading.got.String() != "traceback" || asked.GetFollow() {
			t.Errorf("read %q and %v, after asking for %v", reading.got.String(), err, asked)
		}
	})
}

func TestOutputThatNoNodeHasIsNamedInFull(t *testing.T) {
	withOutputOfDownNode(t, func(t *testing.T, r *room, second, third *agent, id core.JobID) {
		reading := r.read(id, 0, nil)
		second.lacksOutput()
		third.lacksOutput()
		if err := <-reading.done; core.CodeOf(err) != "output_node_disconnected" || !strings.Contains(err.Error(), "/home/ada/slurm-1.out") {
			t.Error(err)
		}
	})
}
