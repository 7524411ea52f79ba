package x11

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// openDisplay returns a display whose messages go nowhere, its number and its authority file.
func openDisplay(t *testing.T, dir string) (node *Tunnel, number int, file string) {
	node, variables, err := Listen(dir, func([]byte) {})
	must(0, err)
	t.Cleanup(node.Close)
	if _, err := fmt.Sscanf(variables[0], "DISPLAY=127.0.0.1:%d.0", &number); err != nil {
		t.Fatalf("%s: %v", variables[0], err)
	}
	return node, number, strings.TrimPrefix(variables[1], "XAUTHORITY=")
}

func TestEachDisplayHasItsOwnCookieInAPrivateFile(t *testing.T) {
	dir := t.TempDir()
	var numbers []int
	var cookies []string
	for range 2 {
		_, number, file := openDisplay(t, dir)
		if mode := must(os.Stat(file)).Mode(); mode != 0o600 || filepath.Dir(file) != dir {
			t.Errorf("%s has mode %v", file, mode)
		}
		entries := parseAuthorities(must(os.ReadFile(file)))
		cookie, display := entries[0].cookie, fmt.Sprint(number)
		want := []authority{
			{family: 256, address: must(os.Hostname()), display: display, protocol: "MIT-MAGIC-COOKIE-1", cookie: cookie},
			{family: 65535, display: display, protocol: "MIT-MAGIC-COOKIE-1", cookie: cookie},
		}
		if !slices.Equal(entries, want) || len(cookie) != 16 || number < 1100 {
			t.Errorf("display %d has %v", number, entries)
		}
		numbers, cookies = append(numbers, number), append(cookies, cookie)
	}
	if numbers[0] == numbers[1] || cookies[0] == cookies[1] {
		t.Errorf("the displays %v have the cookies %q", numbers, cookies)
	}
}

func TestDisplayListensOnlyOnLoopback(t *testing.T) {
	listener, display, err := freeDisplay()
	must(0, err)
	defer listener.Close()
	address := listener.Addr().(*net.TCPAddr)
	if !address.IP.IsLoopback() || display != fmt.Sprint(address.Port-6000) {
		t.Errorf("display %s is at %v", display, address)
	}
}

func TestClosedDisplayLeavesNoFileAndNoClient(t *testing.T) {
	node, _, file := openDisplay(t, t.TempDir())
	node.Close()
	if _, err := os.Stat(file); !errors.Is(err, os.ErrNotExist) || !node.session.IsClosed() {
		t.Errorf("the file gives %v; closed: %v", err, node.session.IsClosed())
	}
	node.Take([]byte("late"))
	(*Tunnel)(nil).Take([]byte("without a display"))
	(*Tunnel)(nil).Close()
}

func TestUnwritableCookieIsAnError(t *testing.T) {
	if _, _, err := Listen(filepath.Join(t.TempDir(), "missing"), func([]byte) {}); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

// pipeListener accepts the connections that are sent to it, and fails once for nil.
type pipeListener struct {
	net.Listener
	clients chan net.Conn
}

func (l pipeListener) Accept() (net.Conn, error) {
	client, open := <-l.clients
	if !open {
		return nil, net.ErrClosed
	}
	if client == nil {
		return nil, errors.New("too many open files")
	}
	return client, nil
}

func TestSilentClientsAreLimitedAndDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listener := pipeListener{clients: make(chan net.Conn, maxClients+2)}
		listener.clients <- nil
		var clients []net.Conn
		for range maxClients + 1 {
			near, far := net.Pipe()
			clients = append(clients, near)
			listener.clients <- far
		}
		close(listener.clients)
		began := time.Now()
		go new(Tunnel).acceptClients(listener, []byte("cookie"))
		for i, client := range clients {
			want := time.Second + setupTimeout*time.Duration(1+i/maxClients)
			if _, err := client.Read(make([]byte, 1)); err != io.EOF || time.Since(began) != want {
				t.Fatalf("client %d got %v after %v, want the end after %v", i, err, time.Since(began), want)
			}
		}
	})
}

// timedConn remembers its deadline.
type timedConn struct {
	net.Conn
	deadline time.Time
}

func (c *timedConn) SetDeadline(t time.Time) error {
	c.deadline = t
	return nil
}

// yamux shares its timers among all sessions, so this test cannot run in a synctest bubble.
func TestAdmittedClientHasNoDeadlineAndSeesTheEnd(t *testing.T) {
	node, srun := tunnelPair(t)
	client, far := net.Pipe()
	timed := &timedConn{Conn: far}
	go node.admit(timed, []byte("cookie"))
	must(client.Write(setup{'l'}.with(authority{cookie: "cookie"})))
	stream := must(srun.session.Accept())
	must(io.ReadFull(stream, make([]byte, len(setup{}))))

	must(stream.Write([]byte("event")))
	must(0, stream.Close())
	if got := must(io.ReadAll(client)); string(got) != "event" || !timed.deadline.IsZero() {
		t.Errorf("the client got %q, and has the deadline %v", got, timed.deadline)
	}
	if rest, err := io.ReadAll(stream); err != nil || len(rest) > 0 {
		t.Errorf("the display got %q, %v; want only the end", rest, err)
	}
}
