package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/core/api/client"
)

const controllers = 3

// controller is one controller process. It listens on port and the two ports after it.
type controller struct {
	name, dir string
	port      int
	group     atomic.Int64 // its process group; 0 while it is killed
}

type cluster struct {
	options
	members [controllers]*controller
	abort   context.CancelCauseFunc
}

// The retention is short so that the number of finished jobs in the state levels off early in the run.
const controllerConfig = `name = %[1]q
data_dir = %[2]q
tls {
  ca   = "tls/ca.pem"
  cert = "tls/%[1]s.pem"
  key  = "tls/%[1]s.key"
}
api { listen = "127.0.0.1:%[3]d" }
raft {
  listen = "127.0.0.1:%[4]d"
  peers  = ["127.0.0.1:18001", "127.0.0.1:18011", "127.0.0.1:18021"]

  heartbeat_timeout = %[6]q
  election_timeout  = %[6]q
}
probes { enabled = false }
metrics {
  listen = "127.0.0.1:%[5]d"
  pprof  = true
}
jobs { retention = "1m" }
`

func startCluster(o options, abort context.CancelCauseFunc) (*cluster, error) {
	c := &cluster{options: o, abort: abort}
	for _, args := range [][]string{{"tls", "init", "rowel"}, {"tls", "issue", "controller", "c[0-2]"}} {
		if out, err := c.command(args...).CombinedOutput(); err != nil {
			return nil, fmt.Errorf("rowel %s: %w: %s", strings.Join(args, " "), err, out)
		}
	}
	for i := range c.members {
		name := fmt.Sprint("c", i)
		m := &controller{name: name, dir: filepath.Join(o.Work, name), port: 18000 + 10*i}
		c.members[i] = m
		config := fmt.Appendf(nil, controllerConfig, name, m.dir, m.port, m.port+1, m.port+2, o.RaftTimeout)
		if err := os.WriteFile(m.dir+".hcl", config, 0o644); err != nil {
			return nil, err
		}
		if err := c.start(m); err != nil {
			return nil, err
		}
	}
	return c, nil
}

func (c *cluster) command(args ...string) *exec.Cmd {
	command := exec.Command(c.Rowel, args...)
	command.Dir, command.Env = c.Work, []string{"HOME=" + c.Work}
	return command
}

// start starts a controller. The run is aborted if it exits without having been killed.
func (c *cluster) start(m *controller) error {
	log, err := os.OpenFile(m.dir+".log", os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	process := c.command("controller", "--config", m.dir+".hcl")
	process.Stdout, process.Stderr, process.SysProcAttr = log, log, &syscall.SysProcAttr{Setpgid: true}
	if err := process.Start(); err != nil {
		return err
	}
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
	response, err := (&http.Client{Timeout: time.Minute}).Get(fmt.Sprint("http://127.0.0.1:", m.port+2, path))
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

func (c *cluster) addresses() (all []string) {
	for _, m := range c.members {
		all = append(all, fmt.Sprint("127.0.0.1:", m.port))
	}
	return all
}

// client returns a client of the controllers' Unix sockets that starts with the given one.
func (c *cluster) client(first int) (*client.Client, error) {
	var sockets []string
	for i := range c.members {
		sockets = append(sockets, "unix:"+filepath.Join(c.members[(first+i)%controllers].dir, "rowel.sock"))
	}
	return client.New(sockets, client.WithRetryTimeout(time.Minute))
}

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
