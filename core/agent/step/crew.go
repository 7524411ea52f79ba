package step

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/hook"
	"github.com/rowelhq/rowel/core/agent/internal/pmi"
	"github.com/rowelhq/rowel/core/agent/internal/stepgroup"
	"github.com/rowelhq/rowel/core/agent/internal/x11"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/internal/localsock"
	"github.com/rowelhq/rowel/core/wire"
)

// crew is the tasks of a step on this node.
type crew struct {
	order *wire.StartTasks
	ranks [][]uint32 // of each node of the step
	hooks hook.Tasks
	tell  func(*wire.StepBody) // to the caller; it blocks while that is behind
	over  chan struct{}        // closed when all tasks have exited
	files *taskFiles
	input *inputFeed
	peers *peers

	lostOutput atomic.Pointer[error]

	launching

	group        *stepgroup.Lease // nil: the tasks have no cgroup, and are found through /proc
	countsMemory bool             // that cgroup does
	exceeded     atomic.Bool      // the caller was told that the tasks have exceeded the step's memory

	directory   string // of the tasks
	limits      jobLimits
	joules      float64 // of the job before the tasks started
	synchronous bool    // tell is done with the data when it returns

	mu         sync.Mutex // guards all below, once the tasks are launched
	tasks      []*task
	left       int           // tasks whose end is not told
	mpi        *pmi.Server   // nil: none
	display    *x11.Tunnel   // nil: none
	pty        *os.File      // nil: none
	terminated chan struct{} // closed at SIGTERM
	killed     chan struct{} // closed at SIGKILL
}

func newCrew(order *wire.StartTasks, tell func(*wire.StepBody)) *crew {
	c := &crew{
		order: order, ranks: ranksOf(order), hooks: hook.Here(), tell: tell,
		over: make(chan struct{}), terminated: make(chan struct{}), killed: make(chan struct{}),
	}
	c.unwanted = make(chan struct{})
	c.files, c.peers = newTaskFiles(order), newPeers(tell)
	c.files.record = os.Getenv(localsock.RecordVariable)
	c.input = &inputFeed{tell: tell, over: c.over, readers: map[uint32]chan *piece{}}
	return c
}

// ranksOf returns the ranks on each node of a step. Of an older caller's step, only this node's are known.
func ranksOf(order *wire.StartTasks) [][]uint32 {
	ranks, listed := make([][]uint32, len(order.GetNodes())), order.GetStep().GetRanks()
	counts := order.GetStep().GetTaskCounts()
	if len(counts) != len(ranks) {
		ranks[order.GetNodeIndex()] = sequence(order.GetFirst(), order.GetCount())
		return ranks
	}
	var first uint32
	for i, count := range counts {
		if int(first+count) <= len(listed) {
			ranks[i] = listed[first : first+count]
		} else {
			ranks[i] = sequence(first, count)
		}
		first += count
	}
	return ranks
}

func sequence(first, count uint32) []uint32 {
	numbers := make([]uint32, count)
	for i := range numbers {
		numbers[i] = first + uint32(i)
	}
	return numbers
}

func (c *crew) node() string { return c.order.GetNodes()[c.order.GetNodeIndex()] }

func (c *crew) localRanks() []uint32 { return c.ranks[c.order.GetNodeIndex()] }

func (c *crew) interactive() bool { return c.order.GetStep().GetOptions().GetInteractive() }

func (c *crew) hasProlog() bool {
	return c.hooks.Prolog != "" || c.order.GetStep().GetOptions().GetProlog() != ""
}

