package controlplane

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/kubernetes/node"
)

// siteOverlay has the overlays ha and agents with every component.
const siteOverlay = "../testdata/site"

func TestEveryOverlayAppliesStrictly(t *testing.T) {
	t.Parallel()
	s := &scene{cluster: sharedCluster(t), t: t, namespace: "rowel"}
	files, err := filepath.Glob(overlays + "*/kustomization.yaml")
	s.check(err)
	for _, file := range append(files, siteOverlay+"/kustomization.yaml") {
		if dir := filepath.Dir(file); filepath.Base(dir) != "base" {
			s.kubectl("apply", "-k", dir, "--dry-run=server", "--validate=strict", "--warnings-as-errors")
		}
	}
}

func TestBudgetRefusesASecondEviction(t *testing.T) {
	t.Parallel()
	for _, replicas := range []int{3, 5} {
		t.Run(fmt.Sprint(replicas, " replicas"), func(t *testing.T) {
			t.Parallel()
			s := newControllerScene(t)
			s.deploy(overlays + "ha")
			s.kubectl("scale", "statefulset", "rowel", "--replicas", strconv.Itoa(replicas))
			s.evictOneAtATime(replicas)
		})
	}
}

func TestEvictionOfUnreadyControllers(t *testing.T) {
	t.Parallel()
	s := newControllerScene(t)
	s.deploy(overlays + "single")
	s.makeUnready(1)
	if err := s.evict("rowel-0"); err != nil {
		t.Errorf("a single unready controller blocks the drain of its node: %v", err)
	}
	s.deploy(overlays + "ha")
	s.makeUnready(3)
	if err := s.evict("rowel-0"); !apierrors.IsTooManyRequests(err) {
		t.Errorf("eviction while the cluster has no leader: got %v, want a refusal", err)
	}
}

func TestScalingToZeroKeepsTheClaims(t *testing.T) {
	t.Parallel()
	s := newControllerScene(t)
	s.deploy(overlays + "ha")
	s.kubectl("scale", "statefulset", "rowel", "--replicas", "0")
	s.kubectl("wait", "--for=jsonpath={.status.replicas}=0", "statefulset/rowel", "--timeout", waitLimit.String())
	for i := range 3 {
		var claim corev1.PersistentVolumeClaim
		s.check(s.get(fmt.Sprint("data-rowel-", i), &claim))
		if claim.DeletionTimestamp != nil || len(claim.OwnerReferences) > 0 {
			t.Errorf("the claim %s is deleted with %v", claim.Name, claim.OwnerReferences)
		}
	}
}

func TestUpgradeFromTheFirstRelease(t *testing.T) {
	t.Parallel()
	s := newControllerScene(t)
	s.deploy("testdata/0.1.0")
	s.deploy(overlays+"ha", overlays+"agents")
	s.evictOneAtATime(3)
	s.deploy(siteOverlay)
}

// No network plugin runs here, so this test evaluates the stored policy against the pods' labels.
func TestNetworkPolicyAndScrapePath(t *testing.T) {
	t.Parallel()
	s := newControllerScene(t)
	s.deploy(overlays+"ha", overlays+"agents")
	var agents corev1.PodList
	s.eventually(func() error {
		err := s.objects.List(t.Context(), &agents, client.InNamespace(s.namespace), client.MatchingLabels{"app.kubernetes.io/name": "rowel-agent"})
		if err == nil && len(agents.Items) == 0 {
			err = fmt.Errorf("no agent pod in namespace %s", s.namespace)
		}
		return err
	})
	agent, controller := &agents.Items[0], s.controller("rowel-0")
	job := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: s.namespace, Labels: map[string]string{"rowel.dev/job": "1"}}}
	prometheus := &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "monitoring"}}
	for name, c := range map[string]struct {
		from, to *corev1.Pod
		port     int
		want     bool
	}{
		"Raft between controllers":      {controller, controller, 6821, true},
		"Raft from an agent":            {agent, controller, 6821, false},
		"API from an agent":             {agent, controller, 6817, true},
		"API from another namespace":    {prometheus, controller, 6817, true},
		"direct links":                  {agent, agent, 6824, true},
		"MPI between agents":            {agent, agent, 40000, true},
		"MPI between job pods":          {job, job, 40000, true},
		"metrics without the component": {prometheus, controller, 6822, false},
	} {
		if got := s.admits(c.from, c.to, c.port); got != c.want {
			t.Errorf("%s: admitted %v, want %v", name, got, c.want)
		}
	}

	s.deploy(overlays + "monitoring")
	controller = s.controller("rowel-0")
	port, err := strconv.Atoi(controller.Annotations["prometheus.io/port"])
	s.check(err)
	if listen := (corev1.EnvVar{Name: "METRICS_LISTEN", Value: net.JoinHostPort("", strconv.Itoa(port))}); !slices.Contains(controller.Spec.Containers[0].Env, listen) {
		t.Errorf("the controller does not listen on the annotated port %d", port)
	}
	if !s.admits(prometheus, controller, port) || s.admits(job, controller, port) {
		t.Error("the metrics port must be open to the namespace monitoring, and only to it")
	}
}

