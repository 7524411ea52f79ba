package remote

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestCommandsFindOnlyTheirOwnUsersDev(t *testing.T) {
	testenv.Root(t, "listen as another user")
	for uid, wantFound := range map[int]bool{0: true, 65534: false} {
		t.Setenv("ROWEL_LOGIN", filepath.Join(t.TempDir(), "login.json"))
		socket := fmt.Sprintf("@rowel-dev-test-%d-%d", os.Getpid(), uid) // abstract, so that any user can create it
		if err := syscall.Seteuid(uid); err != nil {
			t.Fatal(err)
		}
		listener, err := net.Listen("unix", socket)
		if err := errors.Join(err, syscall.Seteuid(0), os.Symlink(socket, devLink())); err != nil {
			t.Fatal(err)
		}
		if found := runningDev() == socket; found != wantFound {
			t.Errorf("the cluster of UID %d is found: %v", uid, found)
		}
		_ = listener.Close()
	}
}
