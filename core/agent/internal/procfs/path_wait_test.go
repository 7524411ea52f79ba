package procfs

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func TestPathWaitsNamesTheFileOfACallThatDoesNotReturn(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	fifo := filepath.Join(dir, "fifo")
	if err := unix.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	var pids []int
	for _, command := range []*exec.Cmd{exec.Command("cat", "fifo"), exec.Command("sleep", "600")} {
		command.Dir = dir
		if err := command.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = command.Process.Kill()
			_ = command.Wait()
		})
		pids = append(pids, command.Process.Pid)
	}
	const period = 20 * time.Millisecond
	want := []PathWait{{Name: "cat", Path: fifo}}
	var waits []PathWait
	for deadline := time.Now().Add(time.Minute); !slices.Equal(waits, want) && time.Now().Before(deadline); {
		waits = PathWaits(pids, uint32(os.Getuid()), period)
	}
	if !slices.Equal(waits, want) {
		t.Errorf("the waits are %v", waits)
	}
	if waits := PathWaits(pids, uint32(os.Getuid())+1, period); waits != nil {
		t.Errorf("another user sees %v", waits)
	}
}

func FuzzParseSyscall(f *testing.F) {
	f.Add("257 0xffffff9c 0x7ffd 0x0 0x0 0x0 0x0 0x7ffd 0x7f12\n")
	f.Add("-1 0x7ffd 0x7f12\n")
	f.Add("running\n")
	f.Fuzz(func(t *testing.T, line string) {
		_, _, valid := parseSyscall(line)
		if valid && (len(strings.Fields(line)) < 3 || strings.HasPrefix(line, "-1 ")) {
			t.Errorf("%q is taken for a call", line)
		}
	})
}
