package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// ownerTimeout is how long a launch waits for the RowelJob, whose status gets the job ID just after the submission.
const ownerTimeout = 30 * time.Second

var errEnded = errors.New("the job was ended during its launch")

// launch creates the pods of a run, or gives it a verdict. Until it returns, it owns r.observed.
func (t *tracker) launch(ctx context.Context, r *run, job *core.Job, cluster *wire.ClusterBinding) {
	verdict := t.start(ctx, r, job, cluster)
	t.update(r, func(s *shared) {
		if s.launching = ctx.Err() != nil; verdict != nil { // the next operator repeats an interrupted launch
			s.decide(*verdict)
		}
	})
}

func (t *tracker) start(ctx context.Context, r *run, job *core.Job, cluster *wire.ClusterBinding) *core.JobReport {
	if !strings.HasPrefix(job.Spec.Comment, v1alpha1.Comment) || job.HetLeader() != 0 {
		return launchFailure("node " + r.node + " runs only pods: submit a RowelJob, or use a partition without Kubernetes nodes")
	}
	owner, err := t.awaitOwner(ctx, r, job)
	if err != nil {
		return notStarted(err.Error())
	}
	key := client.ObjectKeyFromObject(owner)
	t.update(r, func(s *shared) { s.owner = key })
	if owner.Annotations[r.recordKey()] != "" {
		// An earlier operator has launched this attempt. The next snapshot shows what is left of it.
		_ = pause(ctx, 2*t.pace())
		return nil
	}
	if why := t.misplaced(ctx, job, &owner.Spec); why != "" {
		_ = pause(ctx, t.settleTime()) // or the controller would choose the same node again
		return notStarted(why)
	}
	binding, err := protojson.Marshal(cluster)
	if err != nil {
		return launchFailure(err.Error())
	}

	// A shutdown lets the launch finish: the next operator would count missing pods as deleted.
	requests, cancel := context.WithTimeout(context.WithoutCancel(ctx), t.scheduleTimeout()+requestTimeout)
	defer cancel()
	plan := planned(owner, job, t.GPU)
	for _, pod := range plan.pods {
		pod.Annotations[annotationCluster] = string(binding)
	}
	if t.enforcesRestricted(requests, owner.Namespace) {
		plan.restrict()
	}
	created, err := t.createAll(ctx, requests, r, plan)
	t.update(r, func(s *shared) { s.created, s.launchedAt = created, time.Now() })
	switch {
	case isRefusal(err):
		return launchFailure(err.Error())
	case err != nil:
		return notStarted(err.Error())
	}
	r.observed.record, r.observed.loaded = record{Started: time.Now(), Limit: job.Spec.TimeLimit}, true
	_ = t.save(requests, r, key) // supervise tries again, and logs the error
	return nil
}

// createAll creates the objects of a plan, and returns how many pods may exist. It retries until ScheduleTimeout or
// the end of ctx; requests bounds the calls themselves.
func (t *tracker) createAll(ctx, requests context.Context, r *run, plan plan) (created int, err error) {
	deadline := time.Now().Add(t.scheduleTimeout())
	create := func(kind string, object client.Object) error {
		for {
			if t.state(r).verdict != nil {
				return errEnded
			}
			err := t.Kubernetes.Create(requests, object.DeepCopyObject().(client.Object))
			if violatesRestricted(err) { // by a cluster-wide default
				plan.restrict()
				err = t.Kubernetes.Create(requests, object.DeepCopyObject().(client.Object))
			}
			if err == nil || apierrors.IsAlreadyExists(err) {
				return nil
			}
			if !mayPass(err) || time.Now().After(deadline) || pause(ctx, t.pace()) != nil {
				return fmt.Errorf("cannot create %s %s: %w", kind, object.GetName(), err)
			}
		}
	}
	if plan.service != nil {
		if err := create("Service", plan.service); err != nil {
			return 0, err
		}
	}
	for rank, pod := range plan.pods {
		if err := create("pod", pod); isRefusal(err) || errors.Is(err, errEnded) {
			return rank, err
		} else if err != nil {
			return rank + 1, err // the outcome is unknown
		}
	}
	return len(plan.pods), nil
}

// mayPass reports whether a failed create is worth repeating. Quota is freed with a delay, and the service account
// may be created just after the RowelJob.
func mayPass(err error) bool {
	passing := []string{"exceeded quota", "status unknown for quota", "error looking up service account"}
	return !isRefusal(err) || slices.ContainsFunc(passing, func(text string) bool { return strings.Contains(err.Error(), text) })
}

// misplaced returns why a node of a job takes none of its pods, or "". The node may have changed since the placement.
func (t *tracker) misplaced(ctx context.Context, job *core.Job, spec *v1alpha1.RowelJobSpec) string {
	for _, placement := range job.Placements {
		node := &corev1.Node{}
		if err := t.Kubernetes.Get(ctx, client.ObjectKey{Name: placement.Node}, node); apierrors.IsNotFound(err) {
			return "node " + placement.Node + " is not a Kubernetes node"
		} else if err != nil {
			continue // kube-scheduler decides
		}
		if why := excludes(placement.Node, node, tolerations(spec, t.GPU)); why != "" {
			return why
		}
	}
	return ""
}

// awaitOwner returns the RowelJob that a job was submitted for.
func (t *tracker) awaitOwner(ctx context.Context, r *run, job *core.Job) (*v1alpha1.RowelJob, error) {
	deadline := time.Now().Add(ownerTimeout)
	for t.state(r).verdict == nil {
		var list v1alpha1.RowelJobList
		if err := t.Kubernetes.List(ctx, &list, client.MatchingFields{JobIndex: job.PayloadID().String()}); err != nil {
			return nil, fmt.Errorf("list RowelJobs: %w", err)
		}
		if len(list.Items) > 0 { // several if some are left from another Rowel cluster
			return new(slices.MaxFunc(list.Items, func(a, b v1alpha1.RowelJob) int {
				return a.CreationTimestamp.Compare(b.CreationTimestamp.Time)
			})), nil
		}
		if time.Now().After(deadline) {
			return nil, fmt.Errorf("RowelJob not found for job %s: it may have been deleted", job.DisplayID())
		}
		if err := pause(ctx, t.pace()/10); err != nil {
			return nil, err
		}
	}
	return nil, errEnded
}
