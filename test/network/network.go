// Package network simulates a small network of hosts on one machine, for tests. Its links can be cut, delayed
// or made lossy. It needs root and /dev/net/tun.
package network

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/test/testenv"
)

// Network is a small IPv4 network that this process carries itself. Each host is a
// network namespace whose only interface is a TUN device; the packets that a host sends
// are handed to the other one here, unless the cable between them is cut, slow or loses
// some. It needs root and /dev/net/tun, no packet filter, no traffic control and no name
// in the file system: when this process and those in the namespaces are gone, however
// they ended, so is the network. Its addresses exist in the namespaces alone.
type Network struct {
	Hosts  []*Host
	cables [][]*cable // from, to
	done   chan struct{}
}

// Host is one machine as far as the network goes.
type Host struct {
	Address   netip.Addr
	namespace *os.File
	tun       *os.File
}

// cable carries packets one way.
type cable struct {
	to      *Host
	quality atomic.Pointer[Quality]
	faults  sync.Map // its keys are the further *Quality of Impair
	queue   chan parcel
}

// Quality is what a cable does to packets. The zero value is a good one.
type Quality struct {
	Cut   bool
	Delay time.Duration
	Loss  float64 // of 1

	MaxPacket int // larger packets are lost without notice, as behind a wrong MTU; 0: none are
	// Port limits the above to the TCP packets for this destination port, or with Replies to those from this source port.
	Port    uint16
	Replies bool
}

// appliesTo reports whether the quality concerns an IPv4 packet.
func (q *Quality) appliesTo(packet []byte) bool {
	if q.Port == 0 {
		return true
	}
	at := int(packet[0]&0xf) * 4 // the TCP header begins with the source port
	if !q.Replies {
		at += 2
	}
	return packet[9] == unix.IPPROTO_TCP && len(packet) >= at+2 && binary.BigEndian.Uint16(packet[at:]) == q.Port
}

type parcel struct {
	packet []byte
	due    time.Time
}

const (
	networkMTU   = 1500
	cableBacklog = 4096 // packets under way; more are lost, as on a real one
)

// New makes a network of n hosts, with the addresses 10.77.0.1 and on, until the test ends. Without the rights for it the test is skipped,
// in CI it fails.
func New(t testing.TB, n int) *Network {
	t.Helper()
	w := &Network{done: make(chan struct{})}
	t.Cleanup(w.close)
	for i := range n {
		h, err := newHost(netip.AddrFrom4([4]byte{10, 77, 0, byte(i + 1)}))
		if errors.Is(err, unix.EPERM) || errors.Is(err, unix.EACCES) || errors.Is(err, unix.ENOENT) {
			testenv.Missing(t, "root and /dev/net/tun to create network namespaces: %v", err)
		}
		if err != nil {
			t.Fatal(err)
		}
		w.Hosts = append(w.Hosts, h)
	}
	for from := range w.Hosts {
		w.cables = append(w.cables, nil)
		for _, to := range w.Hosts {
			out := &cable{to: to, queue: make(chan parcel, cableBacklog)}
			out.quality.Store(&Quality{})
			w.cables[from] = append(w.cables[from], out)
			go out.deliver(w.done)
		}
	}
	for from := range w.Hosts {
		go w.carry(from)
	}
	return w
}

// newHost makes a namespace with one address in it.
func newHost(address netip.Addr) (*Host, error) {
	h := &Host{Address: address}
	err := onOwnThread(func() (err error) {
		if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("make a network namespace: %w", err)
		}
		if h.namespace, err = os.Open("/proc/thread-self/ns/net"); err != nil {
			return err
		}
		if h.tun, err = openTUN("net0"); err != nil {
			return err
		}
		return errors.Join(setUp("lo", netip.Addr{}), setUp("net0", address))
	})
	return h, err
}

// onOwnThread runs f on a thread that no other goroutine uses and that ends with it: its
// namespaces are f's to change.
func onOwnThread(f func() error) error {
	result := make(chan error, 1)
	go func() {
		defer close(result)
		runtime.LockOSThread()
		result <- f()
	}()
	err, returned := <-result
	if !returned {
		return errors.New("the test failed on another thread")
	}
	return err
}

// openTUN makes an interface in the calling thread's namespace.
func openTUN(name string) (*os.File, error) {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return nil, fmt.Errorf("open /dev/net/tun: %w", err)
	}
	request, err := unix.NewIfreq(name)
	if err != nil {
		return nil, err
	}
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, request); err != nil {
		return nil, errors.Join(fmt.Errorf("make interface %s: %w", name, err), unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), name), nil
}

