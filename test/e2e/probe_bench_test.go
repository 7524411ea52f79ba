package e2e

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

// BenchmarkProbe measures how long /livez of a real controller takes to answer, on a connection of its own and from a
// process of its own, as a kubelet asks: while nothing happens, while 256 clients submit, and while its disk is frozen.
func BenchmarkProbe(b *testing.B) {
	for _, c := range []struct {
		name  string
		begin func(c *cluster, d *disk) (end func())
	}{
		{"idle", func(*cluster, *disk) func() { return func() {} }},
		{"saturated", func(c *cluster, _ *disk) func() { return c.saturate(256) }},
		{"disk frozen", func(_ *cluster, d *disk) func() { d.freezes(); return d.thaw }},
	} {
		b.Run(c.name, func(b *testing.B) {
			d := newDisk(b, 256)
			cluster := newClusterWith(b, 1, "  stall_timeout = \"10m\"\n", "", d)
			b.Cleanup(d.thaw) // before the process is waited for
			end := c.begin(cluster, d)
			defer end()
			b.ResetTimer()
			latencies := askApart(b, "http://"+cluster.replicas[0].probes+"/livez", b.N)
			slices.Sort(latencies)
			b.ReportMetric(milliseconds(latencies[len(latencies)/2]), "p50-ms")
			b.ReportMetric(milliseconds(latencies[len(latencies)*99/100]), "p99-ms")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// askerEnv makes this program ask so many times at its first argument, and print how many nanoseconds each answer took.
const askerEnv = "ROWEL_TEST_ASK"

// askApart has another process ask: this one may be too busy to look at its own sockets.
func askApart(b *testing.B, url string, times int) (latencies []time.Duration) {
	b.Helper()
	asker := exec.Command("/proc/self/exe", url)
	asker.Env = append(os.Environ(), fmt.Sprintf("%s=%d", askerEnv, times))
	out, err := asker.Output()
	if err != nil {
		b.Fatalf("ask %s: %v\n%s", url, err, out)
	}
	for line := range strings.Lines(string(out)) {
		took, err := strconv.Atoi(strings.TrimSpace(line))
		if err != nil {
			b.Fatal(err)
		}
		latencies = append(latencies, time.Duration(took))
	}
	return latencies
}

// ask is what the other process does. It goes before all others and talks to the kernel itself, as if it had a processor to
// itself, on another machine: what is measured is the answer, not how long the question and the clock wait for their turn.
func ask(url string, times string) error {
	left, err := strconv.Atoi(times)
	if err != nil {
		return err
	}
	host, path, _ := strings.Cut(strings.TrimPrefix(url, "http://"), "/")
	address, err := netip.ParseAddrPort(host)
	if err != nil {
		return err
	}
	runtime.LockOSThread()
	_ = unix.SchedSetAttr(0, &unix.SchedAttr{Policy: unix.SCHED_FIFO, Priority: 1}, 0) // without the right to, it measures itself as well
	question := []byte("GET /" + path + " HTTP/1.1\r\nHost: " + host + "\r\n\r\n")
	latencies := make([]time.Duration, left)
	for i := range latencies {
		began := time.Now()
		if err := askOnce(address, question); err != nil {
			return err
		}
		latencies[i] = time.Since(began)
		time.Sleep(time.Millisecond)
	}
	for _, took := range latencies {
		fmt.Println(took.Nanoseconds())
	}
	return nil
}

func askOnce(address netip.AddrPort, question []byte) error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	if err := unix.Connect(socket, &unix.SockaddrInet4{Addr: address.Addr().As4(), Port: int(address.Port())}); err != nil {
		return err
	}
	if _, err := unix.Write(socket, question); err != nil {
		return err
	}
	answer := make([]byte, 1<<10)
	n, err := unix.Read(socket, answer)
	if err == nil && !bytes.HasPrefix(answer[:n], []byte("HTTP/1.1 200 ")) {
		err = fmt.Errorf("answer %q", answer[:n])
	}
	return err
}

// saturate has clients submit until end is called.
func (c *cluster) saturate(clients int) (end func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	ended := make(chan struct{})
	job := c.script("stream", "")
	for range clients {
		go func() {
			defer func() { ended <- struct{}{} }()
			for ctx.Err() == nil {
				_, _ = c.client.Submit(ctx, api.NewRequestKey(), []core.Submission{job}) // refused at the end
			}
		}()
	}
	return func() {
		cancel()
		for range clients {
			<-ended
		}
	}
}
