// Package e2e holds the end-to-end tests, which use real processes, real disks and kill -9. They use only the rowel
// binary and the API client.
package e2e

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// rowel is the binary under test.
var rowel string

// binaryEnv names a binary to test in place of this source tree's.
const binaryEnv = "ROWEL_TEST_BINARY"

func TestMain(m *testing.M) {
	runtime.LockOSThread() // /proc/self shows the main thread, so no test may move that into a namespace
	if times := os.Getenv(askerEnv); times != "" {
		if err := ask(os.Args[1], times); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	if rowel = os.Getenv(binaryEnv); rowel == "" {
		var err error
		if rowel, err = testenv.BuildBinary(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	parseFlags()
	// "rowel dev" announces itself beside the login, where the user's own commands would find it.
	login, err := os.MkdirTemp("", "login")
	if err == nil {
		defer os.RemoveAll(login)
		err = os.Setenv("ROWEL_LOGIN", filepath.Join(login, "login.json"))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	m.Run()
}

// parseFlags changes two defaults of `go test`. These tests mostly wait, so two at a time on two cores would exceed its
// timeout. With -short, only the tests named TestSmoke… run; `make test-rest` runs the others.
func parseFlags() {
	_ = flag.Set("test.parallel", "8")
	flag.Parse()
	if testing.Short() && flag.Lookup("test.run").Value.String() == "" {
		_ = flag.Set("test.run", "^TestSmoke")
	}
}
