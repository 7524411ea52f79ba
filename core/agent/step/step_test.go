package step

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

// air is a way between a caller and hosts that loses one of so many messages, by chance.
type air struct {
	loses int                               // 0: none
	wires map[string]chan *wire.StepMessage // by node; "": the caller's
}

func (n *air) Post(m *wire.StepMessage) {
	lost := n.loses > 0 && rand.IntN(n.loses) == 0
	if lost {
		return
	}
	to := m.GetNode()
	if m.GetToCaller() {
		to = ""
	}
	select {
	case n.wires[to] <- m:
	default:
	}
}

// newAir starts hosts on nodes, and gives the call what they say.
func newAir(t *testing.T, loses int, call *Call, nodes ...string) *air {
	n := &air{loses: loses, wires: map[string]chan *wire.StepMessage{"": make(chan *wire.StepMessage, 1000)}}
	deliver := func(wire <-chan *wire.StepMessage, take func(*wire.StepMessage)) {
		for m := range wire {
			take(m)
		}
	}
	for _, node := range nodes {
		n.wires[node] = make(chan *wire.StepMessage, 1000)
		host := NewHost(n, hclog.NewNullLogger())
		go deliver(n.wires[node], host.Take)
		go host.Run(t.Context())
	}
	call.Job, call.Attempt, call.Name, call.Way = 7, 1, NewName(), n
	go deliver(n.wires[""], call.Take)
	return n
}

// shell returns a call that runs a line of shell with these tasks on n1, n2, ...
func shell(line string, tasks ...uint32) (call *Call, stdout *bytes.Buffer) {
	stdout = &bytes.Buffer{}
	call = &Call{Argv: []string{"sh", "-c", line}, Environment: os.Environ(), Directory: "/", Stdout: stdout, Stderr: stdout}
	for i, count := range tasks {
		call.Nodes = append(call.Nodes, Share{fmt.Sprint("n", i+1), count})
	}
	return call, stdout
}

func sorted(text string) []string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	slices.Sort(lines)
	return lines
}

// stallingWay calls stall during its first message, as if the caller had no CPU time.
type stallingWay struct {
	Way
	once  atomic.Bool
	stall func()
}

func (w *stallingWay) Post(m *wire.StepMessage) {
	if !w.once.Swap(true) {
		w.stall()
	}
	w.Way.Post(m)
}

func TestNothingOvertakesTheStartOnALaterNode(t *testing.T) {
	for name, meanwhile := range map[string]func(*member){
		"a keepalive": func(m *member) { m.link.Tend(time.Now().Add(steplink.Keepalive)) },
		"a signal":    func(m *member) { m.sendInput(&wire.TaskInput{Signal: int32(unix.SIGCONT)}) },
	} {
		call, _ := shell("true", 1, 1)
		call.Way = &stallingWay{Way: newAir(t, 0, call, "n1", "n2"), stall: func() {
			_, r := call.state()
			meanwhile(r.members[1])
		}}
		if code, err := call.Run(t.Context()); err != nil || code != 0 {
			t.Errorf("after %s: exit code %d, %v", name, code, err)
		}
	}
}

// endingWay loses all messages, and ends its call at the first.
type endingWay struct {
	Way
	end func()
}

func (w endingWay) Post(*wire.StepMessage) { w.end() }

func TestCallAwaitsNoConfirmationAfterItsContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		call, _ := shell("true", 1, 1)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		call.Way = endingWay{end: cancel}
		began := time.Now()
		if _, err := call.Run(ctx); !errors.Is(err, context.Canceled) || time.Since(began) != 0 {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
		time.Sleep(defaultKillWait)
	})
}

