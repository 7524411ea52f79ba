package node

import (
	"context"
	"errors"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// restrictedByDefault refuses pods as an API server does whose default Pod Security level is restricted.
type restrictedByDefault struct{ client.Client }

func (c restrictedByDefault) Create(ctx context.Context, object client.Object, options ...client.CreateOption) error {
	if pod, ok := object.(*corev1.Pod); ok && pod.Spec.SecurityContext == nil {
		return apierrors.NewForbidden(corev1.Resource("pods"), pod.Name, errors.New(`violates PodSecurity "restricted:latest": runAsNonRoot != true`))
	}
	return c.Client.Create(ctx, object, options...)
}

func TestRefusedPodsGetRestrictedDefaults(t *testing.T) {
	tracker, r, _ := launched(t)
	tracker.Kubernetes = restrictedByDefault{tracker.Kubernetes}
	job := &core.Job{ID: 1, Attempt: 1, Spec: &core.JobSpec{}, Placements: []core.Placement{{Node: "n0"}, {Node: "n1"}}}
	plan := planned(decode[v1alpha1.RowelJob](t, `metadata: {namespace: ns, name: job}`), job, "nvidia.com/gpu")
	if created, err := tracker.createAll(t.Context(), t.Context(), r, plan); created != 2 || err != nil {
		t.Fatalf("%d pods were created: %v", created, err)
	}
}
