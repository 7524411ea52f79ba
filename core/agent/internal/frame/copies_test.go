package frame

import (
	"bufio"
	"bytes"
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core/wire"
)

func orderFor(node int, nodes []string) *wire.StepMessage {
	order := &wire.StartTasks{Environment: []string{strings.Repeat("x", 100)}, First: uint32(node), NodeIndex: uint32(node), Nodes: nodes}
	return &wire.StepMessage{Node: nodes[node], Body: &wire.StepBody{Kind: &wire.StepBody_Start{Start: order}}}
}

// forward passes messages over two connections, and returns the bytes on both.
func forward(t *testing.T, messages iter.Seq[*wire.StepMessage]) (sent int) {
	t.Helper()
	var writers, readers [2]Copies
	for m := range messages {
		p := Of(m)
		for hop := range writers {
			var conn bytes.Buffer
			writers[hop].Shorten([]*Packet{p})
			err := WriteBatch(&conn, []*Packet{p})
			sent += conn.Len()
			if err == nil {
				p, err = readers[hop].Read(bufio.NewReader(&conn))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if got, err := p.Decode(); err != nil || !proto.Equal(got, m) {
			t.Fatalf("the message for %q has changed: %v", m.GetNode(), err)
		}
	}
	return sent
}

func TestOrdersOnOneLinkGrowLinearly(t *testing.T) {
	perNode := func(count int) int {
		var nodes []string
		for i := range count {
			nodes = append(nodes, fmt.Sprintf("node%04d", i))
		}
		return forward(t, func(yield func(*wire.StepMessage) bool) {
			for i := 0; i < count && yield(orderFor(i, nodes)); i += 16 {
			}
		}) / count
	}
	if narrow, wide := perNode(256), perNode(4096); wide > narrow {
		t.Errorf("%d bytes for each of 256 nodes, but %d for each of 4,096", narrow, wide)
	}
}

// More than maxKept passes, so both ends forget in between.
func TestCopiesChangeNoMessage(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	forward(t, func(yield func(*wire.StepMessage) bool) {
		for range 600 {
			data := make([]byte, random.IntN(5)*30_001)
			for range min(len(data), 1<<random.IntN(13)-1) {
				data[random.IntN(len(data))]++
			}
			yield(&wire.StepMessage{Body: &wire.StepBody{Kind: &wire.StepBody_Exchange{Exchange: &wire.StepExchange{Data: data}}}})
		}
	})
}

func FuzzCopiesRead(f *testing.F) {
	for _, d := range []*wire.StepCopy{{Key: 1}, {Key: 2}, {Key: 1, Blocks: []uint32{0, math.MaxUint32}, Changes: []byte{0xff}}} {
		var conn bytes.Buffer
		first := orderFor(0, []string{"n1"})
		first.Copy = &wire.StepCopy{Key: 1}
		_, _ = Write(&conn, first), Write(&conn, &wire.StepMessage{Copy: d})
		f.Add(conn.Bytes())
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var copies Copies
		for in := bufio.NewReader(bytes.NewReader(data)); ; {
			p, err := copies.Read(in)
			if err != nil {
				return
			}
			header := proto.CloneOf(p.Header)
			p.Starts()
			if m, err := p.Decode(); err == nil {
				header.Body = m.GetBody()
				if !proto.Equal(m, header) || m.GetCopy() != nil {
					t.Errorf("the body has changed the header from %v to %v", header, m)
				}
			}
		}
	})
}

// A short order has its rank near its beginning, and the parts of a long result may begin alike.
func TestCopiesDoNotDependOnHowABodyBegins(t *testing.T) {
	var copies Copies
	names := []string{string(bytes.Repeat([]byte("n"), 4096))}
	for rank := uint32(1); rank < 10; rank++ {
		batch := []*Packet{Of(&wire.StepMessage{Body: &wire.StepBody{Kind: &wire.StepBody_Start{Start: &wire.StartTasks{First: rank, Nodes: names}}}})}
		for part := range byte(2) {
			result := &wire.StepExchange{Nodes: make([]uint32, 100), Data: bytes.Repeat([]byte{part}, 4096)}
			batch = append(batch, Of(&wire.StepMessage{Body: &wire.StepBody{Kind: &wire.StepBody_Exchange{Exchange: result}}}))
		}
		copies.Shorten(batch)
		for i, p := range batch {
			if whole := p.body != nil; whole != (rank == 1) {
				t.Fatalf("message %d for rank %d is sent whole: %t", i, rank, whole)
			}
		}
	}
}
