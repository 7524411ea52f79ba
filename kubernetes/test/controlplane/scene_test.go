package controlplane

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
	"github.com/rowelhq/rowel/kubernetes/node"
)

// scene is one test's part of the shared cluster: a namespace, and nodes labelled pool=NAMESPACE.
type scene struct {
	*cluster
	t         *testing.T
	namespace string
	nodes     []string
}

var scenes atomic.Int32

// newScene creates a namespace and that many nodes, each with 16 CPUs, 64 GiB and 4 GPUs.
func newScene(t *testing.T, nodes int) *scene {
	t.Helper()
	s := &scene{cluster: sharedCluster(t), t: t, namespace: fmt.Sprintf("t%d", scenes.Add(1))}
	s.check(s.objects.Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: s.namespace}}))
	for range nodes {
		s.addNode(func(*corev1.Node) {})
	}
	s.eventually(func() error { return s.get("default", &corev1.ServiceAccount{}) })
	s.awaitNodes()
	return s
}

// addNode creates a node, after change has adjusted it, and returns its name.
func (s *scene) addNode(change func(*corev1.Node)) string {
	s.t.Helper()
	name := fmt.Sprintf("%s-n%d", s.namespace, len(s.nodes))
	resources := corev1.ResourceList{
		corev1.ResourceCPU: resource.MustParse("16"), corev1.ResourceMemory: resource.MustParse("64Gi"),
		corev1.ResourcePods: resource.MustParse("110"), "nvidia.com/gpu": resource.MustParse("4"),
	}
	object := &corev1.Node{
		ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{node.Selector: "true", "pool": s.namespace, corev1.LabelHostname: name}},
		Status: corev1.NodeStatus{
			Capacity: resources, Allocatable: resources,
			Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastHeartbeatTime: metav1.Now()}},
		},
	}
	change(object)
	s.check(s.objects.Create(s.t.Context(), object))
	s.nodes = append(s.nodes, name)
	s.t.Cleanup(func() {
		_, _ = s.run("node", "drain", name, "--reason", "the test has ended") // it may never have registered
		s.check(client.IgnoreNotFound(s.objects.Delete(context.Background(), object)))
	})
	return name
}

// awaitNodes waits until the scene's nodes have registered with Rowel and Kubernetes considers them ready.
func (s *scene) awaitNodes() {
	s.t.Helper()
	s.eventually(func() error {
		registered, err := s.rowel.Nodes(s.t.Context(), false)
		for _, name := range s.nodes {
			var object corev1.Node
			if err == nil {
				err = s.objects.Get(s.t.Context(), client.ObjectKey{Name: name}, &object)
			}
			if slices.ContainsFunc(object.Spec.Taints, func(t corev1.Taint) bool { return t.Key == corev1.TaintNodeNotReady }) ||
				!slices.ContainsFunc(registered, func(n *core.Node) bool { return n.Name == name }) {
				return fmt.Errorf("node %s is not ready or has not registered: %v", name, err)
			}
		}
		return err
	})
}

func (s *scene) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// eventually fails the test unless check returns nil in time.
func (s *scene) eventually(check func() error) {
	s.t.Helper()
	s.check(poll(check))
}

func (s *scene) get(name string, object client.Object) error {
	return s.objects.Get(s.t.Context(), client.ObjectKey{Namespace: s.namespace, Name: name}, object)
}

// kubectl runs kubectl in the scene's namespace.
func (s *scene) kubectl(args ...string) string {
	s.t.Helper()
	out, err := s.Kubectl("", append([]string{"-n", s.namespace}, args...)...)
	s.check(err)
	return out
}

// apply runs kubectl apply in the scene's namespace.
func (s *scene) apply(yaml string, flags ...string) error {
	_, err := s.Kubectl(yaml, append([]string{"-n", s.namespace, "apply", "-f", "-"}, flags...)...)
	return err
}

// manifest returns a RowelJob for the scene's nodes. Each field is a line of its spec, such as "args: [sleep]".
func (s *scene) manifest(name string, fields ...string) string {
	fields = append([]string{"image: registry.example.org/job", "nodeSelector: {pool: " + s.namespace + "}"}, fields...)
	return fmt.Sprintf("---\napiVersion: rowel.dev/v1alpha1\nkind: RowelJob\nmetadata: {name: %s}\nspec:\n  %s\n", name, strings.Join(fields, "\n  "))
}

// submit applies a manifest.
func (s *scene) submit(name string, fields ...string) {
	s.t.Helper()
	s.check(s.apply(s.manifest(name, fields...)))
}

// await waits until the status of a RowelJob satisfies holds.
func (s *scene) await(name, want string, holds func(*v1alpha1.RowelJobStatus) bool) *v1alpha1.RowelJob {
	s.t.Helper()
	var job v1alpha1.RowelJob
	s.eventually(func() error {
		job = v1alpha1.RowelJob{}
		if err := s.get(name, &job); err != nil || holds(&job.Status) {
			return err
		}
		return fmt.Errorf("RowelJob %s has the status %+v, want %s", name, job.Status, want)
	})
	return &job
}

// awaitState waits until a RowelJob is in a state. It fails at once if the job finishes in another.
func (s *scene) awaitState(name, state string) *v1alpha1.RowelJob {
	s.t.Helper()
	job := s.await(name, state, func(status *v1alpha1.RowelJobStatus) bool {
		return status.State == state || meta.IsStatusConditionTrue(status.Conditions, v1alpha1.Complete) ||
			meta.IsStatusConditionTrue(status.Conditions, v1alpha1.Failed)
	})
	if job.Status.State != state {
		s.t.Fatalf("RowelJob %s finished with the status %+v, want %s", name, job.Status, state)
	}
	return job
}

// record returns the Rowel job of a RowelJob, once it is submitted.
func (s *scene) record(name string) *core.Job {
	s.t.Helper()
	job := s.await(name, "a job ID", func(status *v1alpha1.RowelJobStatus) bool { return status.JobID != 0 || len(status.Conditions) > 1 })
	records, _, err := s.rowel.Job(s.t.Context(), core.JobRef{ID: core.JobID(job.Status.JobID)}, false)
	if err != nil {
		s.t.Fatalf("RowelJob %s has the status %+v: %v", name, job.Status, err)
	}
	return records[0]
}
