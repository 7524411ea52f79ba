package direct

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/wire"
)

func newIdentity(t testing.TB) *Identity {
	t.Helper()
	id, err := NewIdentity(NewSeed())
	if err != nil {
		t.Fatal(err)
	}
	return id
}

// echo starts a listener that admits one key and returns every packet to its sender.
func echo(t testing.TB, admitted []byte) *wire.StepPeer {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	id := newIdentity(t)
	admit := func(_ context.Context, _ *wire.RunningJob, key []byte) func(*Conn) {
		if !bytes.Equal(key, admitted) {
			return nil
		}
		return func(c *Conn) {
			out := frame.NewQueue()
			c.Run(t.Context(), out, func(p *frame.Packet) { out.Put(p) })
		}
	}
	var served sync.WaitGroup
	served.Go(func() { Serve(t.Context(), listener, id, admit, hclog.NewNullLogger()) })
	t.Cleanup(served.Wait)
	return &wire.StepPeer{Address: listener.Addr().String(), Key: id.Key()}
}

func TestBothSidesProveTheirKey(t *testing.T) {
	owner, other := newIdentity(t), newIdentity(t)
	peer := echo(t, owner.Key())
	copied := &Identity{certificate: tls.Certificate{
		Certificate: owner.certificate.Certificate, PrivateKey: other.certificate.PrivateKey,
	}}
	for _, tc := range []struct {
		name string
		id   *Identity
		peer *wire.StepPeer
		ok   bool
	}{
		{"the admitted key", owner, peer, true},
		{"another key", other, peer, false},
		{"a certificate without its private key", copied, peer, false},
		{"a listener with another key", owner, &wire.StepPeer{Address: peer.GetAddress(), Key: other.Key()}, false},
	} {
		c, err := Dial(t.Context(), tc.id, tc.peer, &wire.RunningJob{Job: 1}, func() {})
		if (err == nil) != tc.ok {
			t.Errorf("%s: error %v", tc.name, err)
		}
		if err == nil {
			c.Close()
		}
	}
}

func TestRouteUsesTheRelayUntilItHasALink(t *testing.T) {
	id := newIdentity(t)
	peer := echo(t, id.Key())
	reachable, changes := make(chan struct{}), make(chan error, 2)
	relayed, echoed := make(chan *frame.Packet, 1), make(chan *frame.Packet, 1)
	dials := 0
	route := NewRoute(RouteConfig{
		Dial: func(ctx context.Context, slow func()) (*Conn, error) {
			if dials++; dials == 1 {
				return nil, errors.New("refused")
			}
			<-reachable
			return Dial(ctx, id, peer, &wire.RunningJob{Job: 1}, func() {})
		},
		Receive: func(p *frame.Packet) { echoed <- p },
		Relay:   func(p *frame.Packet) { relayed <- p },
		Changed: func(err error) { changes <- err },
	})
	defer route.Close()
	for number := range uint64(2) {
		route.Send(frame.Of(&wire.StepMessage{Number: number}))
		if p := <-relayed; p.Header.GetNumber() != number {
			t.Errorf("relayed %v, want number %d", p.Header, number)
		}
	}
	close(reachable)
	if first, second := <-changes, <-changes; first == nil || second != nil {
		t.Errorf("changes %v and %v, want a failure and then a link", first, second)
	}
	route.Send(frame.Of(&wire.StepMessage{Number: 2}))
	if p := <-echoed; p.Header.GetNumber() != 2 {
		t.Errorf("received %v", p.Header)
	}
}

// BenchmarkLink counts each byte twice, because it crosses the link in both directions.
func BenchmarkLink(b *testing.B) {
	id := newIdentity(b)
	c, err := Dial(b.Context(), id, echo(b, id.Key()), &wire.RunningJob{Job: 1}, func() {})
	if err != nil {
		b.Fatal(err)
	}
	out, window := frame.NewQueue(), make(chan struct{}, 8)
	go c.Run(b.Context(), out, func(p *frame.Packet) {
		p.Release()
		<-window
	})
	data := make([]byte, 256<<10)
	m := &wire.StepMessage{Body: &wire.StepBody{Kind: &wire.StepBody_Output{Output: &wire.TaskOutput{Data: data}}}}
	b.SetBytes(2 * int64(len(data)))
	for b.Loop() {
		window <- struct{}{}
		out.Put(frame.Of(m))
	}
}
