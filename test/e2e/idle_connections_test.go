package e2e

import (
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// idlers is how many connections say nothing.
const idlers = 10_000

// crowd opens idle connections to every port of a controller, and returns what closes them.
func (r *replica) crowd(t testing.TB) (leave func()) {
	t.Helper()
	var conns []net.Conn
	ports := []string{r.api, r.raft, r.probes, r.metrics}
	for i := range idlers {
		conn, err := net.DialTimeout("tcp", ports[i%len(ports)], 20*time.Second)
		if err != nil {
			t.Fatalf("connection %d: %v", i, err)
		}
		conns = append(conns, conn)
	}
	return func() {
		for _, conn := range conns {
			conn.Close()
		}
	}
}

// TestIdleConnectionsKeepNobodyOut surrounds the leader with them: a controller that was away
// still finds the way back to it, and so do clients.
func TestIdleConnectionsKeepNobodyOut(t *testing.T) {
	t.Parallel()
	c := (&cluster{t: t, dir: t.TempDir(), secure: newAuthority(t)}).form(3, "", "")
	leader := c.leader()
	var away *replica
	for _, r := range c.replicas {
		if r != leader {
			away = r
		}
	}
	away.kill()
	defer leader.crowd(t)()
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", leader.daemon()))
	if err != nil || len(files) > 2000 {
		t.Errorf("the leader has %d files open, of %d connections (%v)", len(files), idlers, err)
	}
	slow := map[string]net.Conn{}
	for port, says := range map[string]string{leader.api: "\x16", leader.raft: "\x16", leader.probes: "GET /", leader.metrics: "GET /"} {
		conn, err := net.Dial("tcp", port)
		if err == nil {
			defer conn.Close()
			_, err = conn.Write([]byte(says))
		}
		if err != nil {
			t.Fatal(err)
		}
		slow[port] = conn
	}
	away.start()
	eventually(t, hangTimeout, "the controller that was away is ready", away.ready)
	if !leader.ready() {
		t.Error("the leader's probe does not answer")
	}
	for port, conn := range slow {
		_ = conn.SetReadDeadline(time.Now().Add(30 * time.Second))
		if _, err := io.Copy(io.Discard, conn); os.IsTimeout(err) {
			t.Errorf("port %s waits for a client that does not go on", port)
		}
	}
	if ids := c.submit(c.script("after", "true")); len(ids) != 1 {
		t.Errorf("submitted %v", ids)
	}
}

// BenchmarkBesideIdleConnections submits jobs one by one, with and without the crowd, and reports
// how many times as high the 99th percentile is with it.
func BenchmarkBesideIdleConnections(b *testing.B) {
	c := (&cluster{t: b, dir: b.TempDir(), secure: newAuthority(b)}).form(1, "", "")
	job := c.script("bench", "true")
	p99 := func() time.Duration {
		took := make([]time.Duration, 0, 2000)
		for range cap(took) {
			began := time.Now()
			if _, err := c.client.Submit(b.Context(), api.NewRequestKey(), []core.Submission{job}); err != nil {
				b.Fatal(err)
			}
			took = append(took, time.Since(began))
		}
		slices.Sort(took)
		return took[len(took)*99/100]
	}
	var ratios []float64
	for range b.N {
		alone := p99()
		leave := c.replicas[0].crowd(b)
		ratios = append(ratios, float64(p99())/float64(alone))
		leave()
	}
	slices.Sort(ratios)
	b.ReportMetric(ratios[len(ratios)/2], "p99-ratio")
	b.ReportMetric(0, "ns/op")
}
