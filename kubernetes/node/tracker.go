package node

import (
	"context"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
)

const (
	requestTimeout = 30 * time.Second // for the API requests of one step
	maxSupervised  = 16               // attempts that are checked at the same time
)

// tracker follows every attempt from its launch until the controller has acknowledged its end. It works without a
// stream, so time limits hold and finalizers are removed while the controller is unreachable.
type tracker struct {
	*Fleet
	adoptedAt time.Time // when the pods of earlier operators were adopted; only Start's goroutine writes it

	mu      sync.Mutex
	runs    map[attempt]*run            // guarded by mu
	pending map[string][]core.JobReport // by the node that must send them; guarded by mu
}

// run is one attempt.
type run struct {
	attempt
	node     string   // of rank 0
	shared   shared   // guarded by tracker.mu
	observed observed // only the goroutine that supervises the run
}

// shared is the state of a run that streams and its launch change.
type shared struct {
	owner      client.ObjectKey // the RowelJob; empty: not found yet
	launching  bool
	launchedAt time.Time      // when this process finished creating the pods; zero: an earlier one created them
	created    int            // the pods that this process may have created
	pods       []*corev1.Pod  // at the last check
	limit      *time.Duration // the time limit; nil: the controller has not sent it to this process

	verdict      *core.JobReport // how the attempt ends; the first counts
	blamed       bool            // the controller has acknowledged the drain of verdict.FaultyNode
	acknowledged bool
}

func newTracker(f *Fleet) *tracker { return &tracker{Fleet: f, runs: map[attempt]*run{}} }

// update changes a run under the lock and returns a copy of its state.
func (t *tracker) update(r *run, change func(*shared)) shared {
	t.mu.Lock()
	defer t.mu.Unlock()
	change(&r.shared)
	return r.shared
}

func (t *tracker) state(r *run) shared { return t.update(r, func(*shared) {}) }

func (s *shared) decide(report core.JobReport) {
	if s.verdict == nil {
		s.verdict = &report
	}
}

// begin returns a new run for a launch, or nil if the attempt is known.
func (t *tracker) begin(job *core.Job, node string) *run {
	this := attempt{job.ID, job.Attempt}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.runs[this] != nil {
		return nil
	}
	t.runs[this] = &run{attempt: this, node: node, shared: shared{launching: true, limit: new(job.Spec.TimeLimit)}}
	return t.runs[this]
}

// terminate ends an attempt for the controller. An unknown one is reported too, so that a cancel always finishes.
func (t *tracker) terminate(this attempt, node, why string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.runs[this] == nil {
		t.runs[this] = &run{attempt: this, node: node}
	}
	t.runs[this].shared.decide(core.JobReport{State: core.JobCancelled, Message: why})
}

func (t *tracker) setTimeLimit(this attempt, limit time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.runs[this]; r != nil {
		r.shared.limit = &limit
	}
}

// acknowledge notes that the report which a node sent is durable.
func (t *tracker) acknowledge(this attempt, node string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if r := t.runs[this]; r != nil && r.node == node {
		r.shared.acknowledged = true
	} else if r != nil {
		r.shared.blamed = true
	}
}

// attempts returns the pods of each unacknowledged attempt whose rank 0 is on a node.
func (t *tracker) attempts(node string) map[attempt][]*corev1.Pod {
	t.mu.Lock()
	defer t.mu.Unlock()
	attempts := map[attempt][]*corev1.Pod{}
	for this, r := range t.runs {
		if r.node == node && !r.shared.acknowledged {
			attempts[this] = r.shared.pods
		}
	}
	return attempts
}

// isActive reports whether an attempt is known and its end is not decided.
func (t *tracker) isActive(this attempt) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.runs[this] != nil && t.runs[this].shared.verdict == nil
}

