package agent

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/testing/protocmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestHelloRegistersTheNode(t *testing.T) {
	t.Parallel()
	n := startNode(t, t.TempDir(), func(a *Agent) { a.cfg.Labels = map[string]string{"rack": "r1"} })
	hello := n.accept().welcome()
	want := &wire.RegisterNode{
		Name: "n1", Labels: map[string]string{"rack": "r1"}, Capacity: &wire.Resources{Cpus: 4, MemoryMib: 1024},
		Agent: n.agent.incarnation, BootId: n.agent.boot + "/" + n.agent.spoolID, Version: "test", Os: osName(),
	}
	if diff := cmp.Diff(want, hello.GetNode(), protocmp.Transform()); diff != "" {
		t.Errorf("node (-want +got):\n%s", diff)
	}
	if len(hello.GetNode().GetAgent()) < 20 {
		t.Errorf("incarnation %q is too short to be unique", hello.GetNode().GetAgent())
	}
}

func TestHeartbeatsFollowTheLeadersInterval(t *testing.T) {
	t.Parallel()
	_, s := connected(t)
	if heartbeat := s.next().GetHeartbeat(); heartbeat == nil || heartbeat.GetSentAt() == nil {
		t.Errorf("the next message is no heartbeat")
	}
}

func TestLostStreamLeavesJobsRunningAndListsThem(t *testing.T) {
	t.Parallel()
	n, s := connected(t)
	job := testJob(t, 7)
	s.launch(job, script("touch started; while ! test -e go; do sleep 0.01; done"))
	within(t, "the job runs", func() bool { return exists(job.Spec.WorkDir + "/started") })
	s.lose()
	second := n.accept()
	hello := second.welcome()
	if got := hello.GetRunning(); len(got) != 1 || got[0].GetJob() != 7 || got[0].GetAttempt() != 1 {
		t.Errorf("hello lists %v, want job 7 attempt 1", got)
	}
	makePipe(t, job.Spec.WorkDir+"/go")
	if report := second.report(); report.State != core.JobCompleted {
		t.Errorf("report %+v, want COMPLETED", report)
	}
}

func TestReconnectRepeatsUnacknowledgedReports(t *testing.T) {
	t.Parallel()
	n, s := connected(t)
	s.launch(testJob(t, 7), script("exit 3"))
	first := s.reports()
	s.lose()
	second := n.accept()
	if got := second.welcome().GetRunning(); len(got) != 1 || got[0].GetJob() != 7 {
		t.Errorf("hello lists %v, want job 7", got)
	}
	if diff := cmp.Diff(first, second.reports()); diff != "" {
		t.Errorf("reports (-first +second):\n%s", diff)
	}
	second.acknowledge(first...)
	fence(t, second)
	second.lose()
	for _, listed := range n.accept().welcome().GetRunning() {
		if listed.GetJob() == 7 { // the acknowledgement of the fence's own job may be lost with the stream
			t.Errorf("hello lists %v after the acknowledgement", listed)
		}
	}
}

func TestReportWithoutAnswerIsRepeatedOnTheSameStream(t *testing.T) {
	t.Parallel()
	_, s := connected(t, func(a *Agent) { a.timing.resend = time.Nanosecond })
	s.launch(testJob(t, 7), script("exit 3"))
	first := s.reports()
	if diff := cmp.Diff(first, s.reports()); diff != "" {
		t.Errorf("reports (-first +second):\n%s", diff)
	}
}

func TestEndsThatComeTogetherGoTogether(t *testing.T) {
	t.Parallel()
	o := newOutbox()
	for id := core.JobID(1); id <= maxReports+10; id++ {
		o.add(core.JobReport{Job: id, Attempt: 1, State: core.JobCompleted})
	}
	o.acknowledge(spool.Attempt{Job: 1, Number: 1})
	now := time.Now()
	if got := len(o.take(now)); got != maxReports {
		t.Errorf("first batch has %d reports, want %d", got, maxReports)
	}
	if len(o.wake) == 0 {
		t.Error("nothing says that more is due")
	}
	if got := len(o.take(now)); got != 9 {
		t.Errorf("second batch has %d reports, want 9", got)
	}
	if got := o.take(now); got != nil {
		t.Errorf("third batch has %v, want none", got)
	}
}

func TestNotLeaderIsFollowedToTheLeader(t *testing.T) {
	t.Parallel()
	n := startNode(t, t.TempDir())
	s := n.accept()
	s.refused <- &NotLeaderError{Leader: "c9:6817"}
	second := n.accept()
	if second.address != "c9:6817" {
		t.Errorf("the agent went to %s, want c9:6817", second.address)
	}
	second.welcome()
	fence(t, second)
}

// electionStream has lost its leader, and names the next one after the longest wait of a standby dialer.
type electionStream struct{ *fakeStream }

func (s electionStream) Receive() (*wire.ControllerMessage, error) {
	select {
	case <-time.After(15 * time.Second):
		return nil, &NotLeaderError{Leader: "c9:6817"}
	case <-s.ctx.Done():
		return nil, s.ctx.Err()
	}
}

func TestFailedSendWaitsForTheElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, end := context.WithCancelCause(t.Context())
		c := &session{agent: &Agent{timing: defaultTiming()}, stream: electionStream{&fakeStream{ctx: ctx}}, end: end}
		c.readers = newReaders(c.agent, nil)
		received := make(chan error, 1)
		go func() { received <- c.receive(ctx) }()
		if err := c.close(ctx, io.EOF, received); !errors.As(err, new(*NotLeaderError)) {
			t.Errorf("the stream ended with %v, want the new leader", err)
		}
	})
}

