package node

import (
	"context"
	"fmt"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// JobReader reads jobs from the Rowel cluster. *api.Client implements it.
type JobReader interface {
	Job(ctx context.Context, ref core.JobRef, stale bool) ([]*core.Job, *core.Payload, error)
}

// dropForeign removes from the first snapshot the pods whose labels name a job of another namespace. Every tenant can
// create such a pod, and adopting it would end the other job.
func (f *Fleet) dropForeign(ctx context.Context, s *snapshot) error {
	var own []*corev1.Pod
	for _, pod := range s.pods {
		if foreign, err := f.isForeign(ctx, pod); err != nil {
			return err
		} else if foreign {
			f.Logger.Warn("ignoring a pod that is labelled with a job of another namespace", "pod", client.ObjectKeyFromObject(pod))
		} else {
			own = append(own, pod)
		}
	}
	s.pods = own
	return nil
}

func (f *Fleet) isForeign(ctx context.Context, pod *corev1.Pod) (bool, error) {
	if f.Jobs == nil || !isUnreported(pod) {
		return false, nil
	}
	id := attemptOf(pod).job
	var owners v1alpha1.RowelJobList
	err := f.Kubernetes.List(ctx, &owners, client.InNamespace(pod.Namespace), client.MatchingFields{JobIndex: id.String()})
	if err != nil || len(owners.Items) > 0 { // tenants cannot write the status
		return false, err
	}
	// Only the cluster knows the IDs of an array's elements.
	records, _, err := f.Jobs.Job(ctx, core.JobRef{ID: id}, false)
	if kind := core.KindOf(err); kind == core.NotFound || kind == core.Invalid || err == nil && len(records) == 0 {
		return false, nil // there is no job to harm, and the controller will have the pod stopped
	} else if err != nil {
		return false, fmt.Errorf("read job %d: %w", id, err)
	}
	return !strings.HasPrefix(records[0].Spec.Comment, v1alpha1.Comment+pod.Namespace+"/"), nil
}
