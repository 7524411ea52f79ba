package client

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rowelhq/rowel/core/internal/localsock"
)

func TestFindSocket(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, name := range []string{"live", "live2", "dead"} {
		listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: name})
		if err != nil {
			t.Fatal(err)
		}
		listener.SetUnlinkOnClose(false)
		defer listener.Close()
		if name == "dead" {
			_ = listener.Close()
		}
	}
	if err := os.MkdirAll("data/raft", 0o755); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct{ controller, job, login, agent, want string }{
		{"live", "live2", "live2", "live2", "unix:live "},
		{"dead", "live", "live2", "live2", "unix:live "},
		{"none", "dead", "live", "live", "unix:dead "},
		{"none", "", "live", "live2", "unix:live "},
		{"dead", "none", "dead", "live", "unix:live "},
		{"data/restarting", "", "none", "dead", "unix:data/restarting "},
		{"none", "", "none", "dead", "not authenticated: no agent answers at dead"},
		{"none", "", "none", "none", "not authenticated: no agent or controller runs"},
	} {
		synctest.Test(t, func(t *testing.T) {
			address, err := findSocket(tc.controller, tc.job, tc.login, tc.agent)
			if got := fmt.Sprint(address, " ", err); !strings.Contains(got, tc.want) {
				t.Errorf("%+v: got %q", tc, got)
			}
		})
	}
}

func writeProcess(t testing.TB, proc string, pid int, status, cmdline string) {
	dir := filepath.Join(proc, fmt.Sprint(pid))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"status": status, "cmdline": cmdline} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestShimSpoolSkipsOtherUsersProcesses(t *testing.T) {
	proc := t.TempDir()
	status := func(parent, uid int) string { return fmt.Sprintf("Name:\tx\nPPid:\t%d\nUid:\t%d\t0\n", parent, uid) }
	writeProcess(t, proc, 12, status(11, os.Geteuid()), "bash\x00-c\x00true\x00")
	writeProcess(t, proc, 11, status(10, os.Geteuid()+1), "rowel-shim\x00shim\x00/fake\x00a\x00")
	writeProcess(t, proc, 10, status(1, 0), "rowel-shim\x00shim\x00/spool\x00a\x00")
	if inJob, outside := localsock.ShimSpool(proc, 12), localsock.ShimSpool(proc, 13); inJob != "/spool" || outside != "" {
		t.Errorf("got %q in a job and %q outside", inJob, outside)
	}
}

func FuzzShimSpool(f *testing.F) {
	f.Add("\nPPid:\t2\nUid:\t0", "rowel-shim\x00/spool\x00a")
	f.Add("\nPPid:\t2\n", "rowel-shim")
	proc := f.TempDir()
	f.Fuzz(func(t *testing.T, status, cmdline string) {
		writeProcess(t, proc, 2, status, cmdline)
		if spool := localsock.ShimSpool(proc, 2); spool != "" && !strings.HasPrefix(cmdline, "rowel-shim\x00") {
			t.Errorf("got %q from a process that is no shim", spool)
		}
	})
}
