package consensus

import (
	"flag"
	"os"
	"runtime/debug"
	"testing"

	"go.uber.org/goleak"
	"golang.org/x/sys/unix"
)

// Tests that mostly wait run in parallel. CPU-bound tests, including those in virtual time, stay serial because
// they would delay the heartbeats of the others.
func TestMain(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" {
		preferMemoryForTempDirs()
		debug.SetGCPercent(400) // the heap is small, and virtual time allocates millions of timers
	}
	// A raft whose main loop hangs never answers a leadership transfer.
	goleak.VerifyTestMain(m,
		goleak.IgnoreAnyFunction("github.com/rowelhq/rowel/core/consensus.(*Member).TransferLeadership.func1"))
}

// preferMemoryForTempDirs puts data directories on tmpfs if it has room. On a disk shared with parallel tests,
// one fsync can outlast a leader's lease. The tests of logstore and of the binary use the real disk.
func preferMemoryForTempDirs() {
	const dir = "/dev/shm"
	var stat unix.Statfs_t
	if unix.Statfs(dir, &stat) == nil && stat.Bavail*uint64(stat.Bsize) > 1<<30 && unix.Access(dir, unix.W_OK) == nil {
		_ = os.Setenv("TMPDIR", dir)
	}
}