// setUp gives an interface its address, if there is one, and switches it on.
func setUp(name string, address netip.Addr) error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	set := func(what uint, fill func(*unix.Ifreq) error) error {
		request, err := unix.NewIfreq(name)
		if err == nil {
			err = fill(request)
		}
		if err == nil {
			err = unix.IoctlIfreq(socket, what, request)
		}
		if err != nil {
			return fmt.Errorf("set up interface %s: %w", name, err)
		}
		return nil
	}
	if address.IsValid() {
		err = errors.Join(
			set(unix.SIOCSIFADDR, func(r *unix.Ifreq) error { return r.SetInet4Addr(address.AsSlice()) }),
			set(unix.SIOCSIFNETMASK, func(r *unix.Ifreq) error { return r.SetInet4Addr([]byte{255, 255, 255, 0}) }))
	}
	return errors.Join(err, set(unix.SIOCSIFFLAGS, func(r *unix.Ifreq) error {
		r.SetUint16(unix.IFF_UP | unix.IFF_RUNNING)
		return nil
	}))
}

// Run calls f on a thread in the host's namespace. Sockets that f opens and processes
// that it starts are the host's.
func (h *Host) Run(f func() error) error {
	return onOwnThread(func() error {
		if err := unix.Setns(int(h.namespace.Fd()), unix.CLONE_NEWNET); err != nil {
			return fmt.Errorf("enter the namespace of %s: %w", h.Address, err)
		}
		return f()
	})
}

// Dial connects from the host.
func (h *Host) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = h.Run(func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// At returns a port of the host as an address to dial.
func (h *Host) At(port int) string { return netip.AddrPortFrom(h.Address, uint16(port)).String() }

// carry takes what a host sends to the cable that leads where it is meant for.
func (w *Network) carry(from int) {
	buffer := make([]byte, networkMTU)
	for {
		n, err := w.Hosts[from].tun.Read(buffer)
		if err != nil {
			return // closed
		}
		if n < 20 || buffer[0]>>4 != 4 {
			continue // IPv6 looking for its router
		}
		to := int(binary.BigEndian.Uint32(buffer[16:20])&0xff) - 1
		if to < 0 || to >= len(w.Hosts) || w.Hosts[to].Address != netip.AddrFrom4([4]byte(buffer[16:20])) {
			continue
		}
		out := w.cables[from][to]
		delay, lost := out.fate(buffer[:n])
		if lost {
			continue
		}
		select {
		case out.queue <- parcel{append([]byte(nil), buffer[:n]...), time.Now().Add(delay)}:
		default:
		}
	}
}

// fate applies all of a cable's qualities to a packet.
func (w *cable) fate(packet []byte) (delay time.Duration, lost bool) {
	apply := func(q *Quality) {
		if q.appliesTo(packet) {
			delay += q.Delay
			lost = lost || q.Cut || rand.Float64() < q.Loss || q.MaxPacket > 0 && len(packet) > q.MaxPacket
		}
	}
	apply(w.quality.Load())
	for q := range w.faults.Range {
		apply(q.(*Quality))
	}
	return delay, lost
}

// deliver hands over what a cable carries, in order and when it is due.
func (w *cable) deliver(done <-chan struct{}) {
	for {
		select {
		case p := <-w.queue:
			if wait := time.Until(p.due); wait > 0 {
				select {
				case <-time.After(wait):
				case <-done:
					return
				}
			}
			_, _ = w.to.tun.Write(p.packet) // an error is a lost packet
		case <-done:
			return
		}
	}
}

// Set makes the cable from one host to another what is said.
func (w *Network) Set(from, to int, q Quality) { w.cables[from][to].quality.Store(&q) }

// Impair adds a fault to the cable from one host to another, beside those that it has, until repair is called.
func (w *Network) Impair(from, to int, q Quality) (repair func()) {
	faults := &w.cables[from][to].faults
	faults.Store(&q, nil)
	return func() { faults.Delete(&q) }
}

// Between sets both directions.
func (w *Network) Between(a, b int, q Quality) {
	w.Set(a, b, q)
	w.Set(b, a, q)
}

// Isolate cuts a host off from all others, both ways.
func (w *Network) Isolate(a int) { w.Around(a, Quality{Cut: true}) }

// Around sets all that leads from or to a host.
func (w *Network) Around(a int, q Quality) {
	for b := range w.Hosts {
		w.Between(a, b, q)
	}
}

// Heal makes every cable a good one.
func (w *Network) Heal() {
	for a := range w.Hosts {
		w.Around(a, Quality{})
	}
}

func (w *Network) close() {
	close(w.done)
	for _, h := range w.Hosts {
		_ = h.tun.Close()
		_ = h.namespace.Close()
	}
}