// busyNodes returns the nodes of the unacknowledged attempts.
func (t *tracker) busyNodes() map[string]bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	busy := map[string]bool{}
	for _, r := range t.runs {
		if !r.shared.acknowledged {
			busy[r.node] = true
			for _, pod := range r.shared.pods {
				busy[nodeOf(pod)] = true
			}
		}
	}
	return busy
}

// reports returns what a node must send to the controller.
func (t *tracker) reports(node string) []core.JobReport {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.pending[node]
}

// sync checks every run against a snapshot.
func (t *tracker) sync(ctx context.Context, s *snapshot) {
	runs, strays := t.assign(s)
	var checks sync.WaitGroup
	slots := make(chan struct{}, maxSupervised)
	check := func(job core.JobID, do func(context.Context) error) {
		slots <- struct{}{}
		checks.Go(func() {
			defer func() { <-slots }()
			bounded, cancel := context.WithTimeout(ctx, requestTimeout)
			defer cancel()
			if err := do(bounded); err != nil && ctx.Err() == nil {
				t.Logger.Warn("cannot update the job in Kubernetes, retrying", "job", job, "error", err)
			}
		})
	}
	for _, r := range runs {
		check(r.job, func(ctx context.Context) error { return t.supervise(ctx, r, s) })
	}
	for _, pod := range strays {
		check(attemptOf(pod).job, func(ctx context.Context) error { return t.release(ctx, pod) })
	}
	checks.Wait()

	t.mu.Lock()
	defer t.mu.Unlock()
	t.pending = map[string][]core.JobReport{}
	for _, r := range runs {
		if r.observed.retired {
			delete(t.runs, r.attempt)
		} else if node, report, due := r.report(s.now, t.settleTime()); due {
			t.pending[node] = append(t.pending[node], report)
		}
	}
}

// assign gives each run its pods, and returns the launched runs and the deleted pods that belong to no run. Only the
// first snapshot can add runs: a later pod that this process did not create is a copy or has edited labels.
func (t *tracker) assign(s *snapshot) (runs []*run, strays []*corev1.Pod) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, r := range t.runs {
		r.shared.pods = nil
	}
	for _, pod := range s.pods {
		this := attemptOf(pod)
		if t.adoptedAt.IsZero() && t.runs[this] == nil && isUnreported(pod) {
			owner := client.ObjectKey{Namespace: pod.Namespace}
			if reference := metav1.GetControllerOf(pod); reference != nil {
				owner.Name = reference.Name
			}
			t.runs[this] = &run{attempt: this, node: pod.Labels[labelNode], shared: shared{owner: owner}}
		}
		if r := t.runs[this]; r != nil && isUnreported(pod) && r.shared.owner.Namespace == pod.Namespace {
			r.shared.pods = append(r.shared.pods, pod)
		} else if pod.DeletionTimestamp != nil {
			strays = append(strays, pod)
		}
	}
	if t.adoptedAt.IsZero() {
		t.adoptedAt = s.now
	}
	for _, r := range t.runs {
		slices.SortFunc(r.shared.pods, func(a, b *corev1.Pod) int { return rankOf(a) - rankOf(b) })
		if !r.shared.launching {
			runs = append(runs, r)
		}
	}
	return runs, strays
}

// report returns the run's next report and the node that must send it. A stream can drain only its own node, so a
// fault of another node goes first, as a report that has no effect on the job. The caller holds tracker.mu.
func (r *run) report(now time.Time, patience time.Duration) (node string, report core.JobReport, due bool) {
	if r.shared.acknowledged || r.observed.end == nil {
		return "", report, false
	}
	report = *r.observed.end
	report.Job, report.Attempt, report.FaultyNode = r.job, r.number, "" // with FaultyNode the job would never be held
	if faulty := r.observed.end.FaultyNode; faulty != "" && faulty != r.node {
		if !r.shared.blamed && now.Sub(r.observed.stoppedAt) < patience {
			return faulty, core.JobReport{Job: r.job, Attempt: r.number, State: core.JobFailed, Drain: report.Drain}, true
		}
		report.Drain = ""
	}
	return r.node, report, true
}
