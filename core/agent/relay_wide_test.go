package agent

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/adopt"
	"github.com/rowelhq/rowel/core/agent/internal/direct"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/agent/step"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/retry"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// wideJob is the relays of a job's nodes, with real links between them and no leader. Its hosts are simulated.
type wideJob struct {
	tb       testing.TB
	peers    []*wire.StepPeer
	relays   []*relay
	kill     []context.CancelFunc
	started  sync.WaitGroup // hosts that have their order
	gathered sync.WaitGroup // hosts that have the right result of the all-gather
	release  chan struct{}  // lets the last one join it
	deepest  atomic.Int32   // forwarders on a path

	mu    sync.Mutex
	conns []*net.TCPConn
}

type recordingListener struct {
	net.Listener
	job *wideJob
}

func (l recordingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil {
		l.job.mu.Lock()
		defer l.job.mu.Unlock()
		l.job.conns = append(l.job.conns, conn.(*net.TCPConn))
	}
	return conn, err
}

type postFunc func(*wire.StepMessage)

func (f postFunc) Post(m *wire.StepMessage) { f(m) }

var wideAttempt = spool.Attempt{Job: 7, Number: 1}

// newWideJob gives every node all peers, or with lookups only the first node.
func newWideJob(tb testing.TB, nodes int, lookups bool) *wideJob {
	w := &wideJob{tb: tb, release: make(chan struct{})}
	var served sync.WaitGroup
	tb.Cleanup(served.Wait)
	for i := range nodes {
		r := newRelay(fmt.Sprintf("node%04d", i), localJobs{}, hclog.NewNullLogger())
		identity, _ := direct.NewIdentity(direct.NewSeed())
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			tb.Fatal(err)
		}
		r.links = &linkEndpoint{identity: identity, store: &linkStore{}}
		r.ends[endName{attempt: wideAttempt}] = newEnd(linkOwner)
		ctx, kill := context.WithCancel(tb.Context())
		served.Go(func() {
			direct.Serve(ctx, recordingListener{listener, w}, identity, r.admit, r.logger)
			r.forgetJobs()
		})
		w.relays, w.kill = append(w.relays, r), append(w.kill, kill)
		w.peers = append(w.peers, &wire.StepPeer{Node: r.node, Address: listener.Addr().String(), Key: identity.Key(), Forwards: true})
	}
	job := &core.Job{
		ID: 7, Attempt: 1, State: core.JobRunning, Spec: &core.JobSpec{UID: linkOwner}, Placements: []core.Placement{{Node: "node0000"}},
	}
	for i, r := range w.relays {
		news := &wire.StepJob{Job: 7, Attempt: 1, Phase: wire.StepJobPhase_STEP_JOB_PHASE_RUNNING, Record: wire.FromJob(job)}
		if i == 0 {
			news.Peers = w.peers
		} else if lookups {
			news.Peers, news.Nodes = w.peers[:1], fmt.Sprintf("node[0000-%04d]", nodes-1)
		}
		r.updateJob(news)
		if !lookups { // thousands of copies would not fit in memory
			news.Peers, r.jobs[wideAttempt].peers = w.peers, w.relays[0].jobs[wideAttempt].peers
		}
	}
	return w
}

// connect opens the links between forwarders and their children, one at a time. All nodes share this machine's CPUs,
// where hundreds of handshakes at once are so slow that the tree would bypass healthy nodes.
func (w *wideJob) connect() {
	for i, child := range w.relays[direct.FanOut:] {
		parent := w.relays[i/direct.FanOut]
		parent.mu.Lock()
		parent.routeTo(parent.jobs[wideAttempt], child.node).Connect()
		parent.mu.Unlock()
		var admitted sync.WaitGroup
		admitted.Go(func() {
			for done := false; !done && retry.Sleep(w.tb.Context(), time.Millisecond); {
				child.mu.Lock()
				done = child.jobs[wideAttempt].routes[parent.node] != nil
				child.mu.Unlock()
			}
		})
		w.await(&admitted, "links")
	}
}

// host takes an order, and joins an all-gather with its node's name.
func (w *wideJob) host(rank int, want []byte) {
	r, ctx := w.relays[rank], w.tb.Context()
	down := r.ends[endName{attempt: wideAttempt}].down
	link := steplink.New(postFunc(func(m *wire.StepMessage) { r.send(&wire.StepTransit{Uid: linkOwner, Message: m}) }),
		&wire.StepMessage{Job: 7, Attempt: 1, Caller: "c", ToCaller: true})
	for rest := want; chans.Await(ctx, down.Ready()); {
		for _, p := range down.Take() {
			m, _ := p.Decode()
			switch body := link.Take(m); {
			case body.GetStart() != nil:
				if order := body.GetStart(); order.GetNodes()[order.GetNodeIndex()] != r.node || int(order.GetFirst()) != rank {
					w.tb.Errorf("%s got the order for rank %d", r.node, order.GetFirst())
				}
				if rank == len(w.relays)-1 {
					w.deepest.Store(int32(len(m.GetPath().GetVia())))
				}
				part := &wire.StepExchange{Kind: wire.ExchangeKind_EXCHANGE_KIND_GATHER, Data: []byte(r.node)}
				go func() {
					for link.Tend(time.Now()); retry.Sleep(ctx, steplink.Rest); {
						link.Tend(time.Now())
					}
				}()
				go func() {
					started := sync.OnceFunc(w.started.Done)
					if rank == len(w.relays)-1 {
						started()
						chans.Await(ctx, w.release)
					}
					link.Send(&wire.StepBody{Kind: &wire.StepBody_Exchange{Exchange: part}})
					link.AwaitFlushed(ctx)
					started()
				}()
			case body.GetExchange() != nil:
				var matches bool
				if rest, matches = bytes.CutPrefix(rest, body.GetExchange().GetData()); !matches {
					w.tb.Errorf("%s got a wrong result", r.node)
				}
				if !body.GetExchange().GetMore() {
					w.gathered.Done()
				}
			}
		}
	}
}

