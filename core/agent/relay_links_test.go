package agent

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/proto"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/direct"
	"github.com/rowelhq/rowel/core/agent/internal/frame"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

const linkOwner = 1001

// linkedNode is the relay of node n1, the first node of job 7. The test plays n2 and an outside caller.
type linkedNode struct {
	*relay
	t          *testing.T
	n2, caller *direct.Identity
	news       *wire.StepJob
	managed    chan *wire.StepMessage // what the step manager got
}

func testIdentity(t *testing.T) *direct.Identity {
	t.Helper()
	id, err := direct.NewIdentity(direct.NewSeed())
	if err != nil {
		t.Fatal(err)
	}
	return id
}

func newLinkedNode(t *testing.T) *linkedNode {
	t.Helper()
	n := &linkedNode{t: t, n2: testIdentity(t), caller: testIdentity(t), managed: make(chan *wire.StepMessage, 8)}
	n.relay = newRelay("n1", localJobs{
		running: func(spool.Attempt) <-chan struct{} { return t.Context().Done() },
		ended:   func(spool.Attempt) bool { return false }, startHost: func(spool.Attempt) {},
		postStep: func(_ spool.Attempt, m *wire.StepMessage) bool {
			n.managed <- proto.CloneOf(m)
			return m.GetCaller() != "unmanaged"
		},
	}, hclog.NewNullLogger())
	dir, err := spool.Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	job := testJob(t, 7)
	job.Spec.UID, job.Placements = linkOwner, append(job.Placements, core.Placement{Node: "n2"})
	n.news = &wire.StepJob{
		Job: 7, Attempt: 1, Phase: wire.StepJobPhase_STEP_JOB_PHASE_RUNNING, Record: wire.FromJob(job),
		Peers: []*wire.StepPeer{{Node: "n1"}, {Node: "n2", Address: listener.Addr().String(), Key: n.n2.Key()}},
	}
	store := &linkStore{spool: dir, logger: n.logger, wake: make(chan struct{}, 1)}
	n.useLinks(&linkEndpoint{identity: testIdentity(t), listener: listener, store: store}, []*wire.StepJob{n.news})
	n.updateJob(&wire.StepJob{Job: 7, Attempt: 1, Phase: n.news.GetPhase(), CallerKeys: [][]byte{n.caller.Key()}})
	served := make(chan struct{})
	go func() {
		defer close(served)
		n.serveLinks(t.Context())
	}()
	t.Cleanup(func() { <-served })
	return n
}

func (n *linkedNode) dial(id *direct.Identity, job uint64) (*direct.Conn, error) {
	peer := &wire.StepPeer{Address: n.links.listener.Addr().String(), Key: n.links.identity.Key()}
	return direct.Dial(n.t.Context(), id, peer, &wire.RunningJob{Job: job, Attempt: 1}, func() {})
}

// connect opens a link for job 7, which lasts until ctx is done.
func (n *linkedNode) connect(
	ctx context.Context, id *direct.Identity,
) (send func(*wire.StepMessage), received <-chan *wire.StepMessage) {
	n.t.Helper()
	c, err := n.dial(id, 7)
	if err != nil {
		n.t.Fatal(err)
	}
	out, in := frame.NewQueue(), make(chan *wire.StepMessage, 8)
	go c.Run(ctx, out, func(p *frame.Packet) { in <- p.Header })
	return func(m *wire.StepMessage) { out.Put(frame.Of(m)) }, in
}

func TestOnlyTheJobsKeysAreAdmitted(t *testing.T) {
	t.Parallel()
	n := newLinkedNode(t)
	expired := testIdentity(t)
	n.mu.Lock()
	n.jobs[spool.Attempt{Job: 7, Number: 1}].grant(expired.Key(), time.Now().Add(-grantLifetime))
	n.mu.Unlock()
	for name, tc := range map[string]struct {
		id  *direct.Identity
		job uint64
	}{
		"a node outside the job":     {testIdentity(t), 7},
		"a node of another job":      {n.n2, 8},
		"a grant for another job":    {n.caller, 8},
		"a grant that was left idle": {expired, 7},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if _, err := n.dial(tc.id, tc.job); err == nil {
				t.Error("admitted")
			}
		})
	}
}

