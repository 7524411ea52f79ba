package test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
)

// readinessBound is how long a controller may be ready without committing a submission.
const readinessBound = 10 * time.Second

// reconnectTime is how long a partition can hide the end of an agent's old connection from the leader.
const reconnectTime = 5 * time.Second

// stepFailed is the exit code of a job whose step has failed.
const stepFailed = 99

// chaosLoad submits jobs through each controller and checks the cluster's guarantees.
type chaosLoad struct {
	*chaos
	marks string // a file for each job, with a line for each start of its script
	stop  func()

	committed [lanControllers]atomic.Int64 // submissions acknowledged by each controller
	jobs      [lanControllers][]chaosJob   // each written by its submitter only, until stop
}

// chaosJob is an acknowledged job.
type chaosJob struct {
	id        core.JobID
	name      string
	exitCode  int32
	cancelled bool // a cancel request was sent
	het       bool // it has a component on each node

	submitted, acknowledged time.Time
}

func (c *chaos) startLoad(seed uint64) *chaosLoad {
	ctx, cancel := context.WithCancel(c.t.Context())
	var group sync.WaitGroup
	l := &chaosLoad{chaos: c, marks: marksDir(c.t.(*testing.T), c.cluster), stop: func() { cancel(); group.Wait() }}
	for i := range lanControllers {
		client := c.clientOf(i)
		group.Go(func() { l.submitThrough(ctx, i, client, rand.New(rand.NewPCG(seed, uint64(i+1)))) })
		group.Go(func() { l.watch(ctx, i, client) })
		group.Go(func() { l.watchComponents(ctx, client) })
		group.Go(func() { c.watchCredentials(ctx, i) })
	}
	group.Go(func() { c.keepEditing(ctx, rand.New(rand.NewPCG(seed, lanControllers+1))) })
	var operator sync.WaitGroup
	operator.Go(func() { l.resumeNodes(c.t.Context()) }) // also after stop, since an agent may report late
	c.t.Cleanup(operator.Wait)
	return l
}

// resumeNodes is an operator who resumes the nodes that a full spool has drained, once it has room again, and those
// that wait for the end of a reboot which the stand-in command never begins.
func (l *chaosLoad) resumeNodes(ctx context.Context) {
	for waitFor(ctx, time.Second) {
		ask, cancel := context.WithTimeout(ctx, 3*time.Second)
		nodes, _ := l.client.Nodes(ask, false)
		for _, node := range nodes {
			hasRoom := l.fillers.Load() == 0 && strings.Contains(node.DrainReason, "no space left on device")
			if hasRoom || node.Power.State == core.Rebooting {
				_, _ = l.client.Resume(ask, []string{node.Name}) // repeated if it fails
			}
		}
		cancel()
	}
}

