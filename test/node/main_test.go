//go:build node

package node

import (
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"syscall"
	"testing"
	"time"
)

var (
	debFlag   = flag.String("deb", "", "the Debian package to test")
	seedsFlag = flag.String("seeds", "1-20", "the seeds of TestSeeds, such as 7 or 1-3,9")
)

const (
	// hangTimeout bounds a wait whose duration is no promise. An emulated guest on a busy machine is very slow.
	hangTimeout = 90 * time.Second
	bootTimeout = 10 * time.Minute

	pollInterval = 300 * time.Millisecond
)

// All tests use these. TestMain starts them.
var (
	theController controller
	theWitness    witness
)

func TestMain(m *testing.M) {
	flag.Parse()
	if _, err := os.Stat(monitorSocket); err != nil {
		log.Fatal("there is no guest: run make test-node")
	}
	err := setUp()
	if err == nil {
		m.Run()
	}
	if err := errors.Join(err, theController.stop(syscall.SIGTERM)); err != nil {
		log.Fatalf("%v\nthe guest's console:\n%s", err, tail(consoleLog))
	}
}

// setUp skips what an earlier run has done in the same guest.
func setUp() error {
	phases := []struct {
		name string
		run  func() error
	}{
		{"unpack the package", unpackPackage},
		{"create the cluster", createCluster},
		{"start the controller", theController.start},
		{"listen for the jobs' messages", theWitness.listen},
		{"boot the guest", awaitBoot},
		{"install the package", installPackage},
		{"join the cluster", joinCluster},
	}
	for _, phase := range phases {
		log.Print(phase.name)
		if err := phase.run(); err != nil {
			return fmt.Errorf("%s: %w", phase.name, err)
		}
	}
	return nil
}

// poll repeats a check until it passes, and returns its last error at the timeout.
func poll(timeout time.Duration, check func() error) error {
	deadline := time.Now().Add(timeout)
	for {
		err := check()
		if err == nil {
			return nil
		}
		var final finalError
		if errors.As(err, &final) {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("after %v: %w", timeout, err)
		}
		time.Sleep(pollInterval)
	}
}

// finalError ends a poll, because waiting cannot help.
type finalError struct{ error }

// tail returns the end of a log.
func tail(path string) string {
	const maxBytes = 1500
	text, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	return string(text[max(0, len(text)-maxBytes):])
}