func TestLinkDeterminesJobAndSender(t *testing.T) {
	t.Parallel()
	n := newLinkedNode(t)
	for from, id := range map[string]*direct.Identity{"n2": n.n2, "": n.caller} {
		send, received := n.connect(t.Context(), id)
		send(&wire.StepMessage{Job: 8, Attempt: 3, Node: "n1", Caller: "unmanaged", CallerNode: "n9", Manager: true})
		if m := <-n.managed; m.GetJob() != 7 || m.GetAttempt() != 1 || m.GetCallerNode() != from {
			t.Errorf("from %q the manager got %v", from, m)
		}
		if m := <-received; m.GetUndelivered() != "no step manager" || !m.GetManager() || !m.GetToCaller() {
			t.Errorf("%q was answered %v", from, m)
		}
	}
}

func TestStartsFollowTheJobsPhase(t *testing.T) {
	t.Parallel()
	n := newLinkedNode(t)
	send, received := n.connect(t.Context(), n.n2)
	body := &wire.StepBody{Kind: &wire.StepBody_Start{Start: &wire.StartTasks{}}}
	start := &wire.StepMessage{Node: "n1", Number: 1, Body: body}
	n.updateJob(&wire.StepJob{Job: 7, Attempt: 1, Phase: wire.StepJobPhase_STEP_JOB_PHASE_SUSPENDED})
	send(start)
	send(&wire.StepMessage{Manager: true})
	<-n.managed // so the start has been handled
	for _, tc := range []struct {
		phase wire.StepJobPhase
		want  string
	}{
		{wire.StepJobPhase_STEP_JOB_PHASE_ENDING, "job 7 is ending"},
		{wire.StepJobPhase_STEP_JOB_PHASE_FINISHED, "job 7 is no longer running"},
	} {
		n.updateJob(&wire.StepJob{Job: 7, Attempt: 1, Phase: tc.phase})
		send(start)
		if m := <-received; m.GetUndelivered() != tc.want {
			t.Errorf("answer %v, want %q", m, tc.want)
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.ends) != 0 {
		t.Error("a host was started")
	}
}

func TestAnotherUsersMessageTakesNoLink(t *testing.T) {
	t.Parallel()
	n := newLinkedNode(t)
	n.send(&wire.StepTransit{Uid: linkOwner + 1, Message: &wire.StepMessage{Job: 7, Attempt: 1, Manager: true}})
	if left := n.up.Take(); len(n.managed) != 0 || len(left) != 1 || left[0].UID != linkOwner+1 {
		t.Errorf("the manager got %d messages, and the leader %v to refuse", len(n.managed), left)
	}
}

func TestManagerLearnsThatAnOutsideCallerHasExited(t *testing.T) {
	t.Parallel()
	n := newLinkedNode(t)
	ctx, exit := context.WithCancel(t.Context())
	send, _ := n.connect(ctx, n.caller)
	send(&wire.StepMessage{Caller: "c", Manager: true})
	<-n.managed
	exit()
	within(t, "a message to the caller comes back", func() bool {
		m := &wire.StepMessage{Job: 7, Attempt: 1, Caller: "c", ToCaller: true, Manager: true}
		n.send(&wire.StepTransit{Uid: linkOwner, Message: m})
		return len(n.managed) > 0
	})
	if m := <-n.managed; m.GetUndelivered() != "the caller has disconnected" || len(n.up.Take()) != 0 {
		t.Errorf("the manager got %v, or the leader was asked", m)
	}
}

func TestListenerKeepsItsPortIfItCan(t *testing.T) {
	t.Parallel()
	const address = "127.83.0.1:0" // no other test binds or dials from this address
	first, err := listenForLinks(address, 0)
	if err != nil {
		t.Fatal(err)
	}
	port := first.Addr().(*net.TCPAddr).Port
	second, err := listenForLinks(address, port)
	if err != nil {
		t.Fatalf("with its port taken: %v", err)
	}
	_, _ = first.Close(), second.Close()
	within(t, "the port is used again", func() bool { // a forked child may still hold it
		again, err := listenForLinks(address, port)
		return err == nil && again.Close() == nil && again.Addr().String() == first.Addr().String()
	})
	if ip := sourceAddress(t.Context(), []string{"unix:/run/rowel.sock", first.Addr().String()}); !ip.IsLoopback() {
		t.Errorf("with local controllers the default address is %v", ip)
	}
}
