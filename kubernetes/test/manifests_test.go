package test

import (
	"bytes"
	"reflect"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	clientgoscheme "k8s.io/client-go/kubernetes/scheme"
	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/kyaml/filesys"
)

// site is testdata/site, relative to deploy/kubernetes.
const site = "../../kubernetes/test/testdata/site"

// build returns what `kubectl apply -k deploy/kubernetes/OVERLAY` would send, each object
// decoded as strictly as Kubernetes can: a field that it does not know is an error.
func build(t testing.TB, overlay string) []runtime.Object {
	t.Helper()
	built, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(filesys.MakeFsOnDisk(), "../../deploy/kubernetes/"+overlay)
	if err != nil {
		t.Fatal(err)
	}
	text, err := built.AsYaml()
	if err != nil {
		t.Fatal(err)
	}
	scheme := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{clientgoscheme.AddToScheme, apiextensionsv1.AddToScheme} {
		if err := add(scheme); err != nil {
			t.Fatal(err)
		}
	}
	decoder := serializer.NewCodecFactory(scheme, serializer.EnableStrict).UniversalDeserializer()
	var objects []runtime.Object
	for document := range bytes.SplitSeq(text, []byte("\n---\n")) {
		object, kind, err := decoder.Decode(document, nil, nil)
		if err != nil {
			t.Errorf("%s: %v: %v", overlay, kind, err)
			continue
		}
		objects = append(objects, object)
	}
	return objects
}

// of returns the objects of one type.
func of[T runtime.Object](objects []runtime.Object) []T {
	var found []T
	for _, object := range objects {
		if object, ok := object.(T); ok {
			found = append(found, object)
		}
	}
	return found
}

func TestManifestsAreWhatKubernetesKnows(t *testing.T) {
	for _, overlay := range []string{"single", "ha", "monitoring", "agents", "operator", site} {
		if objects := build(t, overlay); len(objects) == 0 {
			t.Errorf("%s has no objects", overlay)
		}
	}
}

// The power automation's resume command does not start without its temporary file.
func TestControllersCanWriteTemporaryFiles(t *testing.T) {
	controller := of[*appsv1.StatefulSet](build(t, site))[0].Spec.Template.Spec.Containers[0]
	for _, mount := range controller.VolumeMounts {
		if !mount.ReadOnly && slices.Contains(controller.Env, corev1.EnvVar{Name: "TMPDIR", Value: mount.MountPath}) {
			return
		}
	}
	t.Errorf("TMPDIR is no writable volume: %v", controller.Env)
}

// TestAgentsMountNoKeys guards against a Secret that would give every node the keys of the others.
func TestAgentsMountNoKeys(t *testing.T) {
	for _, volume := range of[*appsv1.DaemonSet](build(t, site))[0].Spec.Template.Spec.Volumes {
		if s := volume.Secret; s != nil && s.SecretName != "rowel-join-token" && !strings.HasPrefix(s.SecretName, "rowel-agent-config-") {
			t.Errorf("every agent mounts the Secret %s", s.SecretName)
		}
	}
}

// TestPodsAskForNoMoreThanTheyNeed holds every container to the restricted level of Kubernetes'
// pod security standards, but for agents, which become other users.
func TestPodsAskForNoMoreThanTheyNeed(t *testing.T) {
	pods := map[string]corev1.PodSpec{}
	for _, overlay := range []string{"single", "ha", "operator", siteWithWeb} {
		objects := build(t, overlay)
		for _, set := range of[*appsv1.StatefulSet](objects) {
			pods[overlay+"/"+set.Name] = set.Spec.Template.Spec
		}
		for _, schedule := range of[*batchv1.CronJob](objects) {
			pods[overlay+"/"+schedule.Name] = schedule.Spec.JobTemplate.Spec.Template.Spec
		}
		for _, deployment := range of[*appsv1.Deployment](objects) {
			pods[overlay+"/"+deployment.Name] = deployment.Spec.Template.Spec
		}
	}
	for name, pod := range pods {
		if c := pod.SecurityContext; c == nil || !*c.RunAsNonRoot || c.SeccompProfile.Type != corev1.SeccompProfileTypeRuntimeDefault {
			t.Errorf("%s: pods run as root or without the default seccomp profile", name)
		}
		for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
			c := container.SecurityContext
			if *c.AllowPrivilegeEscalation || !*c.ReadOnlyRootFilesystem || len(c.Capabilities.Drop) != 1 || c.Capabilities.Drop[0] != "ALL" {
				t.Errorf("%s: container %s may do more than it needs", name, container.Name)
			}
		}
	}
}

// TestControllersMayReadTheirNumberAtMost has the reasons in docs/decisions/0012-scaling-down.md.
func TestControllersMayReadTheirNumberAtMost(t *testing.T) {
	number := rbacv1.PolicyRule{APIGroups: []string{"apps"}, Resources: []string{"statefulsets/scale"}, ResourceNames: []string{"rowel"}, Verbs: []string{"get"}}
	for overlay, want := range map[string][]rbacv1.PolicyRule{"single": nil, "ha": {number}} {
		objects := build(t, overlay)
		var rights []rbacv1.PolicyRule
		for _, role := range of[*rbacv1.Role](objects) {
			rights = append(rights, role.Rules...)
		}
		if !reflect.DeepEqual(rights, want) || len(of[*rbacv1.ClusterRole](objects)) > 0 {
			t.Errorf("%s: controllers have the rights %v, want %v", overlay, rights, want)
		}
		for _, set := range of[*appsv1.StatefulSet](objects) {
			if mounted := *set.Spec.Template.Spec.AutomountServiceAccountToken; mounted != (want != nil) {
				t.Errorf("%s: a token is mounted: %v", overlay, mounted)
			}
		}
	}
}