func (c *crew) mpiStep(environment []string) pmi.Step {
	launch := c.order.GetStep()
	step := pmi.Step{
		Type: cmp.Or(launch.GetOptions().GetMpi(), launch.GetContext().GetMpiDefault(), pmi.Auto),
		Job:  launch.GetContext().GetJob(), Attempt: launch.GetContext().GetAttempt(), ID: launch.GetContext().GetStep(),
		Nodes: c.order.GetNodes(), Ranks: c.ranks, Node: int(c.order.GetNodeIndex()),
		Dir: cmp.Or(os.Getenv("ROWEL_TMPDIR"), os.TempDir()), Environment: environment,
	}
	if programs := launch.GetOptions().GetPrograms(); len(programs) > 0 {
		for rank := range c.order.GetTotal() {
			app, _ := programOf(programs, rank)
			step.Apps = append(step.Apps, uint32(max(0, app)))
		}
	}
	if parts := launch.GetParts(); len(parts) == len(c.ranks) {
		step.Apps = nil
		for node, part := range parts { // the ranks of a part follow those of the one before
			step.Apps = append(step.Apps, slices.Repeat([]uint32{part}, len(c.ranks[node]))...)
		}
	}
	return step
}

// problemOf returns the message that tells a caller why launch failed.
func problemOf(rank uint32, err error) *wire.StepBody {
	end := &wire.TaskEnd{Rank: rank, Problem: wire.ValidText(err.Error())}
	if failed, ok := errors.AsType[execError](err); ok {
		end.Errno = int32(failed.errno)
	}
	return &wire.StepBody{Kind: &wire.StepBody_End{End: end}}
}

// take does what the caller asks. It does not wait for tasks.
func (c *crew) take(body *wire.StepBody) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.launched {
		c.obey(body)
	} else {
		c.postpone(body)
	}
}

// obey requires mu.
func (c *crew) obey(body *wire.StepBody) {
	if exchange := body.GetExchange(); exchange != nil && c.mpi != nil {
		c.peers.take(exchange, c.mpi.Deliver)
	}
	c.display.Take(body.GetX11())
	in := body.GetInput()
	if c.left == 0 || in == nil {
		return
	}
	if in.GetNotice() != "" {
		c.tasks[0].notify(in.GetNotice())
	}
	if in.GetSignal() != 0 {
		c.signal(unix.Signal(in.GetSignal()))
	}
	if in.GetTerminate() {
		c.terminate()
	}
	if size := in.GetResized(); size != nil && c.pty != nil {
		_ = resize(c.pty, size) // a window of the wrong size is better than none
	}
	c.input.take(in)
}

// await tells the end of a task after the output that it has written.
func (c *crew) await(t *task) {
	end := t.wait()
	exited, told := time.Now(), chans.Closed(c.terminated)
	if c.order.GetStep().GetShare() != nil && end.GetExitCode() == 128+uint32(unix.SIGKILL) && !chans.Closed(c.killed) {
		end.OutOfMemory = t.hadOOMKill()
	}
	c.endIfOverOwnLimit()
	end.Terminated = c.order.GetStep() != nil && chans.Closed(c.terminated)
	if c.mpi != nil {
		end.InMpi = c.mpi.Exited(t.rank)
	}
	if failed := end.GetExitCode() != 0 || end.GetInMpi(); failed && !told {
		end.FailedUnixNano = exited.UnixNano()
	}
	t.drain()
	// Its child processes may still write a checkpoint after SIGTERM has ended their shell.
	if chans.Closed(c.terminated) {
		t.awaitStreams(c.killed)
	}
	for _, err := range t.runEpilogs() { // the exit code stays
		t.stderr.write(fmt.Appendf(nil, "rowel: %v\n", err))
	}
	c.mu.Lock()
	c.left--
	last := c.left == 0
	if last {
		c.signal(unix.SIGKILL) // what the tasks left behind
		end.Usage = c.usage()
	}
	c.mu.Unlock()
	if last {
		for _, t := range c.tasks {
			t.closeStreams()
		}
		c.release()
		t.reportLostOutput(end)
	}
	c.tell(&wire.StepBody{Kind: &wire.StepBody_End{End: end}})
}

// release frees what the tasks had in common. Their remaining processes are killed.
func (c *crew) release() {
	if c.group != nil {
		c.group.Close()
	}
	if c.mpi != nil {
		c.mpi.Close()
	}
	c.display.Close()
	c.noteLostOutput(c.files.close())
	close(c.over)
}
