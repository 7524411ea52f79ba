package step

import (
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/environ"
	"github.com/rowelhq/rowel/core/wire"
)

func TestX11ReachesTheNodesThatTheOptionNames(t *testing.T) {
	call := &Call{Options: &Options{Allocation: []core.Placement{{Node: "a"}, {Node: "b"}, {Node: "c"}}}}
	for _, c := range []struct {
		display, option string
		interactive     bool
		want            string
	}{
		{display: ":1", option: "all", want: "abc"},
		{display: ":1", option: "first", want: "a"},
		{display: ":1", option: "last", want: "c"},
		{display: ":1", option: "last", interactive: true, want: "abc"},
		{display: ":1", interactive: true},
		{option: "all"},
	} {
		t.Setenv("DISPLAY", c.display)
		part := &Options{X11: c.option, Tasks: &wire.TaskOptions{Interactive: c.interactive}}
		got := ""
		for _, node := range strings.Split("abc", "") {
			if call.forwardsX11(part, node) {
				got += node
			}
		}
		if got != c.want {
			t.Errorf("%+v forwards to %q", c, got)
		}
	}
}

func TestTasksGetADisplayOnlyIfTheStepForwardsOne(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("ROWEL_TMPDIR", dir)
	for _, forwards := range []bool{false, true} {
		var told []*wire.StepBody
		c := &crew{order: &wire.StartTasks{Step: &wire.StepLaunch{X11: forwards}}, tell: func(b *wire.StepBody) { told = append(told, b) }}
		environment, err := c.openDisplay([]string{"DISPLAY=login:10"})
		defer c.display.Close()
		got := strings.Join(environment, " ")
		replaced := strings.Contains(got, "DISPLAY=127.0.0.1:") && strings.Contains(got, "XAUTHORITY="+dir) && !strings.Contains(got, "login")
		if err != nil || replaced != forwards || (c.display != nil) != forwards || (len(told) == 1) != forwards {
			t.Errorf("forwarding %v: the tasks get %q (%v), and srun %v", forwards, got, err, told)
		}
	}
}

// lines receives what srun prints, one write at a time.
type lines chan string

func (l lines) Write(p []byte) (int, error) {
	l <- string(p)
	return len(p), nil
}

func runPrintingTo(stderr lines) *run {
	call := &Call{Stderr: stderr}
	return &run{call: call, inbox: newInbox(), outputs: []*output{{call: call, mu: new(sync.Mutex)}}}
}

func TestSrunWarnsOfAHostThatIgnoresTheDisplay(t *testing.T) {
	ended := func(problem string) *wire.StepBody {
		return &wire.StepBody{Kind: &wire.StepBody_End{End: &wire.TaskEnd{Problem: problem}}}
	}
	for first, warns := range map[*wire.StepBody]bool{x11Body(nil): false, ended("no such program"): false, ended(""): true} {
		stderr := make(lines, 2)
		r := runPrintingTo(stderr)
		r.checkX11(&member{node: "n1"}, first)
		r.print("nothing else")
		if got := <-stderr; strings.Contains(got, "X11 is not forwarded to node n1") != warns {
			t.Errorf("after %v, srun prints %q", first, got)
		}
	}
}

// The client's bytes pass from the node to srun, and the end of its connection passes back.
func TestClientOfAnUnreachableDisplayIsReportedAndClosed(t *testing.T) {
	t.Setenv("ROWEL_TMPDIR", t.TempDir())
	t.Setenv("DISPLAY", "nonsense")
	stderr := make(lines, 1)
	r := runPrintingTo(stderr)
	c := &crew{order: &wire.StartTasks{Step: &wire.StepLaunch{X11: true}}, launching: launching{launched: true}}
	m := &member{node: "n1", crew: c}
	c.tell = func(body *wire.StepBody) { r.hear(m, body) }
	r.forwardX11(m)
	defer m.display.Close()
	environment, err := c.openDisplay(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer c.display.Close()

	var number int
	if _, err := fmt.Sscanf(environ.Get(environment, "DISPLAY"), "127.0.0.1:%d", &number); err != nil {
		t.Fatal(err)
	}
	authority, err := os.ReadFile(environ.Get(environment, "XAUTHORITY"))
	if err != nil {
		t.Fatal(err)
	}
	client, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", 6000+number))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	const setup = "l\x00\x0b\x00\x00\x00\x12\x00\x10\x00\x00\x00MIT-MAGIC-COOKIE-1\x00\x00"
	_, _ = client.Write(append([]byte(setup), authority[len(authority)-16:]...))
	_ = client.SetReadDeadline(time.Now().Add(20 * time.Second))
	if _, err := io.ReadAll(client); err != nil {
		t.Fatal(err)
	}
	select {
	case got := <-stderr:
		if !strings.HasPrefix(got, `srun: error: X11: invalid DISPLAY "nonsense"`) {
			t.Errorf("srun prints %q", got)
		}
	case <-time.After(20 * time.Second):
		t.Error("srun prints nothing")
	}
}
