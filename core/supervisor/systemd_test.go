package supervisor

import (
	"context"
	"net"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// manager is a service manager that notes what it is told.
func manager(t *testing.T) (next func() string) {
	path := filepath.Join(t.TempDir(), "notify")
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	t.Setenv("NOTIFY_SOCKET", path)
	return func() string {
		t.Helper()
		buffer := make([]byte, 1024)
		_ = socket.SetReadDeadline(time.Now().Add(10 * time.Second))
		n, err := socket.Read(buffer)
		if err != nil {
			t.Fatal(err)
		}
		return string(buffer[:n])
	}
}

func TestManagerHearsReadinessAndLife(t *testing.T) {
	next := manager(t)
	t.Setenv("WATCHDOG_USEC", "400000")
	var ready, live atomic.Value
	ready.Store("joining")
	live.Store("ok")
	word := func(v *atomic.Value) func() string { return func() string { return v.Load().(string) } }
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- TellManager(ctx, word(&live), word(&ready)) }()

	if got := next(); got != "STATUS=readyz: joining" {
		t.Errorf("first it says %q", got)
	}
	if got := next(); got != "WATCHDOG=1" {
		t.Errorf("then it says %q", got)
	}
	ready.Store("ok")
	for got := next(); !strings.Contains(got, "READY=1"); got = next() {
		if got != "WATCHDOG=1" {
			t.Errorf("before it is ready it says %q", got)
		}
	}
	live.Store("dead")
	ready.Store("stopping")
	for got := next(); !strings.Contains(got, "STOPPING=1"); got = next() {
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
