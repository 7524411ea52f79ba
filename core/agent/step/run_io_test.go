package step

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestLostOutputReachesTheExitCode(t *testing.T) {
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer full.Close()
	for _, test := range []struct {
		name, line, here string
		label            bool
		code             int
	}{
		{"local task", "echo hello", "n1", false, 1},
		{"remote task", "echo hello", "", false, 1},
		{"unfinished line with a label", "printf hello", "n1", true, 1},
		{"task that fails", "echo hello; exit 7", "n1", false, 7},
	} {
		call, stderr := shell(test.line, 1)
		call.Stdout, call.Here, call.Label = full, test.here, test.label
		newAir(t, 0, call, "n1")
		if code, err := call.Run(t.Context()); code != test.code || !strings.Contains(stderr.String(), "no space left") {
			t.Errorf("%s: exit code %d (%v), told %q; want %d and the cause", test.name, code, err, stderr, test.code)
		}
	}
}

func TestOutputLostOnANodeFailsTheStep(t *testing.T) {
	said := make(chan *wire.StepBody, 10)
	c := newCrew(&wire.StartTasks{
		Argv: []string{"/bin/echo", "hello"}, Nodes: []string{"n1"}, Count: 1, Total: 1, InputRank: 1,
		Step: &wire.StepLaunch{Options: &wire.TaskOptions{Output: "/dev/full", Label: true}},
	}, func(body *wire.StepBody) { said <- body })
	if _, err := c.launch(); err != nil {
		t.Fatal(err)
	}
	var told []byte
	body := <-said
	for ; body.GetEnd() == nil; body = <-said {
		told = append(told, body.GetOutput().GetData()...)
	}
	if code := body.GetEnd().GetExitCode(); code != 1 || !bytes.Contains(told, []byte("no space left")) {
		t.Errorf("exit code %d, told %q; want 1 and the cause", code, told)
	}
}

func TestViewerThatMissedOutputFails(t *testing.T) {
	call, _ := shell("", 1)
	v := viewing{call: call, output: newOutput(call, 1)}
	if _, _, err := v.take(t.Context(), &wire.StepBody{Kind: &wire.StepBody_Output{Output: &wire.TaskOutput{Gap: true}}}); err != nil {
		t.Fatal(err)
	}
	code, over, err := v.take(t.Context(), &wire.StepBody{Kind: &wire.StepBody_Result{Result: &wire.StepResult{}}})
	if code != core.ExitFailure || !over || err == nil {
		t.Errorf("exit code %d (%v), want a failure", code, err)
	}
}
