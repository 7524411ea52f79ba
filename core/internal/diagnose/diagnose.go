// Package diagnose describes an attempt that has failed or may hang, from its record and from what its nodes answer.
// The API and the mail use it, so all who ask get the same account.
package diagnose

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// timeout bounds the wait for all nodes.
const timeout = 5 * time.Second

// Nodes is the part of dispatch.Dispatch that asks agents.
type Nodes interface {
	LiveFailure(ctx context.Context, job *core.Job) *core.Failure
	Activity(ctx context.Context, job *core.Job) []NodeReport
	ReadExcerpt(ctx context.Context, job *core.Job, stream wire.OutputStream, around uint64) (Excerpt, error)
}

// NodeReport is what one node answers about a job.
type NodeReport struct {
	Node     string
	Answered bool
	Series   *wire.UsageSeries   // nil: it has no samples
	Waits    []*wire.ProcessWait // of a running job
}

// Excerpt is the part of a stream around a point.
type Excerpt struct {
	Before, After []byte
	Cut           bool          // the stream starts earlier
	Age           time.Duration // since it was last written; 0: unknown
}

// Attempt returns the diagnosis of a record that has started, and that record with what its nodes know of its failure.
// private says whether the reader may see the job's output and the names of its processes.
func Attempt(ctx context.Context, nodes Nodes, job *core.Job, private bool) (*core.Diagnosis, *core.Job) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	d := &core.Diagnosis{}
	runs := job.State == core.JobRunning
	if runs {
		if failure := nodes.LiveFailure(ctx, job); failure != nil {
			job = new(*job)
			failure.Verdict = job.Failed().Verdict
			job.SetFailure(*failure)
		}
	}
	if job.EndHeld() {
		d.First, _ = job.AsEnded().FirstFailure()
	} else {
		d.First, _ = job.FirstFailure()
	}
	if job.Imported() != "" {
		return d, job
	}
	var asking sync.WaitGroup
	if runs || job.State == core.JobCompleting || job.State == core.JobTimeout {
		asking.Go(func() { addActivity(d, job, nodes.Activity(ctx, job), private) })
	}
	hasOutput := !job.Interactive && job.Spec.On().HetOffset == 0
	if private && hasOutput && (job.State != core.JobCompleted || d.First.Node != "") {
		addOutput(ctx, d, nodes, job)
	}
	asking.Wait()
	return d, job
}

// Ended says in a sentence how an attempt has ended whose job was requeued.
func Ended(attempt *core.Job) string {
	text := fmt.Sprintf("The attempt before, on %s, ended as %s", core.FoldHosts(attempt.NodeNames()), attempt.State)
	if attempt.Message != "" {
		text += ": " + attempt.Message
	}
	if first, known := attempt.FirstFailure(); known {
		text += "; first, " + first.Describe()
	}
	if attempt.Failed().Waived {
		text += "; it is not billed"
	}
	return text
}
