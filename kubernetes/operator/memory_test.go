package operator_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"
	"sigs.k8s.io/controller-runtime/pkg/client/interceptor"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
	"github.com/rowelhq/rowel/kubernetes/node"
	"github.com/rowelhq/rowel/kubernetes/operator"
)

// TestRowelJobs has a Kubernetes that exists in memory.
func TestRowelJobs(t *testing.T) {
	w := newWorld(t, newMemory(t))
	jobs := &operator.Jobs{Client: w.objects, Cluster: w.cluster}
	w.during(func(ctx context.Context) { _ = w.fleet(w.objects).Start(ctx) })
	w.during(func(ctx context.Context) { w.reconcile(ctx, jobs) })
	w.untilNodesAreThere()
	takeThrough(t, w)
}

func newMemory(t *testing.T) client.Client {
	t.Helper()
	var ids atomic.Int64
	api := interceptor.Funcs{
		Create: func(ctx context.Context, c client.WithWatch, object client.Object, options ...client.CreateOption) error {
			if object.GetCreationTimestamp().Time.IsZero() {
				object.SetCreationTimestamp(metav1.Now())
			}
			object.SetUID(types.UID(fmt.Sprintf("uid-%d", ids.Add(1))))
			return c.Create(ctx, object, options...)
		},
		SubResourceCreate: func(ctx context.Context, c client.Client, _ string, pod, binding client.Object, _ ...client.SubResourceCreateOption) error {
			pod.(*corev1.Pod).Spec.NodeName = binding.(*corev1.Binding).Target.Name
			return c.Update(ctx, pod)
		},
	}
	builder := fake.NewClientBuilder().WithScheme(newScheme(t)).WithInterceptorFuncs(api).WithStatusSubresource(&v1alpha1.RowelJob{}).
		WithIndex(&v1alpha1.RowelJob{}, node.JobIndex, node.ByJob).WithIndex(&corev1.Pod{}, node.NodeIndex, node.ByNode)
	builder.WithObjects(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "science"}})
	for _, name := range nodes {
		node, status := newNode(name)
		node.UID, node.Status = types.UID(name), status
		builder.WithObjects(node)
	}
	return builder.Build()
}

func newScheme(t *testing.T) *runtime.Scheme {
	t.Helper()
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{clientgoscheme.AddToScheme, v1alpha1.AddToScheme} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}
	return scheme
}

// reconcile stands in for the manager that calls the operator when something has changed.
func (w *world) reconcile(ctx context.Context, operator *operator.Jobs) {
	w.every(ctx, func() {
		w.away.Lock()
		defer w.away.Unlock()
		var jobs v1alpha1.RowelJobList
		_ = w.objects.List(ctx, &jobs)
		for i := range jobs.Items {
			_, _ = operator.Reconcile(ctx, reconcile.Request{NamespacedName: client.ObjectKeyFromObject(&jobs.Items[i])})
		}
	})
}
