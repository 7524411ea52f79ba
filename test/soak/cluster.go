package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/test/internal/bench"
)

const controllers = 3

// controller is one controller process.
type controller struct {
	name, dir      string
	metricsAddress string
	group          atomic.Int64 // its process group; 0 while it is killed
}

type cluster struct {
	options
	daemons bench.Rowel
	members [controllers]*controller
	abort   context.CancelCauseFunc
}

// The retention is short so that the number of finished jobs in the state levels off early in the run.
const retention = `jobs { retention = "1m" }`

func startCluster(o options, abort context.CancelCauseFunc) (*cluster, error) {
	site := &bench.Site{Title: o.Rowel, Dir: o.Work}
	c := &cluster{options: o, abort: abort}
	c.daemons = bench.Rowel{Site: site, Binary: o.Rowel, Port: 18000, Controllers: controllers, TLS: true}
	if err := c.daemons.Install(); err != nil {
		return nil, err
	}
	for i, address := range c.daemons.Addresses(bench.Metrics) {
		name := fmt.Sprint("c", i)
		c.members[i] = &controller{name: name, dir: filepath.Join(o.Work, name), metricsAddress: address}
		if err := c.start(i); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// start starts a controller. The run is aborted if it exits without having been killed.
func (c *cluster) start(i int) error {
	timeouts := fmt.Sprintf("heartbeat_timeout = %q\nelection_timeout = %[1]q", c.RaftTimeout)
	process, err := c.daemons.StartController(i, timeouts, retention)
	if err != nil {
		return err
	}
	m := c.members[i]
	group := int64(process.Process.Pid)
	m.group.Store(group)
	go func() {
		if err := process.Wait(); m.group.Load() == group {
			text := m.log()
			c.abort(fmt.Errorf("controller %s exited (%v); its log ends:\n%s", m.name, err, text[max(0, len(text)-2000):]))
		}
	}()
	return nil
}

func (m *controller) kill() error { return syscall.Kill(-int(m.group.Swap(0)), syscall.SIGKILL) }

func (m *controller) log() string {
	text, _ := os.ReadFile(m.dir + ".log") // start has created it
	return string(text)
}

// get reads a page of the metrics port.
func (m *controller) get(path string) ([]byte, error) {
	response, err := (&http.Client{Timeout: time.Minute}).Get("http://" + m.metricsAddress + path)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s of %s: %s", path, m.name, response.Status)
	}
	return body, err
}

func (m *controller) ready() bool {
	_, err := m.get("/readyz")
	return err == nil
}

// metrics returns the values by name with labels, or none if the controller is not running.
func (m *controller) metrics() map[string]float64 {
	text, _ := m.get("/metrics")
	values := map[string]float64{}
	for line := range strings.Lines(string(text)) {
		if at := strings.LastIndexByte(line, ' '); at > 0 && line[0] != '#' {
			values[line[:at]], _ = strconv.ParseFloat(strings.TrimSpace(line[at:]), 64)
		}
	}
	return values
}

// leader waits for a leader and returns its position in members.
func (c *cluster) leader(ctx context.Context) (at int, err error) {
	err = await(ctx, "a leader", func() bool {
		for at = range c.members {
			if c.members[at].metrics()["rowel_raft_leader"] == 1 {
				return true
			}
		}
		return false
	})
	return at, err
}

func (c *cluster) addresses() []string { return c.daemons.Addresses(bench.API) }

// keep saves a file in the -keep directory, if there is one.
func (o options) keep(name string, content func() ([]byte, error)) {
	if o.Keep == "" {
		return
	}
	data, err := content()
	if err == nil {
		if o.Baseline {
			name = "baseline-" + name
		}
		path := filepath.Join(o.Keep, fmt.Sprint(o.Nodes, "-", name))
		err = errors.Join(os.MkdirAll(o.Keep, 0o755), os.WriteFile(path, data, 0o644))
	}
	if err != nil {
		progress("cannot save %s: %v", name, err)
	}
}

func (c *cluster) keepProfile(m *controller, name, profile string) {
	c.keep(name+".pprof", func() ([]byte, error) { return m.get("/debug/pprof/" + profile) })
}

// profileRestart keeps CPU profiles of a controller, one after another, from its first answer until it is ready.
func (c *cluster) profileRestart(ctx context.Context, m *controller) {
	listens := func() bool {
		_, err := m.get("/debug/pprof/threadcreate")
		return err == nil
	}
	if c.Keep == "" || await(ctx, m.name+" to listen", listens) != nil {
		return
	}
	for part := 1; ctx.Err() == nil && !m.ready(); part++ {
		c.keepProfile(m, fmt.Sprint("restart-", part), "profile?seconds=10")
	}
}

// await polls a condition for at most ten minutes.
func await(ctx context.Context, what string, condition func() bool) error {
	for deadline := time.Now().Add(10 * time.Minute); !condition(); {
		if time.Now().After(deadline) {
			return fmt.Errorf("timed out waiting for %s", what)
		}
		if !sleep(ctx, 100*time.Millisecond) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// sleep reports whether the time passed before ctx was done.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
