package shim

import (
	"cmp"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/cgroup"
	"github.com/rowelhq/rowel/core/agent/internal/adopt"
	"github.com/rowelhq/rowel/core/agent/internal/cgroupfs"
	"github.com/rowelhq/rowel/core/agent/internal/mountns"
	"github.com/rowelhq/rowel/core/agent/internal/userfs"
	"github.com/rowelhq/rowel/core/agent/spool"
	"github.com/rowelhq/rowel/core/wire"
)

// spoolCheck is how often a running job checks that its record in the spool still exists.
const spoolCheck = 4 * cgroupfs.SampleInterval

// job is one attempt, from the creation of its record in the spool until its result is written there.
type job struct {
	attempt  spool.Attempt
	info     *core.Job
	payload  *core.Payload
	node     string
	killWait time.Duration
	order    *wire.RunJob
	spool    *spool.Spool
	record   *spool.Writing
	syncer   *recordSyncer
	began    time.Time
	backlog  *backlog
	spoolers []*spooler      // only run's goroutine uses it
	members  members         // only run's goroutine uses it; the others use those of process
	cleaning *sync.WaitGroup // see cleanUp
	group    func(cgroup.Limits) (*cgroup.Group, error)
	logger   hclog.Logger
	clock    *limitClock
	steps    *steps // nil: the job has no step manager here
	agent    newsTransport
	mounts   *mountns.Namespace // set before the first process starts; nil: the node's
	outputs  *net.UnixListener  // see serveOutput

	hooksAtEnd *wire.Hooks // only the goroutine that runs the hooks; nil: those of the order

	exited  func(core.JobReport, *wire.JobExit) // reports the result before the epilog; may be nil
	exit    atomic.Pointer[wire.JobExit]        // for a host: how the job ended on its first node; nil: unknown
	derived atomic.Uint32                       // the highest wait status of its steps
	inGrace atomic.Bool                         // it is preempted, and has had the signal for that

	confinement confinement
	failure     failureNotes
	memory      memoryMeter

	calls       userfs.Calls  // on the user's paths
	inspections userfs.Calls  // of the job's processes, for pathWaits
	probes      userfs.Calls  // likewise, of its output files
	stopping    chan struct{} // closed when stopped is set

	mu        sync.Mutex // guards all below
	stopped   *core.JobReport
	process   *process       // nil: not started yet, or gone
	starting  bool           // its first process may exist, although process is nil
	early     []func()       // the signals that came meanwhile
	finished  bool           // its own processes are gone
	sessions  adopt.Sessions // constant once it is finished
	suspended bool
	host      host
	cause     wire.KillCause           // set with stopped
	notices   *os.File                 // for kill notices while the job has processes; nil: none are written
	parked    map[*os.File]*parkedFile // of its first process; only run's goroutine sets it
}

func newJob(order *wire.RunJob) (*job, error) {
	info, err := wire.ToJob(order.GetLaunch().GetJob())
	if err != nil {
		return nil, err
	}
	j := &job{
		attempt:  spool.Attempt{Job: info.ID, Number: info.Attempt},
		info:     info,
		payload:  wire.ToPayload(order.GetLaunch().GetPayload()),
		node:     order.GetNode(),
		killWait: order.GetKillWait().AsDuration(),
		order:    order,
		stopping: make(chan struct{}),
	}
	j.clock = j.newLimitClock()
	return j, nil
}

// untilStopped is the scope of the calls that the job needs in order to start.
func (j *job) untilStopped() userfs.Scope { return j.calls.Until(j.stopping) }

// briefTimeout bounds how long a hanging file system or a full pipe can delay the end of a job, with each call.
const briefTimeout = time.Second

// briefly is the scope of the calls that the job can do without.
func (j *job) briefly() userfs.Scope { return j.calls.Within(briefTimeout) }

func (j *job) identify(report core.JobReport) core.JobReport {
	report.Job, report.Attempt = j.attempt.Job, j.attempt.Number
	return report
}

// stamp completes the report of an attempt that ends now.
func (j *job) stamp(report core.JobReport) core.JobReport {
	report.EndedAt, report.Ran = time.Now(), time.Since(j.began)
	return j.identify(report)
}

func (j *job) unkillableTimeout() time.Duration {
	return cmp.Or(j.order.GetUnkillableTimeout().AsDuration(), defaultUnkillableTimeout)
}

// watchSpool terminates a job whose record is gone: the spool was removed, so no agent can find the job any more.
func (j *job) watchSpool(over <-chan struct{}, every time.Duration) {
	ticker := time.NewTicker(every)
	defer ticker.Stop()
	// A check allocates next to nothing, so that a long job causes no garbage collection.
	record := j.spool.RecordPath(j.attempt)
	var info unix.Stat_t
	for {
		select {
		case <-over:
			return
		case <-ticker.C:
		}
		if unix.Stat(record, &info) == unix.ENOENT {
			j.stop(core.JobReport{State: core.JobNodeFail, Reason: core.ReasonNodeDown, Message: "its node's spool was removed"})
		}
	}
}

// stop terminates the job, and does not wait. Its report will be the given one with the exit status added. Only the
// first call counts.
func (j *job) stop(report core.JobReport) { j.stopFor(report, wire.KillCause_KILL_CAUSE_UNSPECIFIED) }

// stopFor is stop with a cause that does not follow from the report.
func (j *job) stopFor(report core.JobReport, cause wire.KillCause) {
	j.mu.Lock()
	defer j.mu.Unlock()
	exited := j.finished || (j.process != nil && j.process.hasExited())
	if j.stopped != nil || (exited && report.State == core.JobCancelled) { // a cancellation that comes too late keeps the result
		return
	}
	j.stopped, j.cause = &report, cmp.Or(cause, causeOf(report))
	close(j.stopping)
	j.noteKill()
	if j.process != nil {
		j.terminate(report)
	}
}
