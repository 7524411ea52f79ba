package node

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// record is the state of an attempt that must outlive its pods and the operator. It is an annotation of the RowelJob
// until the end is acknowledged. The controller repeats a launch that a node does not list; the record shows that
// the attempt has run.
type record struct {
	Started time.Time       `json:"started"`
	Limit   time.Duration   `json:"limit,omitempty"`
	Done    []int           `json:"done,omitempty"` // ranks whose pods succeeded and were then deleted
	End     *core.JobReport `json:"end,omitempty"`  // set if a pod is deleted before the end is acknowledged
}

func (a attempt) recordKey() string { return fmt.Sprintf("rowel.dev/attempt-%d-%d", a.job, a.number) }

// liveOwner returns a RowelJob, or nil if it is gone or being deleted.
func (t *tracker) liveOwner(ctx context.Context, key client.ObjectKey) (*v1alpha1.RowelJob, error) {
	if key.Name == "" {
		return nil, nil
	}
	var owner v1alpha1.RowelJob
	if err := t.Kubernetes.Get(ctx, key, &owner); apierrors.IsNotFound(err) || owner.DeletionTimestamp != nil {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("get RowelJob %s: %w", key, err)
	}
	return &owner, nil
}

// load reads a run's record once. Without a valid one, the attempt started when its first pod was created.
func (t *tracker) load(ctx context.Context, r *run, state shared) error {
	o := &r.observed
	if o.loaded {
		return nil
	}
	owner, err := t.liveOwner(ctx, state.owner)
	if err != nil {
		return err
	}
	if owner != nil && json.Unmarshal([]byte(owner.Annotations[r.recordKey()]), &o.record) == nil {
		o.saved = owner.Annotations[r.recordKey()]
	}
	if o.record.Started.IsZero() && len(state.pods) > 0 {
		o.record.Started = state.pods[0].CreationTimestamp.Time
	}
	o.loaded = true
	return nil
}

// save writes a run's record if it has changed.
func (t *tracker) save(ctx context.Context, r *run, owner client.ObjectKey) error {
	text, err := json.Marshal(r.observed.record)
	if err != nil || string(text) == r.observed.saved {
		return err
	}
	if err := t.annotate(ctx, owner, r.recordKey(), new(string(text))); err != nil {
		return err
	}
	r.observed.saved = string(text)
	return nil
}

// annotate sets an annotation of a RowelJob, or removes it if value is nil. It only logs a refusal, which must not
// keep a pod's finalizer in place.
func (t *tracker) annotate(ctx context.Context, key client.ObjectKey, name string, value *string) error {
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"annotations": map[string]*string{name: value}}})
	if err != nil || key.Name == "" {
		return err
	}
	owner := &v1alpha1.RowelJob{ObjectMeta: metav1.ObjectMeta{Namespace: key.Namespace, Name: key.Name}}
	err = client.IgnoreNotFound(t.Kubernetes.Patch(ctx, owner, client.RawPatch(types.MergePatchType, patch)))
	if isRefusal(err) {
		t.Logger.Error("cannot annotate the RowelJob: check the operator's RBAC rules", "roweljob", key, "error", err)
	} else if err != nil {
		return fmt.Errorf("annotate RowelJob %s: %w", key, err)
	}
	return nil
}

// isRefusal reports whether the API server has rejected a request, as opposed to failing to process it.
func isRefusal(err error) bool {
	return apierrors.IsForbidden(err) || apierrors.IsInvalid(err) || apierrors.IsBadRequest(err)
}

// durable returns a verdict as it is stored in Kubernetes, where the job's owner can edit it: it can drain no node.
func durable(verdict core.JobReport) *core.JobReport {
	verdict.Drain, verdict.FaultyNode = "", ""
	return &verdict
}
