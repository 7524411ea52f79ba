package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/rowelhq/rowel/core"
)

// cacheLag is how long a pod that was created may be missing from the cache before it counts as deleted.
const cacheLag = 30 * time.Second

// observed is what the checks of a run have found.
type observed struct {
	record record
	loaded bool
	saved  string // the record as the RowelJob has it

	seen     map[int]bool     // ranks whose pods have been in the cache
	started  bool             // a container of the job has run
	progress map[int]progress // by rank

	decidedAt time.Time
	stoppedAt time.Time
	end       *core.JobReport // the verdict, once no pod runs
	retired   bool            // the run can be forgotten
}

// supervise takes a run one step further: it decides the end, stops the pods, and cleans up after the report.
func (t *tracker) supervise(ctx context.Context, r *run, s *snapshot) error {
	state, o := t.state(r), &r.observed
	if o.seen == nil {
		o.seen, o.progress = map[int]bool{}, map[int]progress{}
	}
	for _, pod := range state.pods {
		o.seen[rankOf(pod)], o.started = true, o.started || hasStarted(pod)
	}
	if len(o.seen) < state.created && s.now.Sub(state.launchedAt) < cacheLag {
		return nil
	}
	if err := t.load(ctx, r, state); err != nil {
		return err
	}
	if state.verdict == nil {
		verdict, err := t.judge(ctx, r, state, s)
		if err != nil {
			return err
		}
		if verdict == nil {
			return t.maintain(ctx, r, state)
		}
		state = t.update(r, func(s *shared) { s.decide(*verdict) })
	}
	if state.acknowledged {
		return t.retire(ctx, r, state)
	}
	return t.finish(ctx, r, state, s)
}

// maintain keeps the record and the finalizers of a running attempt up to date.
func (t *tracker) maintain(ctx context.Context, r *run, state shared) error {
	record := &r.observed.record
	if state.limit != nil {
		record.Limit = *state.limit
	}
	for _, pod := range state.pods {
		if rank := rankOf(pod); pod.DeletionTimestamp != nil && !slices.Contains(record.Done, rank) {
			record.Done = append(record.Done, rank) // or the attempt would have a verdict
		}
	}
	if err := t.save(ctx, r, state.owner); err != nil {
		return err
	}
	var err error
	for _, pod := range state.pods {
		if pod.DeletionTimestamp != nil {
			err = errors.Join(err, t.release(ctx, pod))
		} else if !controllerutil.ContainsFinalizer(pod, finalizer) { // an older operator created it
			err = errors.Join(err, t.patch(ctx, pod, func(pod *corev1.Pod) { controllerutil.AddFinalizer(pod, finalizer) }))
		}
	}
	return err
}

// finish stops the pods of an attempt that has a verdict, and makes the report due when they have stopped.
func (t *tracker) finish(ctx context.Context, r *run, state shared, s *snapshot) (err error) {
	o := &r.observed
	if o.decidedAt.IsZero() {
		o.decidedAt = s.now
		t.Logger.Info("job is ending", "job", r.job, "attempt", r.number, "state", state.verdict.State,
			"reason", state.verdict.Message)
	}
	verdict := *state.verdict
	verdict.Unstarted = verdict.Unstarted && !o.started
	stopped := true
	for _, pod := range state.pods {
		err = errors.Join(err, t.stop(ctx, pod, verdict))
		if hasStopped(pod) || s.lost(pod.Spec.NodeName, t.scheduleTimeout()) != "" {
			continue
		}
		if s.now.Sub(o.decidedAt) < gracePeriod(pod)+t.scheduleTimeout() {
			stopped = false
		} else if o.end == nil {
			t.Logger.Warn("pod has not stopped, ending its job anyway: check the kubelet",
				"job", r.job, "pod", client.ObjectKeyFromObject(pod), "node", pod.Spec.NodeName)
		}
	}
	if stopped && o.end == nil {
		verdict.EndedAt = finishedAt(state.pods)
		if len(state.pods) > 0 && verdict.ExitCode == 0 && verdict.Signal == 0 {
			verdict.ExitCode, verdict.Signal = exitStatus(state.pods[0])
		}
		o.end, o.stoppedAt = &verdict, s.now
	}
	for _, pod := range state.pods {
		if pod.DeletionTimestamp == nil {
			continue
		}
		if o.record.End = durable(verdict); o.end != nil {
			o.record.End = durable(*o.end)
		}
		if failure := t.save(ctx, r, state.owner); failure != nil {
			return errors.Join(err, failure)
		}
		err = errors.Join(err, t.release(ctx, pod))
	}
	// No stream will report for a node that has been deleted for long. The controller has marked it down.
	o.retired = len(state.pods) == 0 && s.nodes[r.node] == nil && s.now.Sub(o.decidedAt) > time.Hour
	return err
}

// retire removes the traces of an acknowledged attempt. Its pods stay, for their logs, until the RowelJob is deleted.
func (t *tracker) retire(ctx context.Context, r *run, state shared) (err error) {
	for _, pod := range state.pods {
		failure := t.stop(ctx, pod, *state.verdict)
		if failure == nil || pod.DeletionTimestamp != nil {
			failure = t.patch(ctx, pod, func(pod *corev1.Pod) {
				pod.Labels[labelReported] = "true"
				controllerutil.RemoveFinalizer(pod, finalizer)
			})
		}
		err = errors.Join(err, failure)
	}
	if len(state.pods) == 0 {
		err = t.annotate(ctx, state.owner, r.recordKey(), nil)
		r.observed.retired = err == nil
	}
	return err
}

// stop ends a pod and notes why. An expired deadline keeps the pod and its log, which deletion would not. Only a
// pod that no kubelet has accepted, or whose deadline cannot be set, is deleted.
func (t *tracker) stop(ctx context.Context, pod *corev1.Pod, verdict core.JobReport) error {
	if isOver(pod) || pod.DeletionTimestamp != nil {
		return nil
	}
	text, err := json.Marshal(durable(verdict))
	if err != nil {
		return err
	}
	err = t.patch(ctx, pod, func(pod *corev1.Pod) {
		metav1.SetMetaDataAnnotation(&pod.ObjectMeta, annotationVerdict, string(text))
		pod.Spec.ActiveDeadlineSeconds = new(int64(1))
	})
	if isRefusal(err) || err == nil && !isAccepted(pod) {
		if err = client.IgnoreNotFound(t.Kubernetes.Delete(ctx, pod.DeepCopy())); err != nil {
			return fmt.Errorf("delete pod %s/%s: %w", pod.Namespace, pod.Name, err)
		}
	}
	return err
}

// release removes the finalizer from a pod.
func (t *tracker) release(ctx context.Context, pod *corev1.Pod) error {
	return t.patch(ctx, pod, func(pod *corev1.Pod) { controllerutil.RemoveFinalizer(pod, finalizer) })
}

// patch applies a change to a pod, if it makes a difference. A strategic merge leaves other finalizers alone.
func (t *tracker) patch(ctx context.Context, pod *corev1.Pod, change func(*corev1.Pod)) error {
	changed := pod.DeepCopy()
	if change(changed); equality.Semantic.DeepEqual(pod, changed) {
		return nil
	}
	if err := t.Kubernetes.Patch(ctx, changed, client.StrategicMergeFrom(pod)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("patch pod %s/%s: %w", pod.Namespace, pod.Name, err)
	}
	return nil
}
