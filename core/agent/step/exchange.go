package step

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/rowelhq/rowel/core/wire"
)

// The data in one message of an exchange, in bytes. Every receiver of a chunk costs the sender a header, and the result
// of an all-gather grows with its receivers, so the chunks must grow with them too.
const exchangeChunk, chunkPerReceiver, largestChunk = 64 << 10, 128, 1 << 20

// chunks splits an exchange into messages. Only the last has the fields besides the data.
func chunks(e *wire.StepExchange, receivers int) (bodies []*wire.StepBody) {
	body := func(e *wire.StepExchange) *wire.StepBody {
		return &wire.StepBody{Kind: &wire.StepBody_Exchange{Exchange: e}}
	}
	for size := min(largestChunk, max(exchangeChunk, receivers*chunkPerReceiver)); len(e.Data) > size; {
		bodies = append(bodies, body(&wire.StepExchange{Data: e.Data[:size], More: true}))
		e.Data = e.Data[size:]
	}
	return append(bodies, body(e))
}

// assembly joins the chunks from one sender.
type assembly struct{ data []byte }

// add returns the data of an exchange once its last chunk has come.
func (a *assembly) add(e *wire.StepExchange) (data []byte, complete bool) {
	if a.data = append(a.data, e.GetData()...); e.GetMore() {
		return nil, false
	}
	data, a.data = a.data, nil
	return data, true
}

// gatherName identifies the all-gathers that are matched in order.
func gatherName(key string, nodes []uint32) string { return fmt.Sprint(nodes, key) }

// peers connects this node's MPI server with those of the step's other nodes, through the caller. It implements
// pmi.Peers.
type peers struct {
	tell    func(*wire.StepBody)
	sending sync.Mutex // keeps the chunks of one exchange together

	mu       sync.Mutex // guards all below
	incoming assembly
	waiting  map[string][]chan [][]byte // by gatherName; nil is sent for a failure
}

func newPeers(tell func(*wire.StepBody)) *peers {
	return &peers{tell: tell, waiting: map[string][]chan [][]byte{}}
}

func (p *peers) send(e *wire.StepExchange, first func()) {
	p.sending.Lock()
	defer p.sending.Unlock()
	first()
	for _, body := range chunks(e, 1) {
		p.tell(body)
	}
}

// AllGather implements pmi.Peers.
func (p *peers) AllGather(ctx context.Context, key string, nodes []uint32, data []byte) ([][]byte, error) {
	result, name := make(chan [][]byte, 1), gatherName(key, nodes)
	p.send(&wire.StepExchange{Kind: wire.ExchangeKind_EXCHANGE_KIND_GATHER, Key: key, Nodes: nodes, Data: slices.Clone(data)}, func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.waiting[name] = append(p.waiting[name], result)
	})
	select {
	case parts := <-result:
		if parts == nil {
			return nil, errors.New("the tasks of another node have exited without taking part")
		}
		return parts, nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Send implements pmi.Peers.
func (p *peers) Send(node uint32, data []byte) {
	p.send(&wire.StepExchange{Kind: wire.ExchangeKind_EXCHANGE_KIND_SEND, Node: node, Data: slices.Clone(data)}, func() {})
}

// Abort implements pmi.Peers.
func (p *peers) Abort(rank uint32, code int, message string) {
	p.send(&wire.StepExchange{Kind: wire.ExchangeKind_EXCHANGE_KIND_ABORT, Node: rank, Code: int32(code), Data: []byte(message)}, func() {})
}

// take handles a message from the caller.
func (p *peers) take(e *wire.StepExchange, deliver func(from uint32, data []byte)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	data, complete := p.incoming.add(e)
	name := gatherName(e.GetKey(), e.GetNodes())
	switch {
	case !complete:
	case e.GetKind() == wire.ExchangeKind_EXCHANGE_KIND_SEND:
		deliver(e.GetNode(), data)
	case e.GetKind() == wire.ExchangeKind_EXCHANGE_KIND_GATHERED && len(p.waiting[name]) > 0:
		var parts [][]byte
		for _, size := range e.GetSizes() {
			size := min(int(size), len(data))
			parts, data = append(parts, data[:size:size]), data[size:]
		}
		p.waiting[name][0] <- parts
		if p.waiting[name] = p.waiting[name][1:]; len(p.waiting[name]) == 0 {
			delete(p.waiting, name)
		}
	}
}
