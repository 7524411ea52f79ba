package pmi

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
)

// cluster is the Servers of one step, connected in memory.
type cluster struct {
	t       *testing.T
	step    Step
	servers []*Server
	ctx     context.Context // ends with the first abort
	cancel  context.CancelCauseFunc

	mu      sync.Mutex
	gathers map[string]*gathering
}

type gathering struct {
	parts map[uint32][]byte
	done  chan struct{}
}

type aborted struct {
	rank    uint32
	code    int
	message string
}

func (a aborted) Error() string {
	return fmt.Sprintf("rank %d, code %d: %s", a.rank, a.code, a.message)
}

func newCluster(t *testing.T, step Step) *cluster {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	t.Cleanup(cancel)
	c := &cluster{t: t, step: step, gathers: map[string]*gathering{}}
	c.ctx, c.cancel = context.WithCancelCause(ctx)
	step.Job, step.ID = 7, 2
	for node := range step.Ranks {
		step.Nodes = append(step.Nodes, fmt.Sprint("n", node))
	}
	for step.Node = range step.Ranks {
		step.Dir = t.TempDir()
		server, err := Start(step, peer{c, uint32(step.Node)})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(server.Close)
		c.servers = append(c.servers, server)
	}
	return c
}

func (c *cluster) server(rank uint32) *Server { return c.servers[c.servers[0].nodeOf[rank]] }

// wantAbort waits for Peers.Abort.
func (c *cluster) wantAbort(code int, text string) {
	c.t.Helper()
	<-c.ctx.Done()
	if got, _ := context.Cause(c.ctx).(aborted); got.code != code || !strings.Contains(got.message, text) {
		c.t.Fatalf("step ended with %q, want code %d and %q", context.Cause(c.ctx), code, text)
	}
}

// run runs a command as every rank. It returns the sorted lines of output, and the ranks that did not finalise.
func (c *cluster) run(command ...string) (lines []string, unfinished []uint32) {
	c.t.Helper()
	var tasks sync.WaitGroup
	for _, rank := range slices.Concat(c.step.Ranks...) {
		variables, fd3, err := c.server(rank).Task(rank)
		if err != nil {
			c.t.Fatal(err)
		}
		var output bytes.Buffer
		task := exec.CommandContext(c.ctx, command[0], command[1:]...)
		task.Env, task.ExtraFiles = slices.Concat(c.step.Environment, variables), []*os.File{fd3}
		task.Stdout, task.Stderr, task.WaitDelay = &output, &output, time.Second
		err = task.Start()
		_ = fd3.Close()
		tasks.Go(func() {
			if err == nil {
				err = task.Wait()
			}
			if err != nil {
				fmt.Fprintf(&output, "rank %d: %v\n", rank, err)
			}
			active := c.server(rank).Exited(rank)
			c.mu.Lock()
			defer c.mu.Unlock()
			lines = slices.AppendSeq(lines, strings.Lines(output.String()))
			if active {
				unfinished = append(unfinished, rank)
			}
		})
	}
	tasks.Wait()
	slices.Sort(lines)
	slices.Sort(unfinished)
	return lines, unfinished
}

// wantOutput runs a command that must succeed.
func (c *cluster) wantOutput(want string, command ...string) {
	c.t.Helper()
	lines, unfinished := c.run(command...)
	if got := strings.Join(lines, ""); got != want || unfinished != nil || c.ctx.Err() != nil {
		c.t.Fatalf("got:\n%swant:\n%sunfinished: %v, abort: %v", got, want, unfinished, context.Cause(c.ctx))
	}
}

type peer struct {
	*cluster
	node uint32
}

func (p peer) AllGather(ctx context.Context, key string, nodes []uint32, data []byte) ([][]byte, error) {
	if nodes == nil {
		for node := range p.step.Ranks {
			nodes = append(nodes, uint32(node))
		}
	}
	p.mu.Lock()
	g := p.gathers[key]
	if g == nil {
		g = &gathering{parts: map[uint32][]byte{}, done: make(chan struct{})}
		p.gathers[key] = g
	}
	if g.parts[p.node] = data; len(g.parts) == len(nodes) {
		delete(p.gathers, key)
		close(g.done)
	}
	p.mu.Unlock()
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-g.done:
	}
	var parts [][]byte
	for _, node := range nodes {
		parts = append(parts, g.parts[node])
	}
	return parts, nil
}

func (p peer) Send(node uint32, data []byte) { p.servers[node].Deliver(p.node, data) }

func (p peer) Abort(rank uint32, code int, message string) { p.cancel(aborted{rank, code, message}) }

// compile builds a program in testdata, and skips the test if that fails for lack of the given Debian package.
func compile(t *testing.T, source, header, debianPackage string, options ...string) string {
	t.Helper()
	testenv.Slow(t)
	cc, program := testenv.Program(t, "cc", "gcc"), filepath.Join(t.TempDir(), "client")
	if exec.Command(cc, append([]string{"-E", "-include", header, "-xc", os.DevNull}, options...)...).Run() != nil {
		testenv.Missing(t, "%s (Debian package %s)", header, debianPackage)
	}
	arguments := append([]string{"-o", program, filepath.Join("testdata", source)}, options...)
	if out, err := exec.Command(cc, arguments...).CombinedOutput(); err != nil {
		t.Fatalf("compile %s: %v\n%s", source, err, out)
	}
	return program
}
