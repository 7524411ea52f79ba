//go:build !race

package step

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/rowelhq/rowel/core/agent/internal/direct"
	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/internal/lazymap"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// countingTree encodes messages for each hop of their path, as direct links do, and counts what each process sends.
type countingTree struct {
	t      *testing.T
	tree   *direct.Tree
	copies map[[2]string]*[2]frame.Copies // of each direction of a link: the writer's and the reader's
	sent   map[string]int                 // by node; "" is srun
	buffer bytes.Buffer

	mu     sync.Mutex
	posted []*wire.StepMessage
}

func (c *countingTree) Post(m *wire.StepMessage) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.posted = append(c.posted, m)
}

func (c *countingTree) take() []*wire.StepMessage {
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	posted := c.posted
	c.posted = nil
	return posted
}

func (c *countingTree) carry(m *wire.StepMessage) {
	m.Path = &wire.StepPath{Via: c.tree.Via(m.GetNode(), 0)}
	hops := slices.Concat([]string{""}, m.Path.Via, []string{m.GetNode()})
	if m.GetToCaller() {
		slices.Reverse(hops)
	}
	batch := []*frame.Packet{frame.Of(m)}
	for i, from := range hops[:len(hops)-1] {
		ends := lazymap.Get(&c.copies, [2]string{from, hops[i+1]}, func() *[2]frame.Copies { return new([2]frame.Copies) })
		ends[0].Shorten(batch)
		err := frame.WriteBatch(&c.buffer, batch)
		c.sent[from] += c.buffer.Len()
		if err == nil {
			batch[0], err = ends[1].Read(bufio.NewReaderSize(&c.buffer, 16))
		}
		if err != nil {
			c.t.Fatal(err)
		}
	}
	batch[0].Release()
	if leaf := len(m.Path.Via) == 2; leaf { // it gets no body twice, and thousands of copies would take gigabytes
		delete(c.copies, [2]string{m.Path.Via[1], m.GetNode()})
	}
}

// launchBytes returns the most that one process sends for each node, in a launch and an all-gather. The clock stands
// still, so no message is repeated however slow the machine is.
func launchBytes(t *testing.T, nodes int) (perNode float64) {
	const partBytes = 64
	synctest.Test(t, func(t *testing.T) {
		c := &countingTree{t: t, tree: direct.NewTree(nil), sent: map[string]int{}}
		defer c.tree.Close()
		call := &Call{Job: 7, Attempt: 1, Name: "c", Argv: []string{"true"}, Stdout: io.Discard, Stderr: io.Discard, Way: c}
		for i := range nodes {
			call.Nodes = append(call.Nodes, Share{Node: fmt.Sprintf("node%04d", i), Tasks: 1})
		}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _, _ = call.Run(ctx) })
		hosts, gathered := map[string]*steplink.Link{}, 0
		for posted := c.take(); posted != nil; posted = c.take() {
			for _, m := range posted {
				c.carry(m)
				if m.GetToCaller() {
					call.Take(m)
					continue
				}
				host := lazymap.Get(&hosts, m.GetNode(), func() *steplink.Link { return steplink.New(c, steplink.Reply(m)) })
				body := host.Take(m)
				gathered += len(body.GetExchange().GetData())
				if body.GetStart() != nil {
					part := &wire.StepExchange{Kind: wire.ExchangeKind_EXCHANGE_KIND_GATHER, Data: fmt.Appendf(nil, "%*s", partBytes, m.GetNode())}
					host.Send(&wire.StepBody{Kind: &wire.StepBody_Exchange{Exchange: part}})
				}
			}
		}
		if want := nodes * nodes * partBytes; gathered != want {
			t.Errorf("the nodes got %d bytes of results, want %d", gathered, want)
		}
		perNode = float64(slices.Max(slices.Collect(maps.Values(c.sent)))) / float64(nodes)
		c.tree.Close()
		cancel()
		running.Wait()
	})
	return perNode
}

func TestLaunchBytesGrowNoFasterThanTheNodes(t *testing.T) {
	testenv.Slow(t)
	// Below 2,048 nodes, some links of srun carry orders of only one length, and so one copy less.
	narrow, wide := launchBytes(t, 2048), launchBytes(t, 4096)
	t.Logf("bytes of the busiest process for each of 256, 2,048 and 4,096 nodes: %.0f, %.0f, %.0f", launchBytes(t, 256), narrow, wide)
	if wide > 1.01*narrow { // a larger share of the paths names two forwarders
		t.Error("they grow faster than the nodes")
	}
}