func TestTasksRunOnAllNodesOverAWayThatLosesMessages(t *testing.T) {
	call, stdout := shell("echo $SLURM_PROCID $SLURM_LOCALID $SLURM_NODEID $SLURM_NTASKS; exit $SLURM_PROCID", 2, 1, 1)
	call.Here, call.Label = "n1", true
	newAir(t, 3, call, "n2", "n3")
	code, err := call.Run(t.Context())
	if err != nil || code != 3 {
		t.Errorf("exit code %d (%v), want the highest, 3", code, err)
	}
	if got, want := sorted(stdout.String()), []string{"0: 0 0 0 4", "1: 1 1 0 4", "2: 2 0 1 4", "3: 3 0 2 4"}; !slices.Equal(got, want) {
		t.Errorf("output %q, want %q", got, want)
	}
}

// TestInputGoesWholeToThoseWhoReadIt has some tasks end without reading a byte: the others must not wait for them.
func TestInputGoesWholeToThoseWhoReadIt(t *testing.T) {
	testenv.Slow(t)
	const lines = 60_000 // more than what may be under way
	text, second := strings.Repeat("a line of some length\n", lines), uint32(1)
	for _, test := range []struct {
		name   string
		reader *uint32
		want   []string
	}{
		{"all", nil, []string{"0: 60000", "1: 60000", "2: 0", "3: 60000"}},
		{"one", &second, []string{"0: 0", "1: 60000", "2: 0", "3: 0"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			call, stdout := shell("if [ $SLURM_PROCID = 2 ]; then echo 0; else wc -l; fi", 2, 1, 1)
			call.Stdin, call.Reader, call.Label, call.Here = strings.NewReader(text), test.reader, true, "n1"
			newAir(t, 20, call, "n2", "n3")
			code, err := call.Run(t.Context())
			if got := sorted(stdout.String()); err != nil || code != 0 || !slices.Equal(got, test.want) {
				t.Errorf("exit code %d (%v), lines read %q, want %q", code, err, got, test.want)
			}
		})
	}
}

func TestSignalsReachTasksEverywhere(t *testing.T) {
	call, stdout := shell("trap 'exit 9' USR1; echo ready; while :; do sleep 0.05; done", 1, 1)
	call.Here = "n1"
	signals := make(chan os.Signal, 1)
	call.Signals = signals
	ready := &counter{to: stdout, want: 2, reached: func() { signals <- unix.SIGUSR1 }}
	call.Stdout = ready
	newAir(t, 0, call, "n2")
	if code, err := call.Run(t.Context()); err != nil || code != 9 {
		t.Errorf("exit code %d (%v), want 9 from the trap", code, err)
	}
}

// counter acts once so many lines were written. A call writes one piece at a time.
type counter struct {
	to      *bytes.Buffer
	want    int
	reached func()
}

func (c *counter) Write(p []byte) (int, error) {
	n, err := c.to.Write(p)
	if bytes.Count(c.to.Bytes(), []byte("\n")) == c.want {
		c.want = 0
		c.reached()
	}
	return n, err
}

func TestTaskHasATerminalOfTheSizeOfTheCallers(t *testing.T) {
	call, stdout := shell("test -t 0 && stty size; read line; echo got $line; tty", 1)
	call.Terminal, call.Stdin = &wire.WindowSize{Rows: 30, Columns: 100}, strings.NewReader("key\n")
	newAir(t, 0, call, "n1")
	code, err := call.Run(t.Context())
	if got := stdout.String(); err != nil || code != 0 || !strings.Contains(got, "30 100") || !strings.Contains(got, "got key") || !strings.Contains(got, "/dev/pts/") {
		t.Errorf("exit code %d (%v), output %q", code, err, got)
	}
}

func TestMissingProgramEndsTheStepWithItsErrno(t *testing.T) {
	call, output := shell("", 1)
	call.Argv = []string{"no-such-program"}
	newAir(t, 0, call, "n1")
	code, err := call.Run(t.Context())
	const want = `start task 0 on node n1: command "no-such-program" not found in PATH`
	if code != int(syscall.ENOENT) || err != nil || !strings.Contains(output.String(), want) {
		t.Errorf("exit code %d, error %v, output %q", code, err, output)
	}
}

