package step

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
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
