package localsock

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"strings"
	"testing"
	"time"
)

// connect returns a listener and a connection to it that is not accepted yet.
func connect(t *testing.T, host string) (net.Listener, *net.TCPConn) {
	t.Helper()
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	conn, err := net.Dial("tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return listener, conn.(*net.TCPConn)
}

func TestTCPPeerUIDNamesOnlyAProcessThatHasTheConnection(t *testing.T) {
	hosts := []string{"127.0.0.1"}
	if probe, err := net.Listen("tcp6", "[::1]:0"); err == nil {
		_ = probe.Close()
		hosts = append(hosts, "::1")
	}
	for _, host := range hosts {
		listener, client := connect(t, host)
		soon, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
		uid, err := TCPPeerUID(soon, client)
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s: a connection that is not accepted belongs to user %d, %v", host, uid, err)
		}
		server, err := listener.Accept()
		if err != nil {
			t.Fatal(err)
		}
		for _, conn := range []*net.TCPConn{client, server.(*net.TCPConn)} {
			if uid, err := TCPPeerUID(t.Context(), conn); uid != os.Geteuid() || err != nil {
				t.Errorf("%s: an own connection belongs to user %d, %v", host, uid, err)
			}
		}
		_ = server.Close()
		if uid, err := TCPPeerUID(t.Context(), client); !errors.Is(err, ErrNoPeer) {
			t.Errorf("%s: a closed connection belongs to user %d, %v", host, uid, err)
		}
	}
}

func TestTableInProcAgreesWithTheQuery(t *testing.T) {
	_, client := connect(t, "127.0.0.1")
	table, err := os.ReadFile("/proc/self/net/tcp")
	if err != nil {
		t.Fatal(err)
	}
	own, peer := addressOf(client.LocalAddr()), addressOf(client.RemoteAddr())
	for ends, want := range map[[2]netip.AddrPort]bool{{own, peer}: true, {peer, own}: false} {
		socket, found := listedSocket(strings.NewReader(string(table)), ends[0], ends[1])
		isWrong := socket.held != want || !socket.established || (want && socket.uid != os.Geteuid())
		if found && isWrong { // a listing can miss a socket
			t.Errorf("%v is listed as %+v", ends, socket)
		}
	}
	if socket, found := querySocket(peer, netip.AddrPortFrom(own.Addr(), 1)); found {
		t.Errorf("a listener counts as the connection %+v", socket)
	}
}

func FuzzListedSocket(f *testing.F) {
	local, remote := netip.MustParseAddrPort("1.0.0.1:16"), netip.MustParseAddrPort("1.0.0.1:32")
	f.Add("0: 01000001:0010 01000001:0020 01 00000000:00000000 00:00000000 00000000  1000  0 4711")
	f.Add("0: 01000001:0010 01000001:0020 06 00000000:00000000 03:00000F00 00000000     0  0 0")
	f.Fuzz(func(t *testing.T, table string) {
		socket, _ := listedSocket(strings.NewReader(table), local, remote)
		if socket.established && !strings.Contains(table, " 01000001:0010 01000001:0020 ") {
			t.Fatalf("user %d owns a socket that is not listed", socket.uid)
		}
	})
}
