package operator

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// finalizer keeps a RowelJob until its job has been cancelled.
const finalizer = "rowel.dev/cancel"

const (
	slowPoll = 5 * time.Second // no change is expected
	fastPoll = time.Second     // a change is expected

	// No RowelJob can occupy more than one of the workers, or that one for longer than the timeout.
	workers          = 8
	reconcileTimeout = time.Minute

	maxStatusPods = 1000 // an array can have more names than fit in an object
)

// Cluster is what the operator needs of a Rowel cluster. *api.Client implements it.
type Cluster interface {
	Submit(ctx context.Context, key string, jobs []core.Submission) (api.Submitted, error)
	Job(ctx context.Context, ref core.JobRef, stale bool) ([]*core.Job, *core.Payload, error)
	History(ctx context.Context, filter api.HistoryFilter) ([]*core.Job, bool, error)
	Cancel(ctx context.Context, jobs core.JobSelection) (core.Controlled, error)
}

// Jobs reconciles RowelJobs with the jobs of a cluster.
type Jobs struct {
	client.Client
	Cluster Cluster

	// Events receives an Event for each change of a condition; nil: none are recorded.
	Events events.EventRecorder
	// DefaultUser owns the jobs of namespaces that name no user; empty: the user that Cluster authenticates as.
	DefaultUser string
	// RequireTenant instead keeps those jobs unsubmitted.
	RequireTenant bool

	beginOnce sync.Once
	began     time.Time // of the first submission
}

// SetupWithManager has a manager call Reconcile whenever a RowelJob or one of its pods changes.
func (r *Jobs) SetupWithManager(manager ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(manager).For(&v1alpha1.RowelJob{}).Owns(&corev1.Pod{}).
		WithOptions(controller.Options{MaxConcurrentReconciles: workers, ReconciliationTimeout: reconcileTimeout}).Complete(r)
}

// Reconcile advances one RowelJob. It only patches: an update would rewrite the immutable spec in Go's spelling.
func (r *Jobs) Reconcile(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
	var job v1alpha1.RowelJob
	if err := r.Get(ctx, request.NamespacedName, &job); err != nil {
		return reconcile.Result{}, client.IgnoreNotFound(err)
	}
	before, step := job.Status.DeepCopy(), r.refresh
	switch {
	case !job.DeletionTimestamp.IsZero():
		step = r.release
	case isFinished(&job):
		return reconcile.Result{}, nil
	case job.Status.JobID == 0:
		step = r.submit
	}
	again, err := step(ctx, &job)
	if err == nil {
		err = r.writeStatus(ctx, &job, before)
	}
	switch {
	case apierrors.IsConflict(err): // the cache had an old version
		return reconcile.Result{RequeueAfter: fastPoll}, nil
	case err != nil:
		return reconcile.Result{}, err
	}
	return reconcile.Result{RequeueAfter: again}, nil
}

func (r *Jobs) writeStatus(ctx context.Context, job *v1alpha1.RowelJob, before *v1alpha1.RowelJobStatus) error {
	if equality.Semantic.DeepEqual(before, &job.Status) {
		return nil
	}
	old := job.DeepCopy()
	old.Status = *before
	if err := r.Status().Patch(ctx, job, client.MergeFromWithOptions(old, client.MergeFromWithOptimisticLock{})); err != nil {
		return client.IgnoreNotFound(fmt.Errorf("write the status: %w", err))
	}
	r.announce(job, before)
	return nil
}

