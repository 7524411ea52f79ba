package consensus

import (
	"flag"
	"os"
	"runtime/debug"
	"testing"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"
)

func TestMain(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		preferMemoryForTempDirs()
		debug.SetGCPercent(400) // the heap is small, and virtual time allocates millions of timers
	}
	goleak.VerifyTestMain(m)
}

// preferMemoryForTempDirs puts data directories on tmpfs if it has room, which saves thousands of fsyncs.
// The tests of logstore and of the binary use the real disk.
func preferMemoryForTempDirs() {
	const dir = "/dev/shm"
	var stat unix.Statfs_t
	if unix.Statfs(dir, &stat) == nil && stat.Bavail*uint64(stat.Bsize) > 1<<30 && unix.Access(dir, unix.W_OK) == nil {
		_ = os.Setenv("TMPDIR", dir)
	}
}