// newControllerScene returns a scene with one node that runs no RowelJobs, and volumes for five controllers.
func newControllerScene(t *testing.T) *scene {
	t.Helper()
	s := newScene(t, 0)
	s.addNode(func(n *corev1.Node) {
		delete(n.Labels, node.Selector)
	})
	for _, name := range []string{"rowel-tls", "rowel-ca-key"} {
		s.check(s.objects.Create(t.Context(), &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: s.namespace, Name: name}}))
	}
	var volumes string
	for i := range 5 {
		volumes += fmt.Sprintf(`---
apiVersion: v1
kind: PersistentVolume
metadata: {name: %[1]s-data-%[2]d}
spec:
  capacity: {storage: 20Gi}
  accessModes: [ReadWriteOnce]
  claimRef: {namespace: %[1]s, name: data-rowel-%[2]d}
  hostPath: {path: /unused}
`, s.namespace, i)
	}
	s.check(s.apply(volumes))
	return s
}

// deploy applies kustomizations in the scene's namespace and on its node, and waits for the controllers' rollout.
func (s *scene) deploy(kustomizations ...string) {
	s.t.Helper()
	dir, text := s.t.TempDir(), "namespace: "+s.namespace+"\nresources:\n"
	for _, path := range kustomizations {
		absolute, err := filepath.Abs(path)
		s.check(err)
		relative, err := filepath.Rel(dir, absolute) // kustomize refuses absolute paths
		s.check(err)
		text += "  - " + relative + "\n"
	}
	text += fmt.Sprintf(`patches:
  - target: {kind: StatefulSet|DaemonSet}
    patch: '[{"op": "add", "path": "/spec/template/spec/nodeSelector", "value": {"pool": %q}}]'
`, s.namespace)
	s.check(os.WriteFile(filepath.Join(dir, "kustomization.yaml"), []byte(text), 0o600))
	s.kubectl("apply", "-k", dir)
	s.kubectl("rollout", "status", "statefulset/rowel", "--timeout", waitLimit.String())
}

func (s *scene) controller(name string) *corev1.Pod {
	s.t.Helper()
	var pod corev1.Pod
	s.check(s.get(name, &pod))
	return &pod
}

func (s *scene) evict(pod string) error {
	name := metav1.ObjectMeta{Namespace: s.namespace, Name: pod}
	return s.objects.SubResource("eviction").Create(s.t.Context(), &corev1.Pod{ObjectMeta: name}, &policyv1.Eviction{ObjectMeta: name})
}

// awaitBudget waits until the PodDisruptionBudget counts that many healthy pods and that many in all.
func (s *scene) awaitBudget(healthy, expected int) {
	s.t.Helper()
	s.eventually(func() error {
		var budget policyv1.PodDisruptionBudget
		err := s.get("rowel", &budget)
		if got := budget.Status; err == nil && (int(got.CurrentHealthy) != healthy || int(got.ExpectedPods) != expected) {
			err = fmt.Errorf("the budget has the status %+v, want %d healthy pods of %d", got, healthy, expected)
		}
		return err
	})
}

func (s *scene) evictOneAtATime(replicas int) {
	s.t.Helper()
	s.awaitBudget(replicas, replicas)
	s.kubectl("cordon", s.nodes[0]) // keeps the replacement pending
	s.eventually(func() error { return s.evict("rowel-0") })
	s.awaitBudget(replicas-1, replicas)
	if err := s.evict("rowel-1"); !apierrors.IsTooManyRequests(err) {
		s.t.Fatalf("second eviction: got %v, want a refusal", err)
	}
	s.kubectl("uncordon", s.nodes[0])
	s.eventually(func() error { return s.evict("rowel-1") })
}

// makeUnready fails the readiness probes of all controllers.
func (s *scene) makeUnready(replicas int) {
	s.t.Helper()
	s.awaitBudget(replicas, replicas)
	for i := range replicas {
		s.kubectl("patch", "pod", fmt.Sprint("rowel-", i), "--subresource=status", "-p", `{"status": {"conditions": [{"type": "Ready", "status": "False"}]}}`)
	}
	s.awaitBudget(0, replicas)
}

// admits reports whether the NetworkPolicy allows a TCP connection.
func (s *scene) admits(from, to *corev1.Pod, port int) bool {
	s.t.Helper()
	var policy networkingv1.NetworkPolicy
	s.check(s.get("rowel", &policy))
	matches := func(selector *metav1.LabelSelector, set labels.Set) bool {
		parsed, err := metav1.LabelSelectorAsSelector(selector)
		s.check(err)
		return selector == nil || parsed.Matches(set)
	}
	isSender := func(peer networkingv1.NetworkPolicyPeer) bool {
		return (peer.NamespaceSelector != nil || from.Namespace == s.namespace) &&
			matches(peer.NamespaceSelector, labels.Set{corev1.LabelMetadataName: from.Namespace}) && matches(peer.PodSelector, from.Labels)
	}
	isPort := func(allowed networkingv1.NetworkPolicyPort) bool {
		return allowed.Port.IntValue() == port || slices.ContainsFunc(to.Spec.Containers[0].Ports, func(p corev1.ContainerPort) bool {
			return p.Name == allowed.Port.StrVal && int(p.ContainerPort) == port
		})
	}
	return !matches(&policy.Spec.PodSelector, to.Labels) || slices.ContainsFunc(policy.Spec.Ingress, func(rule networkingv1.NetworkPolicyIngressRule) bool {
		return (len(rule.From) == 0 || slices.ContainsFunc(rule.From, isSender)) && (len(rule.Ports) == 0 || slices.ContainsFunc(rule.Ports, isPort))
	})
}
