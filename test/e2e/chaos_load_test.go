package e2e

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
	api "github.com/rowelhq/rowel/core/api/client"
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

	finished  sync.Map        // by chaosJob.name: the time.Time at which it was first seen finished
	abandoned map[string]bool // by name: the jobs that were cancelled for their dependency; only the test's goroutine
}

// chaosJob is an acknowledged job.
type chaosJob struct {
	id        core.JobID
	name      string
	exitCode  int32
	cancelled bool // a cancel request was sent
	het       bool // it has a component on each node
	array     bool
	index     *uint32 // of an array's element, whose name ends in it

	submitted, acknowledged time.Time
}

// elements returns the elements of an array, or else the job itself.
func (j chaosJob) elements() (jobs []chaosJob) {
	if !j.array {
		return []chaosJob{j}
	}
	for index := range uint32(chaosArraySize) {
		element := j
		element.name, element.index = fmt.Sprint(j.name, "_", index), &index
		jobs = append(jobs, element)
	}
	return jobs
}

// submittedName returns the name without an element's index.
func (j chaosJob) submittedName() string {
	name, _, _ := strings.Cut(j.name, "_")
	return name
}

// drawPart names the whole job, its second element or its second component.
func (j chaosJob) drawPart(random *rand.Rand) core.JobRef {
	switch part := random.IntN(2) == 0; {
	case part && j.array:
		return core.JobRef{ID: j.id, Index: new(uint32(1))}
	case part && j.het:
		return core.JobRef{ID: j.id, Offset: new(uint32(1))}
	}
	return core.JobRef{ID: j.id}
}

