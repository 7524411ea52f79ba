package step

import (
	"crypto/rand"
	"net"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/test/testenv"
)

// listenAs opens an abstract socket on a thread that has a user's ID, and that then ends.
func listenAs(t *testing.T, uid uintptr) (address string) {
	address = "@rowel-steps-" + rand.Text()
	done := make(chan error)
	go func() {
		runtime.LockOSThread()
		if _, _, errno := unix.RawSyscall(unix.SYS_SETRESUID, uid, uid, 0); errno != 0 {
			done <- errno
			return
		}
		listener, err := net.Listen("unix", address)
		if err == nil {
			t.Cleanup(func() { _ = listener.Close() })
		}
		done <- err
	}()
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	return address
}

func TestAnotherUserCannotStandInForAKilledStepManager(t *testing.T) {
	testenv.Root(t, "listen as another user")
	t.Setenv(steplink.ManagerVariable, listenAs(t, 1992))
	if DialManager(t.Context(), &Call{}) != nil {
		t.Error("srun would send its request to another user's socket")
	}
}
