package shim

import (
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/userfs"
	"github.com/rowelhq/rowel/core/internal/chans"
	"github.com/rowelhq/rowel/core/wire"
)

// failureNotes collects the facts of an attempt's core.Failure.
type failureNotes struct {
	mu        sync.Mutex   // guards all below
	streams   []outputStat // of standard error, then standard output; none before the job starts
	failure   core.Failure
	passed    *core.Failure // the last that the script has got past; nil: none
	node      string        // whose shutdown has ended tasks; empty: none
	measuring chan struct{} // closed when failure has its output offset; nil: it needs none
}

// outputStat describes one of the job's output files, or gives up soon.
type outputStat func() (fs.FileInfo, error)

// watchOutput gives the notes the output files of a job that is about to start.
func (j *job) watchOutput(c command) {
	stdout, stderr := outputFiles(j.spool, j.info, j.node)
	statOf := func(file outputFile, open *os.File) outputStat {
		stat := open.Stat
		if file.spool { // the job has a pipe
			stat = func() (fs.FileInfo, error) { return os.Stat(file.path) }
		}
		return func() (fs.FileInfo, error) {
			if hanging := j.calls.Abandoned(); len(hanging) > 0 { // each failed step would add another
				return nil, &userfs.HangError{Path: hanging[0]}
			}
			return userfs.Get(j.briefly(), file.path, stat)
		}
	}
	j.failure.mu.Lock()
	defer j.failure.mu.Unlock()
	j.failure.streams = []outputStat{statOf(stderr, c.stderr), statOf(stdout, c.stdout)}
}

// noteTask is stepmgr.Config.Failed.
func (n *failureNotes) noteTask(first core.TaskFailure, laterOutput uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if first.Node == "" {
		n.passed = new(n.failure)
	}
	n.failure.First, n.failure.OutputOffset, n.measuring = first, 0, nil
	if first.Node == "" || len(n.streams) == 0 {
		return
	}
	measuring, stat := make(chan struct{}), n.streams[0]
	n.measuring = measuring
	go func() {
		defer close(measuring)
		info, err := stat()
		n.mu.Lock()
		defer n.mu.Unlock()
		if err == nil && n.measuring == measuring && uint64(info.Size()) > laterOutput {
			n.failure.OutputOffset = uint64(info.Size()) - laterOutput
		}
	}()
}

// sendFailure is stepmgr.Config.StepFailed. Without an agent the news is lost, and the next periodic checks find the fault.
func (j *job) sendFailure() {
	if failure := j.failure.current(); failure != nil {
		chans.Offer(j.agent, &wire.ShimNews{Kind: &wire.ShimNews_Failing{Failing: wire.FromFailure(failure)}})
	}
}

// noteNode is stepmgr.Config.NodeFailed.
func (n *failureNotes) noteNode(node string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.node = node
}

// blameNode makes a failure of a job that has ended by itself after a shutdown has ended some of its tasks. The leader
// decides whether that is a node failure.
func (n *failureNotes) blameNode(report *core.JobReport) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.node == "" || (report.State != core.JobCompleted && report.State != core.JobFailed) {
		return
	}
	if report.State == core.JobCompleted {
		report.ExitCode = core.ExitFailure
	}
	report.State, report.Reason, report.Message = core.JobFailed, core.ReasonNodeDown, n.node+" was shut down while the job ran"
	n.failure.Node = n.node
}

// noteSilence measures how long ago the job last wrote output. It must precede the notice of the job's end.
func (n *failureNotes) noteSilence() {
	n.mu.Lock()
	streams := n.streams
	n.mu.Unlock()
	var last time.Time
	for _, stat := range streams {
		if info, err := stat(); err == nil && info.Mode().IsRegular() && info.ModTime().After(last) {
			last = info.ModTime()
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !last.IsZero() {
		n.failure.Silence = max(time.Since(last).Truncate(time.Millisecond), time.Millisecond)
	}
}

// current returns what is known so far, or nil.
func (n *failureNotes) current() *core.Failure {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.failure == (core.Failure{}) {
		return nil
	}
	return new(n.failure)
}

// final returns the failure of an attempt that has ended, or nil if no task has ever failed. A failure that the script has
// got past counts again if the script has exited with its status, as after a step that cleans up.
func (n *failureNotes) final(report core.JobReport) *core.Failure {
	n.mu.Lock()
	measuring := n.measuring
	n.mu.Unlock()
	if measuring != nil {
		<-measuring
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	failure := n.failure
	switch {
	case n.passed == nil && failure == core.Failure{}:
		return nil
	case n.passed != nil && failure.First.Node == "" && report.State == core.JobFailed && report.ExitCode == statusOf(n.passed.First):
		failure.First, failure.OutputOffset = n.passed.First, n.passed.OutputOffset
	}
	return &failure
}

// statusOf returns the exit status that a shell sees of a task's srun.
func statusOf(task core.TaskFailure) int32 {
	if task.Signal != 0 {
		return 128 + task.Signal
	}
	return task.ExitCode
}
