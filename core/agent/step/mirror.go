package step

import (
	"bytes"
	"slices"
	"sync"

	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/wire"
)

// How much of the output before its arrival a viewer gets.
const (
	backlogChunks     = 64
	backlogChunkBytes = 4 << 10
)

// mirror copies a step's output to the step manager for each sattach. It never delays the step.
type mirror struct {
	link *steplink.Link // to the manager

	mu      sync.Mutex // guards all below
	backlog []*wire.TaskOutput
	viewers map[string]bool // by name: whether output was dropped since the last copy
}

// follow obeys an order to attach or detach a viewer.
func (m *mirror) follow(order *wire.StepOrder) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.viewers, order.GetDetach())
	if name := order.GetAttach(); name != "" {
		m.viewers[name] = false
		for _, chunk := range m.backlog {
			m.send(name, chunk, chunk.GetData())
		}
	}
}

// write takes a chunk of output, whose data the caller may reuse.
func (m *mirror) write(chunk *wire.TaskOutput) {
	m.mu.Lock()
	defer m.mu.Unlock()
	data := chunk.GetData()
	for name := range m.viewers {
		m.send(name, chunk, bytes.Clone(data))
	}
	if cut := len(data) - backlogChunkBytes; cut > 0 { // what came before would leave a hole
		data, m.backlog = data[cut+bytes.IndexByte(data[cut:], '\n')+1:], nil
	}
	if len(m.backlog) == backlogChunks {
		m.backlog = slices.Delete(m.backlog, 0, 1)
	}
	m.backlog = append(m.backlog, &wire.TaskOutput{Rank: chunk.GetRank(), Error: chunk.GetError(), Data: bytes.Clone(data)})
}

func (m *mirror) send(viewer string, chunk *wire.TaskOutput, data []byte) {
	m.viewers[viewer] = !m.link.Offer(&wire.StepBody{Kind: &wire.StepBody_Output{Output: &wire.TaskOutput{
		Rank: chunk.GetRank(), Error: chunk.GetError(), Data: data, Viewer: viewer, Gap: m.viewers[viewer],
	}}})
}

// close tells the viewers that have missed the last output.
func (m *mirror) close() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, gap := range m.viewers {
		if gap {
			m.link.Send(&wire.StepBody{Kind: &wire.StepBody_Output{Output: &wire.TaskOutput{Viewer: name, Gap: true}}})
		}
	}
}

// passViewerInput gives a piece of a viewer's input to the tasks that read standard input, and asks for the next.
func (r *run) passViewerInput(in *wire.TaskInput) {
	for _, m := range r.members {
		if m.reads && m.awaitRoom() {
			m.sendInput(&wire.TaskInput{Data: in.GetData(), OnlyRank: in.OnlyRank})
		}
	}
	r.manager.link.Send(&wire.StepBody{Kind: &wire.StepBody_Taken{Taken: &wire.InputTaken{Viewer: in.GetViewer()}}})
}
