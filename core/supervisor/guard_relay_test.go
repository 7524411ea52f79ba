package supervisor

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

func TestRelayPassesOnALongLastLineBeforeTheGuardEnds(t *testing.T) {
	to := &sink{}
	to.set(func() error {
		time.Sleep(time.Millisecond) // so that the relay is behind when the child ends
		return nil
	})
	stderr, await, err := relayStderr(to)
	if err != nil {
		t.Fatal(err)
	}
	const words = 1000
	if _, err := stderr.WriteString(strings.Repeat("ordinary ", words)); err != nil {
		t.Fatal(err)
	}
	stderr.Close()
	began := time.Now()
	await()
	gaveUp := time.Since(began) >= crashWait // on a machine that has paused
	if written, _ := to.counts(); written != words && !gaveUp {
		t.Errorf("%d of %d words were passed on", written, words)
	}
}

func TestFrozenChildIsKilledAndNamedAtAStop(t *testing.T) {
	child := exec.Command("sleep", "5")
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	logged := make(chan struct{})
	to := &sink{before: func() error {
		close(logged)
		return nil
	}}
	options := GuardOptions{Logger: hclog.New(&hclog.LoggerOptions{Output: to}), CrashCode: 70}
	code := options.endFrozen(child.Process, "it is frozen", true)
	if err := child.Wait(); err == nil || code != 0 {
		t.Errorf("the child ended with %v, and the guard with %d", err, code)
	}
	select {
	case <-logged:
	case <-time.After(10 * time.Second):
		t.Error("nothing was logged")
	}
}