func TestOverloadedLeaderIsRetriedSlowlyAndDirectly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		asked := map[string]int{}
		link := Link{Controllers: []string{"follower"}, Logger: hclog.NewNullLogger()}
		link.Converse = func(_ context.Context, address string) (bool, error) {
			if asked[address]++; address == "follower" {
				return false, &NotLeaderError{Leader: "leader"}
			}
			return false, core.Errorf(core.Exhausted, "overloaded")
		}
		link.Keep(ctx)
		// The mean delay is 7.5 s; after other errors it is 1.5 s.
		if asked["follower"] != 1 || asked["leader"] < 40 || asked["leader"] > 160 {
			t.Errorf("attempts in ten minutes: %v", asked)
		}
	})
}

func TestEveryControllerIsTriedInTurn(t *testing.T) {
	t.Parallel()
	n := startNode(t, t.TempDir())
	var addresses []string
	for range 4 {
		s := n.accept()
		addresses = append(addresses, s.address)
		s.refused <- &NotLeaderError{}
	}
	if want := []string{"c1:6817", "c2:6817", "c1:6817", "c2:6817"}; !slices.Equal(addresses, want) {
		t.Errorf("the agent went to %v, want %v", addresses, want)
	}
}

func TestControllersThatNameEachOtherAreAskedWithPauses(t *testing.T) {
	t.Parallel()
	n := startNode(t, t.TempDir(), func(a *Agent) { a.timing.backoffMin, a.timing.backoffMax = time.Hour, time.Hour })
	for range maxRedirects + 1 {
		n.accept().refused <- &NotLeaderError{Leader: "c9:6817"}
	}
	select {
	case <-n.streams:
		t.Error("the agent went on without a pause")
	case <-time.After(20 * time.Millisecond):
	}
}

func TestSilentControllerIsLeft(t *testing.T) {
	t.Parallel()
	n := startNode(t, t.TempDir(), func(a *Agent) { a.timing.welcome = 10 * time.Millisecond })
	n.accept()
	if second := n.accept(); second.address != "c2:6817" {
		t.Errorf("the agent went to %s, want c2:6817", second.address)
	}
}

func TestControllerThatDoesNotWelcomeFirstIsLeft(t *testing.T) {
	t.Parallel()
	n := startNode(t, t.TempDir())
	s := n.accept()
	job := testJob(t, 1)
	s.launch(job, script("touch ran"))
	n.accept().welcome()
	if exists(job.Spec.WorkDir + "/ran") {
		t.Error("a job ran at the word of a controller that had not welcomed the node")
	}
}

func TestStuckStreamIsLeft(t *testing.T) {
	t.Parallel()
	n := startNode(t, t.TempDir(), func(a *Agent) { a.timing.send = 10 * time.Millisecond })
	s := n.accept()
	s.welcome()
	for range cap(s.sent) { // nobody takes them
		s.sent <- &wire.AgentMessage{}
	}
	n.accept().welcome()
}

func TestFailedDialIsTriedAgain(t *testing.T) {
	t.Parallel()
	dialled := make(chan string, 16)
	dial := func(_ context.Context, address string) (Stream, error) {
		dialled <- address
		return nil, errors.New("connection refused")
	}
	cfg := Config{NodeName: "n1", Controllers: []string{"c1:1"}, SpoolDir: t.TempDir(), Shim: thisProgram}
	agent, err := New(cfg, dial, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	agent.timing.backoffMin, agent.timing.backoffMax = time.Millisecond, time.Millisecond
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- agent.Run(ctx) }()
	for range 3 {
		<-dialled
	}
	cancel()
	if err := <-ended; err != nil {
		t.Errorf("Run: %v", err)
	}
}

func TestRegistryForgetsOnlyWhatIsLongPast(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	r := newRegistry()
	take := func(id core.JobID, attempt uint32) bool {
		j := newJob(spool.Attempt{Job: id, Number: attempt})
		_, admitted := r.admit(j)
		if admitted {
			r.remove(j)
			r.acknowledged(j.attempt)
		}
		return admitted
	}
	for id := core.JobID(1); id <= rememberedJobs; id++ {
		if !take(id, 1) {
			t.Fatalf("job %d is not taken on", id)
		}
	}
	if take(1, 1) {
		t.Error("job 1 is taken on twice")
	}
	take(rememberedJobs+1, 1)
	if len(r.newest) != rememberedJobs {
		t.Errorf("%d jobs are remembered, want %d", len(r.newest), rememberedJobs)
	}
	if take(2, 1) {
		t.Error("job 2 is taken on twice")
	}
}

func TestMemTotal(t *testing.T) {
	t.Parallel()
	got, err := memTotalMiB([]byte("MemFree: 12 kB\nMemTotal:       16384256 kB\n"))
	if err != nil || got != 16000 {
		t.Errorf("got %d, %v, want 16000", got, err)
	}
	if _, err := memTotalMiB([]byte("MemFree: 12 kB\n")); err == nil || !strings.Contains(err.Error(), "MemTotal") {
		t.Errorf("error %v, want one about MemTotal", err)
	}
}

func TestCapacityIsMeasuredWhereNotConfigured(t *testing.T) {
	t.Parallel()
	got, err := inspect(Config{Capacity: core.Resources{MemoryMiB: 5}})
	if err != nil || got.capacity.CPUs == 0 || got.capacity.MemoryMiB != 5 {
		t.Errorf("got %v, %v, want some CPUs and 5 MiB", got, err)
	}
	if got, err = inspect(Config{Capacity: core.Resources{CPUs: 3}}); err != nil || got.capacity.CPUs != 3 || got.capacity.MemoryMiB == 0 {
		t.Errorf("got %v, %v, want 3 CPUs and some memory", got, err)
	}
}
