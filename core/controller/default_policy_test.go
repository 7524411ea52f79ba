package controller

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/plugin"
)

func TestDefaultPolicyIsLoadedAgainAfterAFailure(t *testing.T) {
	host, err := plugin.Open(t.Context(), plugin.Config{})
	if err != nil {
		t.Fatal(err)
	}
	native, err := host.LoadNative(plugin.Limits{})
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		built  bool
		within time.Duration
	}{"load": {true, lastRetry}, "build": {false, buildRetry}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := &defaultPolicy{settled: make(chan struct{})}
				d.current.Store(native)
				repaired := time.Now().Add(time.Hour)
				go d.loadUntilDone(t.Context(), func(context.Context) *loadFailure {
					if time.Now().Before(repaired) {
						return &loadFailure{errors.New("timed out"), c.built}
					}
					return nil
				}, hclog.NewNullLogger())
				<-d.settled
				warning := strings.Join(d.warnings(), "")
				if !strings.Contains(warning, "timed out") || strings.Contains(warning, "Debian package") == c.built {
					t.Errorf("the warning is %q", warning)
				}
				time.Sleep(time.Until(repaired) + c.within + time.Second)
				if failure := d.failure.Load(); failure != nil {
					t.Errorf("%v after the repair: %v", c.within, failure.err)
				}
			})
		})
	}
}