func (c *chaos) startLoad(seed uint64) *chaosLoad {
	ctx, cancel := context.WithCancel(c.t.Context())
	var group sync.WaitGroup
	l := &chaosLoad{chaos: c, marks: marksDir(c.t.(*testing.T), c.cluster), stop: func() { cancel(); group.Wait() }}
	l.abandoned = map[string]bool{}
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

// resumeNodes is an operator who resumes the nodes that a full spool has drained, once it has room again, those
// that did not find a user, and those that wait for the end of a reboot which the stand-in command never begins.
func (l *chaosLoad) resumeNodes(ctx context.Context) {
	for waitFor(ctx, time.Second) {
		ask, cancel := context.WithTimeout(ctx, 3*time.Second)
		nodes, _ := l.client.Nodes(ask, false)
		for _, node := range nodes {
			hasRoom := l.fillers.Load() == 0 && strings.Contains(node.DrainReason, "no space left on device")
			lacksUser := strings.Contains(node.DrainReason, "user "+directoryUser)
			if hasRoom || lacksUser || node.Power.State == core.Rebooting {
				_, _ = l.client.Resume(ask, []string{node.Name}) // repeated if it fails
			}
		}
		cancel()
	}
}

// drawJob returns a job with its submissions. Some jobs have a step on two nodes, two components or two elements, and
// some depend on the previous one.
func (l *chaosLoad) drawJob(name string, n int, previous core.JobID, random *rand.Rand) (chaosJob, []core.Submission) {
	job := chaosJob{name: name, exitCode: max(0, random.Int32N(5)-2), cancelled: random.IntN(8) == 0, submitted: time.Now()}
	nodes, work := uint32(1), fmt.Sprintf("sleep %.2f", 2*random.Float64())
	if random.IntN(5) == 0 {
		nodes, work = 2, fmt.Sprintf("%s; %s run %s > %s/%s-${SLURM_RESTART_COUNT:-0} || exit %d",
			work, rowel, strings.Join(stepCommand, " "), l.marks, name, stepFailed)
	}
	job.het, job.array = nodes == 1 && n%4 == 1, nodes == 1 && n%8 == 2
	marks, output := name, name
	if job.array {
		marks, output = name+"_$SLURM_ARRAY_TASK_ID", name+"_%a"
	}
	submission := l.script(name, fmt.Sprintf("echo %s${SLURM_RESTART_COUNT:-0}; echo $SLURM_JOB_ID/${SLURM_RESTART_COUNT:-0} >> %s/%s; %s; %s; %s; exit %d",
		attemptHeading, l.marks, marks, l.markCommand(marks, scriptBegan), work, l.markCommand(marks, scriptEnded), job.exitCode))
	spec := &submission.Spec
	spec.Terms, spec.Account = &core.Terms{Append: true}, chaosAccounts[random.IntN(len(chaosAccounts))]
	spec.MemoryMiB, spec.Requeue = 64, random.IntN(2) == 0
	spec.NoRequeue = !spec.Requeue
	spec.Nodes, spec.Tasks, spec.Output = nodes, nodes, filepath.Join(l.marks, output+".log")
	if kind := random.IntN(20); kind < 4 && previous != 0 {
		spec.Terms.Dependencies = dependingOn([]string{core.AfterOK, core.AfterOK, core.AfterAny, core.AfterNotOK}[kind], core.JobRef{ID: previous})
	}
	if job.array {
		spec.Array = chaosArray()
	}
	submissions := []core.Submission{submission}
	if job.het {
		submissions = append(submissions, submission)
		core.JoinComponents(submissions)
	}
	return job, submissions
}

// submitThrough submits one job after another, and retries each with its idempotency key until it is acknowledged.
func (l *chaosLoad) submitThrough(ctx context.Context, i int, client *api.Client, random *rand.Rand) {
	var previous core.JobID
	for n := 0; waitFor(ctx, time.Duration(random.IntN(1700))*time.Millisecond); n++ {
		job, submissions := l.drawJob(fmt.Sprintf("job-%d-%d", i, n), n, previous, random)
		id, err := submitUntilAnswered(ctx, client, submissions)
		previous = id
		switch {
		case ctx.Err() != nil && err != nil:
			return
		case core.KindOf(err) == core.NotFound && submissions[0].Spec.Terms.Dependencies != nil:
			l.committed[i].Add(1) // the refusal comes from the log
			continue              // a restore or the retention has removed the previous job
		case err != nil:
			l.t.Errorf("submit %s: %v (%v), which a client would not retry", job.name, err, core.KindOf(err))
			return
		}
		job.id, job.acknowledged = id, time.Now()
		l.committed[i].Add(1)
		l.jobs[i] = append(l.jobs[i], job.elements()...)
		if job.cancelled && waitFor(ctx, time.Duration(random.IntN(500))*time.Millisecond) {
			_ = l.cancelAndNote(ctx, job.drawPart(random)) // it may have ended, or no leader may answer
		}
	}
}

func submitUntilAnswered(ctx context.Context, client *api.Client, submissions []core.Submission) (core.JobID, error) {
	for key := api.NewRequestKey(); ; {
		try, cancel := context.WithTimeout(ctx, 2*time.Second)
		submitted, err := client.Submit(try, key, submissions)
		cancel()
		if err == nil {
			return submitted.Jobs[0], nil
		}
		if kind := core.KindOf(err); kind != core.Unavailable && kind != core.Unknown || !waitFor(ctx, 100*time.Millisecond) {
			return 0, err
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
	var records jobRecords
	eventually(l.t, chaosRecovery, "the history has every acknowledged job", func() bool {
		records, _ = l.readRecords(l.t.Context()) // none after an error
		history := l.history()
		return !slices.ContainsFunc(jobs, func(job chaosJob) bool {
			recorded := func(record *core.Job) bool { return record.ID == job.id }
			return !slices.ContainsFunc(history, recorded) || !slices.ContainsFunc(records, recorded)
		})
	})
	checked, runs := 0, l.powerRuns()
	for _, job := range jobs {
		if l.rolledBack(job) {
			continue
		}
		ended := records.last(core.JobRef{ID: job.id, Index: job.index})
		if ended == nil {
			l.t.Errorf("job %d (%s) has no final record", job.id, job.name)
			continue
		}
		job.id, job.cancelled = ended.ID, job.cancelled || l.abandoned[job.submittedName()]
		l.checkJob(job, ended, records)
		l.checkUntouched(job, ended, runs)
		l.checkComponents(job, records)
		checked++
	}
	l.checkCancellations(records)
	for _, check := range l.finalChecks {
		check(records)
	}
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
	waitingSince := map[core.JobID]time.Time{}
	for deadline := time.Now().Add(chaosRecovery); ; waitFor(l.t.Context(), 300*time.Millisecond) {
		active, err := l.client.Jobs(l.t.Context(), api.JobFilter{})
		if err == nil && len(active) == 0 {
			return
		}
		l.reviewDependents(active, waitingSince)
		for _, job := range active {
			if job.Held != core.NotHeld && job.Spec.User == directoryUser { // after its third start, or by a restore
				_, _ = l.client.Release(l.t.Context(), core.JobSelection{Refs: []core.JobRef{{ID: job.ID}}}) // repeated if it fails
			}
		}
		if time.Now().After(deadline) {
			for _, job := range active {
				l.t.Errorf("job %d (%s) is %s (%s) in attempt %d on %v since %s", job.ID, job.Spec.Name, job.State, job.Reason, job.Attempt, job.Placements, job.StartedAt)
			}
			l.t.Fatalf("the queue did not empty (%v)", err)
		}
	}
}

func (l *chaosLoad) checkJob(want chaosJob, job *core.Job, records jobRecords) {
	text, _ := os.ReadFile(filepath.Join(l.marks, want.name)) // missing if it never ran
	log, _ := os.ReadFile(filepath.Join(l.marks, want.name+".log"))
	starts := strings.Fields(string(text))
	slices.Sort(starts)
	problem, restarts := l.checkSuccess(want, job), core.RestartCount(job.Attempt)
	switch {
	case problem != "":
	case job.Spec.Name != want.submittedName():
		problem = "its ID went to " + job.Spec.Name
	case slices.ContainsFunc(starts, func(start string) bool { return !strings.HasPrefix(start, fmt.Sprint(job.ID, "/")) }):
		problem = "it ran under a second ID"
	case len(slices.Compact(slices.Clone(starts))) != len(starts):
		problem = "an attempt ran twice"
	case len(starts) > 1 && !job.Spec.Requeue && !rerunsFollowLaunchFailures(job.ID, starts, records, string(log)):
		problem = "it ran again despite --no-requeue"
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
	return slices.ContainsFunc(l.hosts, func(m *chaosHost) bool {
		return (job == nil || job.HetLeader() != 0 || slices.ContainsFunc(job.Placements, func(p core.Placement) bool { return p.Node == m.name })) &&
			m.lostJobsSince(submitted)
	})
}

func (m *chaosHost) lostJobsSince(at time.Time) bool {
	cutSince := func(cut period) bool { return at.Before(cut.until.Add(reconnectTime)) }
	return m.wasAwaySince(at) || slices.ContainsFunc(m.powerCuts, cutSince)
}