// submitThrough submits one job after another, and retries each with its idempotency key until it is acknowledged.
func (l *chaosLoad) submitThrough(ctx context.Context, i int, client *api.Client, random *rand.Rand) {
	try := func(request func(context.Context) error) error {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		return request(ctx)
	}
	for n := 0; waitFor(ctx, time.Duration(random.IntN(1500))*time.Millisecond); n++ {
		job := chaosJob{name: fmt.Sprintf("job-%d-%d", i, n), exitCode: max(0, random.Int32N(5)-2), cancelled: random.IntN(10) == 0, submitted: time.Now()}
		nodes, work := uint32(1), fmt.Sprintf("sleep %.2f", 2*random.Float64())
		if random.IntN(5) == 0 {
			nodes, work = 2, fmt.Sprintf("%s; %s run %s > %s/%s-$SLURM_RESTART_COUNT || exit %d",
				work, rowel, strings.Join(stepCommand, " "), l.marks, job.name, stepFailed)
		}
		submission := l.script(job.name, fmt.Sprintf("echo %s$SLURM_RESTART_COUNT; echo $SLURM_JOB_ID/$SLURM_RESTART_COUNT >> %s/%s; %s; %s; %s; exit %d",
			attemptHeading, l.marks, job.name, l.markCommand(job.name, scriptBegan), work, l.markCommand(job.name, scriptEnded), job.exitCode))
		submission.Spec.Terms = &core.Terms{Append: true}
		submission.Spec.MemoryMiB, submission.Spec.Requeue = 64, random.IntN(2) == 0
		submission.Spec.Nodes, submission.Spec.Tasks, submission.Spec.Output = nodes, nodes, filepath.Join(l.marks, job.name+".log")
		submissions, key := []core.Submission{submission}, api.NewRequestKey()
		if nodes == 1 && n%4 == 1 && os.Getenv(binaryEnv) == "" { // another binary may lack heterogeneous jobs
			job.het, submissions = true, append(submissions, submission)
			core.JoinComponents(submissions)
		}
		submit := func(ctx context.Context) error {
			submitted, err := client.Submit(ctx, key, submissions)
			if err == nil {
				job.id, job.acknowledged = submitted.Jobs[0], time.Now()
			}
			return err
		}
		for err := try(submit); err != nil; err = try(submit) {
			if kind := core.KindOf(err); kind != core.Unavailable && kind != core.Unknown {
				l.t.Errorf("submit %s: %v (%v), which a client would not retry", job.name, err, kind)
				return
			}
			if !waitFor(ctx, 100*time.Millisecond) {
				return
			}
		}
		l.committed[i].Add(1)
		l.jobs[i] = append(l.jobs[i], job)
		if job.cancelled {
			_ = try(func(ctx context.Context) error {
				_, err := client.Cancel(ctx, core.JobSelection{Refs: []core.JobRef{{ID: job.id}}})
				return err
			})
		}
	}
}

// watch checks that a ready controller commits, and that it never belongs to another cluster.
func (l *chaosLoad) watch(ctx context.Context, i int, client *api.Client) {
	name, since, committed := l.replicas[i].name, time.Now(), int64(0)
	for waitFor(ctx, 400*time.Millisecond) {
		if ready, now := l.readyz(i) == "ok", l.committed[i].Load(); !ready || now > committed {
			since, committed = time.Now(), now
		} else if time.Since(since) > readinessBound {
			l.t.Errorf("%s has been ready since %s without committing a submission", name, since.Format(time.TimeOnly))
			return
		}
		ask, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		status, _ := client.Status(ask)
		cancel()
		if id := status.GetClusterId(); id != "" && id != l.clusterID {
			l.t.Errorf("split brain: %s is in cluster %s, not %s", name, id, l.clusterID)
			return
		}
	}
}

// check waits for the queue to empty, then checks every acknowledged job, the history and the nodes.
func (l *chaosLoad) check() {
	jobs := slices.Concat(l.jobs[:]...)
	if len(jobs) == 0 {
		l.t.Fatal("no submission was acknowledged")
	}
	l.awaitEmptyQueue()
	checked, runs := 0, l.powerRuns()
	for _, job := range jobs {
		if !l.rolledBack(job) {
			ended := l.finish(job.id, chaosRecovery)
			l.checkJob(job, ended)
			l.checkUntouched(job, ended, runs)
			l.checkComponents(job)
			checked++
		}
	}
	eventually(l.t, chaosRecovery, "the history has every acknowledged job", func() bool {
		recorded := make(map[core.JobID]bool)
		for _, job := range l.history() {
			recorded[job.ID] = true
		}
		return !slices.ContainsFunc(jobs, func(job chaosJob) bool { return !recorded[job.id] })
	})
	l.checkNeverOversubscribed()
	nodes, err := l.client.Nodes(l.t.Context(), false)
	if err != nil || slices.ContainsFunc(nodes, func(n *core.Node) bool { return n.Allocated != (core.Resources{}) }) {
		l.t.Errorf("resources are still allocated (%v)", err)
	}
	ordinary := len(slices.DeleteFunc(slices.Clone(jobs), func(job chaosJob) bool { return job.het }))
	l.logf("%d acknowledged jobs ended, %d of them heterogeneous and %d untouched by a restore; %d power and reboot commands ran",
		len(jobs), len(jobs)-ordinary, checked, len(runs))
}

