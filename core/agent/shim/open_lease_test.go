package shim

import (
	"os"
	"os/signal"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestOpenWaitsUntilALeaseIsBroken(t *testing.T) {
	path := filepath.Join(t.TempDir(), "out")
	holder, err := os.OpenFile(path, os.O_RDONLY|os.O_CREATE, 0o644)
	if err != nil {
		t.Fatal(err)
	}
	defer holder.Close()
	broken := make(chan os.Signal, 1)
	signal.Notify(broken, unix.SIGIO)
	defer signal.Stop(broken)
	if _, err := unix.FcntlInt(holder.Fd(), unix.F_SETLEASE, unix.F_RDLCK); err != nil {
		testenv.Missing(t, "a file system with leases: %v", err)
	}
	go func() {
		<-broken
		_ = holder.Close()
	}()
	file, err := openOutputAs(account{}, path, unix.O_WRONLY|unix.O_TRUNC, 0)
	if err != nil {
		t.Fatal(err)
	}
	_ = file.Close()
}