// run starts a step from outside the job. Before the last node joins the all-gather, it kills the victim, unless that
// is negative. It returns when all other nodes have the result.
func (w *wideJob) run(victim int) {
	ctx, cancel := context.WithCancel(w.tb.Context())
	call := &step.Call{Job: 7, Attempt: 1, Name: "c", Argv: []string{"true"}, Stdout: io.Discard, Stderr: io.Discard}
	var want []byte
	for _, r := range w.relays {
		call.Nodes, want = append(call.Nodes, step.Share{Node: r.node, Tasks: 1}), append(want, r.node...)
	}
	w.started.Add(len(w.relays))
	w.gathered.Add(len(w.relays))
	for rank := range w.relays {
		go w.host(rank, want)
	}
	links, err := step.OpenDirectLinks(ctx, 7, 1, func(_ context.Context, key []byte) (*wire.OpenStepLinksResponse, error) {
		for _, r := range w.relays {
			r.updateJob(&wire.StepJob{Job: 7, Attempt: 1, Phase: wire.StepJobPhase_STEP_JOB_PHASE_RUNNING, CallerKeys: [][]byte{key}})
		}
		return &wire.OpenStepLinksResponse{Peers: w.peers}, nil
	})
	if err != nil {
		w.tb.Fatal(err)
	}
	call.Way = links.NewWay(ctx, "c", call.Take, func(func(*wire.StepMessage)) step.Way { return postFunc(func(*wire.StepMessage) {}) })
	var running sync.WaitGroup
	running.Go(func() { _, _ = call.Run(ctx) })
	w.tb.Cleanup(func() {
		cancel()
		running.Wait()
		links.Close()
	})
	w.await(&w.started, "orders")
	if victim >= 0 {
		w.kill[victim]()
		w.relays[victim].forgetJobs()
		w.gathered.Done()
	}
	close(w.release)
	w.await(&w.gathered, "results")
}

func (w *wideJob) await(hosts *sync.WaitGroup, what string) {
	done := make(chan struct{})
	go func() {
		hosts.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(3 * time.Minute):
		w.tb.Fatalf("some nodes lack their %s", what)
	}
}

// busiestLink returns the most bytes that have crossed one link. A process has at most 17.
func (w *wideJob) busiestLink() (most uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, conn := range w.conns {
		raw, _ := conn.SyscallConn()
		_ = raw.Control(func(fd uintptr) {
			if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
				most = max(most, info.Bytes_received, info.Bytes_acked)
			}
		})
	}
	return most
}

// The last node is on the third level, below nodes 0 and 16. All but the first node have to look up their peers.
func TestThreeLevelsSurviveAKilledForwarder(t *testing.T) {
	testenv.Slow(t)
	const nodes = direct.FanOut + direct.FanOut*direct.FanOut + 2
	w := newWideJob(t, nodes, true)
	w.connect()
	w.run(direct.FanOut)
	if got := w.deepest.Load(); got != 2 {
		t.Errorf("the last order passed %d forwarders, want 2", got)
	}
}

func TestLookupsAdmitOnlyTheJobsPresentNodes(t *testing.T) {
	t.Parallel()
	w := newWideJob(t, 4, true)
	news := proto.CloneOf(w.relays[1].jobs[wideAttempt].news)
	news.Peers = append(news.Peers, &wire.StepPeer{Node: "node0003"}) // the first node does not know yet that it is lost
	w.relays[1].updateJob(news)
	for name, id := range map[string]*direct.Identity{
		"unlisted": w.relays[2].links.identity, "lost": w.relays[3].links.identity, "foreign": testIdentity(t),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, err := direct.Dial(t.Context(), id, w.peers[1], wideAttempt.Message(), func() {})
			if (err == nil) != (name == "unlisted") {
				t.Errorf("the dial ended with %v", err)
			}
			if err == nil {
				c.Close()
			}
		})
	}
}

func TestSSHIsTracedToUnlistedNodes(t *testing.T) {
	r := newWideJob(t, 4, true).relays[2]
	r.jobs[wideAttempt].job.Spec = &core.JobSpec{Terms: &core.Terms{HetSize: 2}}
	if got := fmt.Sprint(r.nodesOf(adopt.Job{Attempt: wideAttempt})); got != "[node0000 node0001 node0002 node0003]" {
		t.Errorf("got %s, want all nodes of the heterogeneous job", got)
	}
}

// BenchmarkLaunchBytes reports the bytes of a launch and an all-gather on the busiest link, for each node. With 4,400
// nodes a path has three forwarders, and the last of them is killed.
func BenchmarkLaunchBytes(b *testing.B) {
	for _, tc := range []struct{ nodes, victim int }{{256, -1}, {4096, -1}, {4400, 273}} {
		b.Run(fmt.Sprint(tc.nodes), func(b *testing.B) {
			w := newWideJob(b, tc.nodes, false)
			w.connect()
			w.run(tc.victim)
			b.ReportMetric(float64(w.busiestLink())/float64(tc.nodes), "B/node")
			b.ReportMetric(float64(w.deepest.Load()), "forwarders")
		})
	}
}
