package shim

import (
	"io/fs"
	"os"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/internal/userfs"
)

// failureNotes collects the facts of an attempt's core.Failure.
type failureNotes struct {
	mu        sync.Mutex   // guards all below
	streams   []outputStat // of standard error, then standard output; none before the job starts
	failure   core.Failure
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

// final returns the failure of an attempt that has ended in a state, or nil.
func (n *failureNotes) final(state core.JobState) *core.Failure {
	if state == core.JobCompleted {
		return nil
	}
	n.mu.Lock()
	measuring := n.measuring
	n.mu.Unlock()
	if measuring != nil {
		<-measuring
	}
	return n.current()
}
