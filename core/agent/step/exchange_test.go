package step

import (
	"bufio"
	"bytes"
	"slices"
	"sync"
	"testing"

	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/wire"
)

// world connects the peers of several nodes through a hub, and collects what they are sent.
func world(nodes int) (*hub, []*peers, chan []byte) {
	all, delivered := make([]*peers, nodes), make(chan []byte, 1)
	h := newHub(nodes, func(node uint32, body *wire.StepBody) {
		all[node].take(body.GetExchange(), func(from uint32, data []byte) { delivered <- append(data, byte(from), byte(node)) })
	})
	for i := range all {
		all[i] = newPeers(func(body *wire.StepBody) { h.take(uint32(i), body.GetExchange()) })
	}
	return h, all, delivered
}

func TestAllGathersAreMatchedInOrder(t *testing.T) {
	_, all, _ := world(3)
	part := func(node uint32, round int) []byte {
		return bytes.Repeat([]byte{byte(round)}, int(node)*(exchangeChunk+1))
	}
	var nodes sync.WaitGroup
	for node := range uint32(len(all)) {
		nodes.Go(func() {
			for round, among := range [][]uint32{nil, nil, {2, 0}, nil} {
				if among != nil && !slices.Contains(among, node) {
					continue
				}
				got, err := all[node].AllGather(t.Context(), "fence", among, part(node, round))
				if among == nil {
					among = []uint32{0, 1, 2}
				}
				if !slices.EqualFunc(got, among, func(data []byte, from uint32) bool { return bytes.Equal(data, part(from, round)) }) {
					t.Errorf("node %d, round %d: wrong parts (%v)", node, round, err)
				}
			}
		})
	}
	nodes.Wait()
}

func TestAllGatherFailsWithoutANode(t *testing.T) {
	h, all, _ := world(2)
	go h.end(1)
	for range 2 {
		if parts, err := all[0].AllGather(t.Context(), "fence", nil, nil); err == nil {
			t.Errorf("gathered %q although a node has ended", parts)
		}
	}
}

func TestSendReachesOneNode(t *testing.T) {
	_, all, delivered := world(3)
	data := bytes.Repeat([]byte("x"), 2*exchangeChunk+1)
	all[1].Send(2, data)
	if got := <-delivered; !bytes.Equal(got, append(data, 1, 2)) {
		t.Errorf("delivered %d bytes that end with %v", len(got), got[len(got)-2:])
	}
}

// The frame's limit is that of every release with exchanges, and below that of the leader's relay.
func TestChunksOfTheWidestStepFitAFrame(t *testing.T) {
	const nodes, part = 100_000, 100
	data := bytes.Repeat([]byte("0123456789"), nodes*part/10)
	result := &wire.StepExchange{Data: data, Nodes: sequence(0, nodes), Sizes: slices.Repeat([]uint32{part}, nodes)}
	var incoming assembly
	var got []byte
	for _, body := range chunks(result, nodes) {
		var stream bytes.Buffer
		_ = frame.Write(&stream, &wire.StepMessage{Body: body})
		p, err := frame.Read(bufio.NewReader(&stream))
		if err != nil {
			t.Fatal(err)
		}
		m, _ := p.Decode()
		got, _ = incoming.add(m.GetBody().GetExchange())
	}
	if !bytes.Equal(got, data) {
		t.Errorf("got %d bytes, want the %d that were sent", len(got), len(data))
	}
}