func (l *chaosLoad) awaitEmptyQueue() {
	for deadline := time.Now().Add(chaosRecovery); ; waitFor(l.t.Context(), 300*time.Millisecond) {
		active, err := l.client.Jobs(l.t.Context(), api.JobFilter{})
		if err == nil && len(active) == 0 {
			return
		}
		if time.Now().After(deadline) {
			for _, job := range active {
				l.t.Errorf("job %d (%s) is %s (%s) in attempt %d on %v since %s", job.ID, job.Spec.Name, job.State, job.Reason, job.Attempt, job.Placements, job.StartedAt)
			}
			l.t.Fatalf("the queue did not empty (%v)", err)
		}
	}
}

func (l *chaosLoad) checkJob(want chaosJob, job *core.Job) {
	text, _ := os.ReadFile(filepath.Join(l.marks, want.name)) // missing if it never ran
	log, _ := os.ReadFile(filepath.Join(l.marks, want.name+".log"))
	starts := strings.Fields(string(text))
	slices.Sort(starts)
	problem, restarts := l.checkSuccess(want, job), core.RestartCount(job.Attempt)
	switch {
	case problem != "":
	case job.Spec.Name != want.name:
		problem = "its ID went to " + job.Spec.Name
	case slices.ContainsFunc(starts, func(start string) bool { return !strings.HasPrefix(start, fmt.Sprint(job.ID, "/")) }):
		problem = "it ran under a second ID"
	case len(slices.Compact(slices.Clone(starts))) != len(starts):
		problem = "an attempt ran twice"
	case len(starts) > 1 && !job.Spec.Requeue && !rerunsFollowLaunchFailures(job.ID, starts, l.history(), string(log)):
		problem = "it ran again without --requeue"
	case len(starts) > 1 && !l.lostItsNode(nil, want.submitted):
		problem = "it was requeued from a healthy node"
	case job.State == core.JobCancelled && want.cancelled:
	case (job.State == core.JobNodeFail || job.ExitCode == stepFailed) && l.lostItsNode(job, want.submitted):
	case job.State != core.JobCompleted && job.State != core.JobFailed, job.ExitCode != want.exitCode, job.Signal != 0:
		problem = fmt.Sprint("want exit code ", want.exitCode)
	case !slices.Contains(starts, fmt.Sprint(job.ID, "/", restarts)):
		problem = "its last attempt did not run"
	case len(job.Placements) > 1:
		output, _ := os.ReadFile(filepath.Join(l.marks, fmt.Sprint(want.name, "-", restarts)))
		if err := checkStepOutput(string(output), len(job.Placements)); err != nil {
			problem = "its step succeeded with " + err.Error()
		}
	}
	if problem != "" {
		problem += fmt.Sprintf(" (output %q)", log)
		l.t.Errorf("job %d (%s): %s; it is %s with %d (%s: %s) on %v from %s to %s, starts %v", job.ID, want.name, problem,
			job.State, job.ExitCode, job.Reason, job.Message, job.Placements, job.StartedAt, job.EndedAt, starts)
	}
}

// lostItsNode reports whether the job was submitted before one of its nodes was back from an outage. The job's own times
// follow the leader's clock, which may be wrong. For nil and for a heterogeneous job, any node counts.
func (l *chaosLoad) lostItsNode(job *core.Job, submitted time.Time) bool {
	cutSince := func(cut period) bool { return submitted.Before(cut.until.Add(reconnectTime)) }
	return slices.ContainsFunc(l.hosts, func(m *chaosHost) bool {
		return (job == nil || job.HetLeader() != 0 || slices.ContainsFunc(job.Placements, func(p core.Placement) bool { return p.Node == m.name })) &&
			(m.wasAwaySince(submitted) || slices.ContainsFunc(m.powerCuts, cutSince))
	})
}
