package step

import (
	"cmp"
	"os"

	"github.com/rowelhq/rowel/core/agent/internal/x11"
	"github.com/rowelhq/rowel/core/wire"
)

// CheckDisplay returns why this process has no X11 display to forward.
func CheckDisplay() error { return x11.Check() }

func x11Body(data []byte) *wire.StepBody { return &wire.StepBody{Kind: &wire.StepBody_X11{X11: data}} }

// forwardsX11 reports whether the tasks on a node get a display. salloc's shell needs one to pass it on.
func (c *Call) forwardsX11(part *Options, node string) bool {
	switch nodes := c.Options.Allocation; {
	case part.X11 == "" || os.Getenv("DISPLAY") == "":
		return false
	case part.X11 == "all" || part.Tasks.GetInteractive():
		return true
	case part.X11 == "last":
		return node == nodes[len(nodes)-1].Node
	default:
		return node == nodes[0].Node
	}
}

// forwardX11 opens srun's end of a node's display.
func (r *run) forwardX11(m *member) {
	m.display = x11.Forward(func(data []byte) { m.send(x11Body(data)) }, func(err error) { r.print("srun: error: X11: %v", err) })
}

// checkX11 warns unless a host's first message is about its display.
func (r *run) checkX11(m *member, first *wire.StepBody) {
	if _, known := first.GetKind().(*wire.StepBody_X11); !known && first.GetEnd().GetProblem() == "" {
		r.print("srun: error: X11 is not forwarded to node %s: the job runs in pods or on an older agent", m.node)
	}
}

// openDisplay returns the tasks' environment with their display, if the step forwards one.
func (c *crew) openDisplay(environment []string) ([]string, error) {
	if !c.order.GetStep().GetX11() {
		return environment, nil
	}
	c.tell(x11Body(nil))
	display, variables, err := x11.Listen(cmp.Or(os.Getenv("ROWEL_TMPDIR"), os.TempDir()), func(data []byte) { c.tell(x11Body(data)) })
	c.display = display
	return amended(environment, nil, variables), err
}
