package step

import (
	"errors"
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/bind"
	"github.com/rowelhq/rowel/core/agent/internal/pmi"
	"github.com/rowelhq/rowel/core/agent/internal/spawn"
	"github.com/rowelhq/rowel/core/agent/internal/stepgroup"
	"github.com/rowelhq/rowel/core/agent/internal/userfs"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// launching is the state of a crew whose tasks are being started. That can hang on a user's file system, so it holds no lock:
// its goroutine alone uses the tasks and what they share, and the caller's messages wait here.
type launching struct {
	calls    userfs.Calls
	unwanted chan struct{} // closed when the caller has asked to end the tasks

	// The crew's mutex guards these.
	launched  bool
	abandoned bool
	early     []*wire.StepBody
	commands  []*spawn.Command
}

var errAbandoned = errors.New("the launch was abandoned")

// launch starts all tasks or, with an error, none. Each task's end is told once. Without a cgroup, it returns their sessions.
func (c *crew) launch() (sessions []int32, _ error) {
	launch := c.order.GetStep()
	c.group = stepgroup.Open(launch.GetContext().GetStep(), len(c.localRanks()), launch.GetShare().GetMemoryMib())
	c.countsMemory = c.group != nil && c.group.HasMemory()
	_, err := userfs.Get(c.calls.Until(c.unwanted), c.order.GetArgv()[0], func() (startedTasks, error) {
		err := c.startTasks()
		if err != nil {
			c.discardTasks()
		}
		return startedTasks{c}, err
	})
	if errors.As(err, new(*userfs.HangError)) {
		return nil, c.abandon(err)
	}
	if err != nil {
		return nil, err
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.launched, c.left = true, len(c.tasks)
	for _, t := range c.tasks {
		if c.group == nil {
			sessions = append(sessions, int32(t.pid))
		}
		t.startPumps()
		go c.await(t)
	}
	if launch.GetShare() != nil {
		go c.watchUsage()
		go c.watchJobLimits()
	}
	for _, body := range c.early {
		c.obey(body)
	}
	c.early, c.commands = nil, nil
	return sessions, nil
}

// startedTasks is the result of a launch. It is closed if that was abandoned.
type startedTasks struct{ *crew }

func (s startedTasks) Close() error {
	s.discardTasks()
	return nil
}

func (c *crew) discardTasks() {
	for _, t := range c.tasks {
		t.discard()
	}
	c.tasks = nil
	c.release()
}

// postpone keeps a message until the tasks exist; the caller holds mu.
func (c *crew) postpone(body *wire.StepBody) {
	in := body.GetInput()
	signal := unix.Signal(in.GetSignal())
	if (in.GetTerminate() || signal == unix.SIGKILL || ends(signal)) && !chans.Closed(c.unwanted) {
		close(c.unwanted)
	}
	if !c.abandoned {
		c.early = append(c.early, body)
	}
}

// abandon kills the tasks of a launch that hangs, and returns its error.
func (c *crew) abandon(hang error) error {
	if paths := c.calls.Waiting(0); len(paths) > 0 {
		hang = &userfs.HangError{Path: paths[len(paths)-1]}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.abandoned, c.early = true, nil
	for _, command := range c.commands {
		command.Kill()
	}
	if c.group != nil {
		c.group.Close()
	}
	return core.Errorf(core.Unavailable, "start tasks on node %s: %w", c.node(), hang)
}

// noteCommand lets abandon find the process of a task that is about to start.
func (c *crew) noteCommand(command *spawn.Command) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.abandoned {
		return errAbandoned
	}
	command.PID = new(int32)
	c.commands = append(c.commands, command)
	return nil
}

// using names the path of a call within the launch, for the error if that is abandoned.
func (c *crew) using(path string, call func() error) error { return c.calls.Until(nil).Do(path, call) }

func (c *crew) startTasks() (err error) {
	ranks, launch := c.localRanks(), c.order.GetStep()
	failed := func(rank uint32, err error) error {
		return core.Errorf(core.Invalid, "start task %d on node %s: %w", rank, c.node(), err)
	}
	c.limits, c.joules = readJobLimits(), jobJoules()
	var notices []string
	c.directory = c.order.GetDirectory()
	if c.directory != "" {
		err := c.using(c.directory, func() error { return unix.Access(c.directory, unix.X_OK) })
		if err != nil { // Slurm uses /tmp, where results would be lost
			return failed(ranks[0], fmt.Errorf("working directory %s: %w", c.directory, err))
		}
	}
	environment, err := c.openDisplay(c.environment())
	if err != nil {
		return failed(ranks[0], err)
	}
	if !c.hasProlog() { // otherwise "rowel task" does it, after the prolog
		if environment, err = PrepareTmpDir(environment, c.directory); err != nil {
			notices = append(notices, fmt.Sprintf("srun: error: %s: %v", c.node(), err))
		}
	}
	bindings := make([]bind.Task, len(ranks))
	if launch.GetShare() != nil && !c.interactive() {
		if bindings, err = bind.Plan(os.Environ(), launch.GetShare(), launch.GetOptions().GetBinding(), ranks); err != nil {
			return failed(ranks[0], err)
		}
		if c.mpi, err = pmi.Start(c.mpiStep(environment), c.peers); err != nil {
			return failed(ranks[0], err)
		}
	}
	for i, rank := range ranks {
		t := &task{crew: c, rank: rank, local: i}
		c.tasks = append(c.tasks, t)
		if err := t.start(environment, bindings[i]); err != nil {
			return failed(rank, err)
		}
	}
	for _, notice := range notices {
		c.tasks[0].notify(notice)
	}
	return nil
}