// patchFinalizer adds or removes the finalizer.
func (r *Jobs) patchFinalizer(ctx context.Context, job *v1alpha1.RowelJob, change func(client.Object, string) bool) error {
	before := job.DeepCopy()
	if !change(job, finalizer) {
		return nil
	}
	return r.Patch(ctx, job, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
}

// refresh copies the job's state to the status. Like every step, it returns when to poll again; 0: never.
func (r *Jobs) refresh(ctx context.Context, job *v1alpha1.RowelJob) (time.Duration, error) {
	records, err := r.records(ctx, core.JobID(job.Status.JobID))
	if err != nil {
		job.Status.Message = clip(err.Error())
		return slowPoll, nil
	}
	if len(records) == 0 {
		job.Status.Message = fmt.Sprintf("job %d not found in the Rowel cluster or its history", job.Status.JobID)
		set(job, v1alpha1.Failed, metav1.ConditionTrue, "Forgotten", job.Status.Message)
		return 0, nil
	}
	finished := show(&job.Status, records)
	pods, ended, err := r.pods(ctx, job)
	job.Status.Pods = pods
	switch {
	case err != nil:
		return 0, err
	case finished && job.Status.State == core.JobCompleted.String():
		set(job, v1alpha1.Complete, metav1.ConditionTrue, "Completed", job.Status.Message)
		return 0, nil
	case finished:
		set(job, v1alpha1.Failed, metav1.ConditionTrue, "Ended", job.Status.State+" "+job.Status.Message)
		return 0, nil
	case ended:
		return fastPoll, nil
	}
	return slowPoll, nil
}

// records returns a job or the elements of an array; none if the cluster has no record of it.
func (r *Jobs) records(ctx context.Context, id core.JobID) ([]*core.Job, error) {
	records, _, err := r.Cluster.Job(ctx, core.JobRef{ID: id}, false)
	if core.KindOf(err) == core.NotFound {
		records, _, err = r.Cluster.History(ctx, api.HistoryFilter{IDs: []core.JobID{id}})
	}
	return records, err
}

// pods returns the names of the job's pods, and whether one of them has ended.
func (r *Jobs) pods(ctx context.Context, job *v1alpha1.RowelJob) (names []string, ended bool, err error) {
	var list corev1.PodList
	if err := r.List(ctx, &list, client.InNamespace(job.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return nil, false, fmt.Errorf("list its pods: %w", err)
	}
	for i := range list.Items {
		pod := &list.Items[i]
		if metav1.IsControlledBy(pod, job) {
			names = append(names, pod.Name)
			ended = ended || pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
		}
	}
	slices.Sort(names)
	return names[:min(len(names), maxStatusPods)], ended, nil
}

// release cancels the job of a deleted RowelJob and removes the finalizer. It waits only for an unavailable cluster.
func (r *Jobs) release(ctx context.Context, job *v1alpha1.RowelJob) (time.Duration, error) {
	if !controllerutil.ContainsFinalizer(job, finalizer) {
		return 0, nil
	}
	if err := r.cancel(ctx, job); temporary(err) {
		job.Status.Message = clip(err.Error())
		return slowPoll, nil
	} else if err != nil {
		log.FromContext(ctx).Error(err, "cannot cancel the job of a deleted RowelJob", "job", job.Status.JobID)
	}
	return 0, client.IgnoreNotFound(r.patchFinalizer(ctx, job, controllerutil.RemoveFinalizer))
}

// cancel cancels the job even if an operator exited before it could store the ID. Submitted again with the same key,
// and held, it is either the same job or one that never starts.
func (r *Jobs) cancel(ctx context.Context, job *v1alpha1.RowelJob) error {
	id := core.JobID(job.Status.JobID)
	if isFinished(job) {
		return nil
	}
	if id == 0 {
		owner, err := r.tenantOf(ctx, job.Namespace)
		if err != nil {
			return core.Errorf(core.Unavailable, "%w", err)
		}
		submission, err := submissionOf(job, owner, nil)
		if err != nil {
			return nil // it cannot have been submitted
		}
		submission.Spec.Hold = true
		submitted, err := r.Cluster.Submit(ctx, string(job.UID), []core.Submission{submission})
		if core.CodeOf(err) == core.CodeQueueFull {
			return nil // a full queue still answers a key that it has accepted
		}
		if err != nil {
			return err
		}
		id = submitted.Jobs[0]
	}
	// The result for this one job does not matter: it may be finished or unknown.
	_, err := r.Cluster.Cancel(ctx, core.JobSelection{Refs: []core.JobRef{{ID: id}}})
	return err
}

// temporary reports whether a retry can succeed.
func temporary(err error) bool {
	switch core.KindOf(err) {
	case core.Unavailable, core.Unknown, core.NotLeader, core.Exhausted:
		return err != nil
	}
	return false
}