func TestMissingDirectoryFailsTheStep(t *testing.T) {
	call, _ := shell("true", 1)
	call.Directory = "/no/such"
	newAir(t, 0, call, "n1")
	const want = "start task 0 on node n1: working directory /no/such: no such file or directory"
	if _, err := call.Run(t.Context()); core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), want) {
		t.Errorf("error %v, want %s", err, want)
	}
}

func TestCallerHearsThatItsHostIsLost(t *testing.T) {
	call, stdout := shell("echo ready; sleep 300", 1)
	n := newAir(t, 0, call, "n1")
	call.Stdout = &counter{to: stdout, want: 1, reached: func() {
		n.Post(&wire.StepMessage{Job: 7, Attempt: 1, Node: "n1", Caller: call.Name, ToCaller: true, Undelivered: "node n1: no step host is running"})
	}}
	if _, err := call.Run(t.Context()); err == nil || err.Error() != "node n1: no step host is running" {
		t.Errorf("error %v, want that no step host is running", err)
	}
}

// TestHostEndsTheTasksOfALostCaller has nobody answer for longer than a caller may be away.
func TestHostEndsTheTasksOfALostCaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		host := NewHost(&air{}, hclog.NewNullLogger())
		host.Take(&wire.StepMessage{Number: 1, Caller: "c", Body: &wire.StepBody{Kind: &wire.StepBody_Start{Start: &wire.StartTasks{}}}})
		var answers sync.WaitGroup
		defer answers.Wait()
		answers.Go(func() {
			for range 10 {
				host.Take(&wire.StepMessage{Caller: "c", Undelivered: "the caller has disconnected"})
				time.Sleep(steplink.Keepalive)
			}
		})
		began := time.Now()
		if code := host.Run(t.Context()); code != core.ExitFailure || time.Since(began) < steplink.CallerTimeout {
			t.Errorf("the job that was held ended with %d after %v", code, time.Since(began))
		}
	})
}

func TestCallerIsToldOfANodeThatDoesNotAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		call, output := shell("true", 1)
		call.Way = &air{}
		ctx, cancel := context.WithTimeout(t.Context(), 10*steplink.Silence)
		defer cancel()
		_, err := call.Run(ctx)
		if want := "rowel: no response from the tasks on node n1 for 25s: still waiting\n"; err == nil || output.String() != want {
			t.Errorf("told %q (%v), want once %q", output, err, want)
		}
	})
}

func TestWhoMayNotReachTheAgentIsTold(t *testing.T) {
	testenv.Root(t, "switch users")
	spool := t.TempDir()
	listener, err := Listen(spool)
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	if err := os.Chmod(spool, 0o700); err != nil {
		t.Fatal(err)
	}
	refused := make(chan error)
	go func() {
		runtime.LockOSThread() // and never unlocked: the thread ends with its rights
		_ = unix.Setfsuid(65534)
		refused <- NewAgentWay(spool, 1, 1, "").Follow(t.Context(), func() {}, func(*wire.StepMessage) {})
	}()
	if err := <-refused; err == nil || !strings.Contains(err.Error(), "permission denied") {
		t.Errorf("error %v, want that it may not connect", err)
	}
}

func TestHostEndsAnAllocationThatItsClientNeverReached(t *testing.T) {
	for _, held := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			host := NewHost(&air{}, hclog.NewNullLogger())
			if held {
				host.Take(&wire.StepMessage{Number: 1, Caller: "c", Body: &wire.StepBody{Kind: &wire.StepBody_Start{Start: &wire.StartTasks{}}}})
			}
			host.Take(&wire.StepMessage{Undelivered: "the job's client has disconnected", Final: true})
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			if ended := host.Run(ctx) == core.ExitFailure; ended == held {
				t.Errorf("held: %v, ended: %v", held, ended)
			}
		})
	}
}
