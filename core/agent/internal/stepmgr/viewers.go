package stepmgr

import (
	"fmt"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/layout"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/wire"
)

// maxViewers bounds the memory that sattach can take in the shim.
const maxViewers = 16

// viewer is one sattach. The manager passes messages between it and the srun of its step.
type viewer struct {
	link *steplink.Link
	of   *step // nil: the step has ended

	gap     bool // output was dropped since the last that was passed on
	reading bool // a piece of its input is on the way to the tasks; it must wait for that before the next
}

func (m *Manager) takeFromViewer(message *wire.StepMessage, reply steplink.Transport) {
	name := message.GetCaller()
	v := m.viewers[name]
	switch {
	case v == nil:
		m.attach(message, reply)
	case message.GetUndelivered() != "":
		if message.GetFinal() {
			m.detach(name)
		}
	default:
		body := v.link.Take(message)
		if body.GetResult() != nil {
			m.detach(name)
		} else if in := body.GetInput(); in != nil && v.of != nil && !v.reading {
			v.reading = true
			input := &wire.TaskInput{Data: in.GetData(), OnlyRank: in.OnlyRank, Viewer: name}
			v.of.link.Send(&wire.StepBody{Kind: &wire.StepBody_Input{Input: input}})
		}
	}
}

// attach admits a viewer. A refusal needs no state: the viewer repeats its request if that is lost.
func (m *Manager) attach(message *wire.StepMessage, reply steplink.Transport) {
	id, refusal := message.GetBody().GetAttach().GetStep(), steplink.Reply(message)
	i := slices.IndexFunc(m.running, func(s *step) bool { return s.id == id })
	switch {
	case i < 0:
		refusal.Undelivered = fmt.Sprintf("Invalid job id specified: step %s.%d is not running", m.config.Job.DisplayID(), id)
	case len(m.viewers) >= maxViewers:
		refusal.Undelivered = fmt.Sprintf("too many viewers: the steps of a job can have %d", maxViewers)
	}
	if refusal.GetUndelivered() != "" {
		reply.Post(refusal)
		return
	}
	v := &viewer{link: steplink.New(reply, steplink.Reply(message)), of: m.running[i]}
	lazymap.Set(&m.viewers, message.GetCaller(), v)
	v.link.Take(message)
	v.link.Send(&wire.StepBody{Kind: &wire.StepBody_Grant{Grant: &wire.StepGrant{Nodes: layout.Nodes(v.of.parts, false)}}})
	v.of.order(&wire.StepOrder{Attach: message.GetCaller()})
}

func (m *Manager) detach(name string) {
	if s := m.viewers[name].of; s != nil {
		s.order(&wire.StepOrder{Detach: name})
	}
	delete(m.viewers, name)
}

// passToViewer forwards what the srun of a step has for a viewer. Output is dropped if the viewer is too slow.
func (m *Manager) passToViewer(from *step, name string, body *wire.StepBody) {
	v := m.viewers[name]
	if v == nil || v.of != from {
		return
	}
	if output := body.GetOutput(); output != nil {
		v.gap = !v.link.Offer(&wire.StepBody{Kind: &wire.StepBody_Output{Output: &wire.TaskOutput{
			Rank: output.GetRank(), Error: output.GetError(), Data: output.GetData(), Gap: output.GetGap() || v.gap,
		}}})
	} else if v.reading {
		v.reading = false
		v.link.Send(body)
	}
}

// endViewers tells the viewers of a step how it ended.
func (m *Manager) endViewers(s *step, result *wire.StepResult) {
	for _, v := range m.viewers {
		if v.of != s {
			continue
		}
		if v.of = nil; v.gap {
			v.link.Send(&wire.StepBody{Kind: &wire.StepBody_Output{Output: &wire.TaskOutput{Gap: true}}})
		}
		v.link.Send(&wire.StepBody{Kind: &wire.StepBody_Result{Result: result}})
	}
}

func (m *Manager) tendViewers(now time.Time) {
	for name, v := range m.viewers {
		if v.link.Silent(now) {
			m.detach(name)
		} else {
			v.link.Tend(now)
		}
	}
}
