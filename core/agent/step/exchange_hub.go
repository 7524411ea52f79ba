package step

import (
	"slices"
	"sync"

	"github.com/rowelhq/rowel/core/wire"
)

// hub is the caller's side of MPI's exchanges: it completes all-gathers and forwards messages between nodes.
type hub struct {
	send func(node uint32, body *wire.StepBody) // does not block

	mu       sync.Mutex // guards all below, and keeps the chunks of one exchange together
	incoming []assembly // from each node
	ended    []bool
	gathers  map[string]*gather // by gatherName
}

// gather holds the parts of the all-gathers of one name that are not complete.
type gather struct {
	key     string
	asked   []uint32            // as the nodes name them; none: all
	nodes   []uint32            // that take part
	waiting map[uint32][][]byte // by node, oldest first
}

func newHub(nodes int, send func(uint32, *wire.StepBody)) *hub {
	return &hub{send: send, incoming: make([]assembly, nodes), ended: make([]bool, nodes), gathers: map[string]*gather{}}
}

// take handles a message from a node. It returns the message of an abort.
func (h *hub) take(from uint32, e *wire.StepExchange) (message string, aborted bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	data, complete := h.incoming[from].add(e)
	unknown := func(node uint32) bool { return int(node) >= len(h.ended) }
	switch kind := e.GetKind(); {
	case !complete:
	case kind == wire.ExchangeKind_EXCHANGE_KIND_ABORT:
		return string(data), true
	case kind == wire.ExchangeKind_EXCHANGE_KIND_SEND && !unknown(e.GetNode()):
		h.post([]uint32{e.GetNode()}, &wire.StepExchange{Kind: kind, Node: from, Data: data})
	case kind == wire.ExchangeKind_EXCHANGE_KIND_GATHER && !slices.ContainsFunc(e.GetNodes(), unknown):
		name := gatherName(e.GetKey(), e.GetNodes())
		g := h.gathers[name]
		if g == nil {
			g = &gather{key: e.GetKey(), asked: e.GetNodes(), nodes: e.GetNodes(), waiting: map[uint32][][]byte{}}
			if len(g.nodes) == 0 {
				g.nodes = sequence(0, uint32(len(h.ended)))
			}
			h.gathers[name] = g
		}
		g.waiting[from] = append(g.waiting[from], data)
		h.settle(name, g)
	}
	return "", false
}

// end fails the all-gathers that wait for a node whose tasks have exited.
func (h *hub) end(node uint32) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ended[node] = true
	for name, g := range h.gathers {
		h.settle(name, g)
	}
}

// settle answers the oldest all-gather of a name for as long as that is complete or can never be.
func (h *hub) settle(name string, g *gather) {
	for len(g.waiting) > 0 {
		missing := func(node uint32) bool { return len(g.waiting[node]) == 0 }
		failed := slices.ContainsFunc(g.nodes, func(node uint32) bool { return h.ended[node] && missing(node) })
		if !failed && slices.ContainsFunc(g.nodes, missing) {
			return
		}
		answer := &wire.StepExchange{Kind: wire.ExchangeKind_EXCHANGE_KIND_GATHERED, Key: g.key, Nodes: g.asked}
		for _, node := range g.nodes {
			if !failed {
				part := g.waiting[node][0]
				answer.Data, answer.Sizes = append(answer.Data, part...), append(answer.Sizes, uint32(len(part)))
			}
		}
		var to []uint32
		for node, parts := range g.waiting {
			if to, g.waiting[node] = append(to, node), parts[1:]; len(parts) == 1 {
				delete(g.waiting, node)
			}
		}
		h.post(to, answer)
	}
	delete(h.gathers, name)
}

func (h *hub) post(nodes []uint32, e *wire.StepExchange) {
	for _, body := range chunks(e, len(nodes)) {
		for _, node := range nodes {
			h.send(node, body)
		}
	}
}
