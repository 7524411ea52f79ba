package operator_test

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
	metricsserver "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"

	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
	"github.com/rowelhq/rowel/kubernetes/node"
	"github.com/rowelhq/rowel/kubernetes/operator"
	"github.com/rowelhq/rowel/test/testenv"
)

// TestRowelJobsOnAnAPIServer has a Kubernetes that is real but for its kubelets, and the operator only the rights
// that deploy/kubernetes gives it. KUBEBUILDER_ASSETS names the directory with kube-apiserver and etcd.
func TestRowelJobsOnAnAPIServer(t *testing.T) {
	if os.Getenv("KUBEBUILDER_ASSETS") == "" {
		testenv.Missing(t, "kube-apiserver and etcd in the directory that KUBEBUILDER_ASSETS names")
	}
	server := &envtest.Environment{ControlPlaneStartTimeout: time.Minute}
	administrator, err := server.Start()
	t.Cleanup(func() { _ = server.Stop() })
	if err != nil {
		t.Fatal(err)
	}
	objects, err := client.New(administrator, client.Options{Scheme: newScheme(t)})
	if err != nil {
		t.Fatal(err)
	}
	furnish(t, objects)
	w := newWorld(t, objects)
	ctrl.SetLogger(logr.Discard())
	manager, err := ctrl.NewManager(asOperator(administrator), ctrl.Options{Scheme: newScheme(t), Metrics: metricsserver.Options{BindAddress: "0"}})
	if err != nil {
		t.Fatal(err)
	}
	if err := node.Index(t.Context(), manager.GetFieldIndexer(), &v1alpha1.RowelJob{}); err != nil {
		t.Fatal(err)
	}
	jobs := &operator.Jobs{Client: manager.GetClient(), Cluster: w.cluster}
	if err := jobs.SetupWithManager(manager); err != nil {
		t.Fatal(err)
	}
	if err := manager.Add(w.fleet(manager.GetClient())); err != nil {
		t.Fatal(err)
	}
	w.during(func(ctx context.Context) {
		if err := manager.Start(ctx); err != nil {
			t.Error(err)
		}
	})
	w.untilNodesAreThere()
	takeThrough(t, w)
}

// asOperator returns how the operator's service account speaks to a server.
func asOperator(administrator *rest.Config) *rest.Config {
	config := rest.CopyConfig(administrator)
	config.Impersonate = rest.ImpersonationConfig{
		UserName: "system:serviceaccount:rowel:rowel-operator", Groups: []string{"system:serviceaccounts", "system:authenticated"},
	}
	return config
}

// furnish makes what `kubectl apply -k deploy/kubernetes/operator` makes, the namespaces and the nodes, and has
// the server judge what the other overlays would make.
func furnish(t *testing.T, objects client.Client) {
	t.Helper()
	create := func(object client.Object, options ...client.CreateOption) {
		t.Helper()
		if err := objects.Create(t.Context(), object, options...); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{"rowel", "science"} {
		create(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}})
	}
	strict := client.FieldValidation(metav1.FieldValidationStrict)
	for _, manifest := range manifests(t, "operator") {
		create(manifest, strict)
	}
	for _, overlay := range []string{"single", "ha", "agents"} {
		for _, manifest := range manifests(t, overlay) {
			create(manifest, strict, client.DryRunAll)
		}
	}
	for _, name := range nodes {
		node, status := newNode(name)
		create(node)
		node.Status = status
		if err := objects.Status().Update(t.Context(), node); err != nil {
			t.Fatal(err)
		}
	}
}

// manifests returns the objects of an overlay.
func manifests(t *testing.T, overlay string) []client.Object {
	t.Helper()
	built, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), "../../deploy/kubernetes/"+overlay)
	if err != nil {
		t.Fatal(err)
	}
	var objects []client.Object
	for _, manifest := range built.Resources() {
		content, err := manifest.Map()
		if err != nil {
			t.Fatal(err)
		}
		objects = append(objects, &unstructured.Unstructured{Object: content})
	}
	return objects
}
