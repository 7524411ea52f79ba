package consensus

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
)

// pipeListener is a port on an in-memory network. Unlike a socket, it lets the clock of a synctest bubble advance.
type pipeListener struct {
	address pipeAddress
	backlog chan net.Conn
	closed  chan struct{}
}

type pipeAddress string

func (pipeAddress) Network() string  { return "tcp" }
func (a pipeAddress) String() string { return string(a) }

var (
	addressCount  atomic.Uint32
	pipeMu        sync.Mutex
	pipeListeners = map[string]*pipeListener{} // guarded by pipeMu
)

// newAddress returns an address that no other test uses.
func newAddress() string {
	n := addressCount.Add(1)
	return fmt.Sprintf("127.1.%d.%d:1", byte(n>>8), byte(n))
}

// listen listens at a new in-memory address.
func listen(t testing.TB) net.Listener { return listenAt(t, newAddress()) }

func listenAt(t testing.TB, address string) net.Listener {
	t.Helper()
	pipeMu.Lock()
	defer pipeMu.Unlock()
	if pipeListeners[address] != nil {
		t.Fatalf("%s is in use", address)
	}
	l := &pipeListener{address: pipeAddress(address), backlog: make(chan net.Conn, 128), closed: make(chan struct{})}
	pipeListeners[address] = l
	return l
}

// dialPipe connects to an in-memory address. As with TCP, it does not wait for Accept.
func dialPipe(ctx context.Context, address string) (net.Conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if mapped, err := netip.ParseAddrPort(address); err == nil {
		address = netip.AddrPortFrom(mapped.Addr().Unmap(), mapped.Port()).String()
	}
	pipeMu.Lock()
	defer pipeMu.Unlock()
	l := pipeListeners[address]
	if l == nil || len(l.backlog) == cap(l.backlog) {
		return nil, fmt.Errorf("dial %s: %w", address, syscall.ECONNREFUSED)
	}
	client, server := net.Pipe()
	l.backlog <- server
	return client, nil
}

func (l *pipeListener) Addr() net.Addr { return l.address }

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.backlog:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	pipeMu.Lock()
	defer pipeMu.Unlock()
	if pipeListeners[l.address.String()] != l {
		return net.ErrClosed
	}
	delete(pipeListeners, l.address.String())
	close(l.closed)
	for {
		select {
		case conn := <-l.backlog:
			_ = conn.Close()
		default:
			return nil
		}
	}
}

// overTCP puts the servers on loopback sockets and makes them each other's peers. They must run in real time.
func overTCP(t testing.TB, configs ...Config) []Config {
	t.Helper()
	var peers []string
	for i := range configs {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		configs[i].Listener, configs[i].Advertise, configs[i].Dial = l, l.Addr().String(), nil
		peers = append(peers, configs[i].Advertise)
	}
	for i := range configs {
		configs[i].Peers = peers
	}
	return configs
}
