package probe_test

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rowelhq/rowel/core/probe"
)

// reporting has a probe report to a relay until stop is called, in a synctest bubble.
func reporting(t *testing.T, p *probe.Probe) (relay *probe.Relay, stop func()) {
	t.Helper()
	reader, writer := io.Pipe()
	relay = probe.NewRelay()
	ctx, cancel := context.WithCancel(t.Context())
	go relay.Follow(reader)
	go func() { _ = p.Report(ctx, writer) }()
	t.Cleanup(func() { writer.Close() })
	return relay, cancel
}

func words(relay *probe.Relay) (live, ready string) {
	synctest.Wait()
	said := func(path string) string {
		response := httptest.NewRecorder()
		relay.Handler().ServeHTTP(response, httptest.NewRequest(http.MethodGet, path, nil))
		return response.Body.String()
	}
	return said("/livez"), said("/readyz")
}

func TestRelaySaysWhatTheProbeWould(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := probe.New(nil)
		relay, stop := reporting(t, p)
		defer stop()
		core := p.Check("core", probe.Joining)
		for _, word := range []probe.Word{probe.Joining, probe.OK, probe.Stalled, probe.OK, probe.Dead} {
			core.Set(word)
			if live, ready := words(relay); live != string(p.Live()) || ready != string(p.Ready()) {
				t.Errorf("the relay says %s and %s of a core that is %s", live, ready, word)
			}
			time.Sleep(time.Minute)
			if live, ready := words(relay); live != string(p.Live()) || ready != string(p.Ready()) {
				t.Errorf("a minute later the relay says %s and %s of a core that is %s", live, ready, word)
			}
		}
	})
}

func TestRelayOfAProcessThatStillStarts(t *testing.T) {
	relay := probe.NewRelay()
	for _, path := range []string{"/livez", "/readyz"} {
		response := httptest.NewRecorder()
		relay.Handler().ServeHTTP(response, httptest.NewRequest(http.MethodGet, path, nil))
		if response.Code != http.StatusServiceUnavailable || response.Body.String() != "joining" {
			t.Errorf("%s: %d %q, want 503 joining", path, response.Code, response.Body)
		}
	}
}

func TestRelayOfAProcessThatStandsStill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := probe.New(nil)
		p.Check("core", probe.OK)
		relay, stop := reporting(t, p)
		synctest.Wait()
		stop()
		for _, want := range []struct {
			after       time.Duration
			live, ready string
		}{{900 * time.Millisecond, "ok", "ok"}, {time.Second, "ok", "stalled"}, {4 * time.Second, "dead", "dead"}} {
			time.Sleep(want.after)
			if live, ready := words(relay); live != want.live || ready != want.ready {
				t.Errorf("another %s later: %s and %s, want %s and %s", want.after, live, ready, want.live, want.ready)
			}
		}
	})
}

func TestRelayOfAProcessThatHasEnded(t *testing.T) {
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	relay := probe.NewRelay()
	if _, err := io.WriteString(writer, `[{"Name":"core","Word":"ok"}]`); err != nil {
		t.Fatal(err)
	}
	writer.Close()
	relay.Follow(reader)
	response := httptest.NewRecorder()
	relay.Handler().ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/livez", nil))
	if response.Code != http.StatusServiceUnavailable || response.Body.String() != "dead" {
		t.Errorf("%d %q, want 503 dead", response.Code, response.Body)
	}
}

func TestRelayToleratesTheSilenceOfASlowCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := probe.New(nil)
		p.Check("core", probe.OK)
		relay, stop := reporting(t, p)
		relay.Tolerate(15*time.Second, time.Minute)
		synctest.Wait()
		stop()
		for _, want := range []string{"ok", "stalled", "stalled", "stalled", "dead"} {
			time.Sleep(14 * time.Second)
			if _, ready := words(relay); ready != want {
				t.Errorf("the relay says %s, want %s", ready, want)
			}
		}
	})
}
