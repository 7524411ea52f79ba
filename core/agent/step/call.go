package step

import (
	"context"
	"crypto/rand"
	"io"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/steplink"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// Call is one step as its caller has it: tasks on nodes of a job, with their output here.
type Call struct {
	Job     core.JobID
	Attempt uint32
	Name    string  // NewName's; the way is told it too
	Nodes   []Share // those without tasks are left out; ignored with Options
	Here    string  // the node of the job where this process runs as a part of it; empty: none
	Way     Way     // to the others; nil: there are none, or Options.Connect opens it

	Argv        []string
	Environment []string
	Directory   string
	Label       bool             // begin each line with the number of its task
	Terminal    *wire.WindowSize // set: the first task has a terminal of this size

	Stdin          io.Reader // nil: there is nothing to read
	Reader         *uint32   // the rank of the one task that reads it; nil: every task does
	Stdout, Stderr io.Writer
	Signals        <-chan os.Signal        // for all tasks
	Resized        <-chan *wire.WindowSize // of the terminal

	Options *Options // nil: the tasks run on Nodes, without the step manager

	// Others are the later parts of a heterogeneous step, each with Options. A part has its own command, environment,
	// directory, streams and options. The job, the ways, the terminal, the signals and the MPI type are this call's.
	Others []*Call

	mu      sync.Mutex // guards the two below; Run sets each once
	manager *managerLink
	running *run
}

// Share is how many tasks of a step a node has.
type Share struct {
	Node  string
	Tasks uint32
}

// Options describe a step as srun does: by what it needs, not by where it runs.
type Options struct {
	Request *wire.StepRequest
	Tasks   *wire.TaskOptions // its input, output, error and label are set by the call

	// Allocation lists the job's nodes. The first has the step manager; without one, the call places the step itself.
	Allocation []core.Placement
	// Managed says that the job has a step manager.
	Managed bool
	// ManagerWay leads directly to the step manager; nil: the call's way does.
	ManagerWay Way
	// Connect opens the call's way, if that is nil and turns out to be needed.
	Connect func(context.Context) (Way, error)

	// Input is a filename pattern to read instead of the call's Stdin. Output and Error are such patterns, or "all",
	// "none" or a rank. A pattern with %t, %n or %N is opened on the tasks' nodes. Error defaults to Output.
	Input, Output, Error string
	// X11 names the nodes of the allocation whose tasks get this process's display: "all", "first" or "last".
	X11 string

	Variables []string // NAME=value for all tasks

	Immediate       time.Duration // the longest wait for resources; 0: unlimited
	KillOnBadExit   bool          // a failed task terminates the others
	Wait            time.Duration // from the first task's exit to killing the others; 0: unlimited
	QuitOnInterrupt bool          // SIGINT terminates the tasks instead of being passed on
	QuietInterrupt  bool          // SIGINT prints no hint that a second one kills the tasks
	IgnoredSignals  []os.Signal   // neither passed on nor acted on
	KillOnOOM       bool          // a task that runs out of memory kills the others
	Quiet           bool          // print errors only
	Verbose         bool          // also print the layout

	Omitted Omitted

	// Granted is called before the tasks start, with the step's variables. It may set the call's Terminal, Resized,
	// Argv and Environment.
	Granted func(variables []string) error
}

// NewName returns a name for a caller that nobody can guess.
func NewName() string { return rand.Text() }

// Run starts the tasks, passes signals and input on, and returns the highest of their exit codes
// once all are over. An error says why they could not run to their end: the others are ended.
func (c *Call) Run(ctx context.Context) (exitCode int, err error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go c.tend(ctx)
	grant, manager, err := c.acquire(ctx)
	if err != nil {
		return core.ExitFailure, err
	}
	for _, part := range c.parts() {
		part.options().applyDefaults(grant.GetContext().GetDefaults())
	}
	r := newRun(c, grant, manager)
	err = r.start(ctx)
	go r.keepTending(ctx)
	if err == nil {
		err = r.attend(ctx)
	}
	result, exitCode, err := r.finish(ctx, err)
	manager.finish(ctx, result)
	return exitCode, err
}

func (c *Call) options() *Options {
	if c.Options == nil {
		return &Options{}
	}
	return c.Options
}

// parts returns the parts of the step: the call itself, and its others.
func (c *Call) parts() []*Call { return append([]*Call{c}, c.Others...) }

func (c *Call) state() (*managerLink, *run) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.manager, c.running
}

// Cancelled reports whether the step was ended early, such as with its job.
func (c *Call) Cancelled() bool {
	_, r := c.state()
	if r == nil {
		return false
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.cancelled
}

// connect makes sure that the call has a way to other nodes.
func (c *Call) connect(ctx context.Context) (err error) {
	if c.Way == nil && c.options().Connect != nil {
		c.Way, err = c.Options.Connect(ctx)
	}
	return err
}

func (c *Call) address(node string) *wire.StepMessage {
	return &wire.StepMessage{Job: uint64(c.Job), Attempt: c.Attempt, Node: node, Caller: c.Name}
}

// tend keeps the link to the manager alive.
func (c *Call) tend(ctx context.Context) {
	for now := range chans.Values(ctx, time.Tick(steplink.Rest)) {
		if manager, _ := c.state(); manager != nil {
			manager.link.Tend(now)
		}
	}
}

// Take handles a message that came over a way.
func (c *Call) Take(m *wire.StepMessage) {
	manager, r := c.state()
	switch {
	case m.GetManager() && manager != nil:
		manager.take(m)
	case !m.GetManager() && r != nil:
		r.take(m)
	}
}

// ends reports whether a signal asks srun itself to give up.
func ends(signal os.Signal) bool {
	return signal == syscall.SIGINT || signal == syscall.SIGTERM || signal == syscall.SIGHUP || signal == syscall.SIGQUIT
}
