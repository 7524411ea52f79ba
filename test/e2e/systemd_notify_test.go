package e2e

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
)

// serviceManager stands in for systemd for the processes that start afterwards. It returns a function that waits for a word.
func serviceManager(t *testing.T) (hears func(word string)) {
	dir, err := os.MkdirTemp("", "notify") // a socket's path must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	path := filepath.Join(dir, "socket")
	socket, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { socket.Close() })
	t.Setenv("NOTIFY_SOCKET", path)
	t.Setenv("WATCHDOG_USEC", "1000000")
	return func(word string) {
		t.Helper()
		_ = socket.SetReadDeadline(time.Now().Add(20 * time.Second))
		for buffer := make([]byte, 1024); ; {
			n, err := socket.Read(buffer)
			if err != nil {
				t.Fatalf("the manager does not hear %s: %v", word, err)
			}
			if strings.Contains(string(buffer[:n]), word) {
				return
			}
		}
	}
}

// TestServiceManagerAndControllerUnderstandEachOther checks with real processes what the units in deploy/systemd rely on: the
// controller's word comes from a child of the process that was started, and SIGHUP goes to that.
func TestServiceManagerAndControllerUnderstandEachOther(t *testing.T) {
	hears := serviceManager(t)
	controller := newCluster(t, 1, "").replicas[0]
	hears("READY=1")
	hears("WATCHDOG=1")
	if err := syscall.Kill(controller.cmd.Process.Pid, syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	eventually(t, hangTimeout, "the controller reads its configuration again", func() bool {
		return strings.Contains(controller.log.String(), "configuration reloaded")
	})
	if !controller.ready() {
		t.Error("it is not ready any more")
	}
}

// systemd restarts a unit that exits before READY, also with status 0.
func TestRemovedControllerEndsItsStartBeforeItExits(t *testing.T) {
	testenv.Slow(t)
	c := newCluster(t, 3, "")
	gone := c.leader()
	c.member(0, "remove", gone.name)
	gone.wait(hangTimeout)
	hears := serviceManager(t)
	gone.start()
	hears("READY=1")
	if code := gone.wait(hangTimeout); code != 0 {
		t.Errorf("it exits with %d", code)
	}
}
