package adopt

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/agent/internal/procfs"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/test/testenv"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func process(t *testing.T, pid int) procfs.Stat {
	stat, err := procfs.Read(pid)
	must(t, err)
	return stat
}

func TestOnlyTheCallersParentIsAdopted(t *testing.T) {
	testenv.Root(t, "serve logins")
	s, err := spool.Open(t.TempDir())
	must(t, err)
	stop, err := Serve(s, "shim", func(Request) Reply { return Reply{Variables: []string{"A=1"}} })
	must(t, err)
	defer stop()
	parent := process(t, os.Getppid())
	reused := procfs.Stat{PID: parent.PID, Start: parent.Start + 1}
	for target, want := range map[procfs.Stat]bool{parent: true, reused: false, process(t, os.Getpid()): false, {}: false} {
		reply, err := Call(t.Context(), s, "shim", Request{Op: OpAdopt, Process: target})
		if err != nil || (reply.Variables != nil) != want || (reply.Error == "") != want {
			t.Errorf("%+v: %+v, %v", target, reply, err)
		}
	}
}

func TestOpenedFindsOnlyTheClient(t *testing.T) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	conn, err := net.Dial("tcp", listener.Addr().String())
	must(t, err)
	defer conn.Close()
	from, to := conn.LocalAddr().(*net.TCPAddr).Port, conn.RemoteAddr().(*net.TCPAddr).Port
	for _, test := range []struct {
		client string
		pid    int
		want   bool
	}{
		{"127.0.0.1", os.Getpid(), true},
		{"::ffff:127.0.0.1", os.Getpid(), true},
		{"127.0.0.1", os.Getppid(), false},
		{"127.0.0.9", os.Getpid(), false},
		{"UNKNOWN", os.Getpid(), false},
	} {
		if Opened(fmt.Sprintf("%s %d 127.0.0.1 %d", test.client, from, to), []procfs.Stat{{PID: test.pid}}) != test.want {
			t.Errorf("wrong result for %+v", test)
		}
	}
}

func TestEnvFileIsReplacedOnlyIfItsOwnerIsDeadOrHangs(t *testing.T) {
	self := process(t, os.Getpid())
	for _, test := range []struct {
		owner procfs.Stat
		age   time.Duration
		free  bool
	}{{self, 0, false}, {self, 2 * maxTurn, true}, {procfs.Stat{PID: self.PID}, 0, true}} {
		path := filepath.Join(t.TempDir(), "environment")
		must(t, WriteEnvFile(t.Context(), path, test.owner, []string{"A=1"}))
		must(t, os.Chtimes(path, time.Time{}, time.Now().Add(-test.age)))
		if written, err := writeIfFree(path, "A=2"); written != test.free || err != nil {
			t.Errorf("%+v: written %v, error %v", test, written, err)
		}
	}
}

func FuzzClientSocket(f *testing.F) {
	f.Add("127.0.0.1 50000 127.0.0.2 22")
	f.Add("fe80::1%eth0 1 ::1 65535")
	columns := regexp.MustCompile(`^ (([0-9A-F]{8}|[0-9A-F]{32}):[0-9A-F]{4} ){2}$`)
	f.Fuzz(func(t *testing.T, connection string) {
		if socket, valid := clientSocket(connection); valid && !columns.MatchString(socket.endpoints) {
			t.Errorf("%q gives %q", connection, socket.endpoints)
		}
	})
}
