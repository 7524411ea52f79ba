package hangup

import (
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
)

func TestOnlyDaemonsCatchTheSignalEarly(t *testing.T) {
	for line, want := range map[string]bool{
		"/usr/bin/rowel agent --config c.hcl": true,
		"rowel controller":                    true,
		"./rowel web":                         true,
		"rowel":                               false,
		"rowel run agent":                     false,
		"srun agent":                          false,
		"/usr/bin/trowel agent":               false,
	} {
		if got := isDaemon(strings.Fields(line)); got != want {
			t.Errorf("%s: got %t", line, got)
		}
	}
}

func TestSignalDuringTheStartIsHandledAfterIt(t *testing.T) {
	caught, witness := Catch(), Catch()
	if err := syscall.Kill(os.Getpid(), syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	<-witness
	reloaded := make(chan struct{})
	caught.Handle(t.Context(), sync.OnceFunc(func() { close(reloaded) }))
	<-reloaded
}
