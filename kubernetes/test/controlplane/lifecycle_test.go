package controlplane

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/rowelhq/rowel/core"
)

// awaitPod waits until a pod of a RowelJob's attempt is in a phase.
func (s *scene) awaitPod(name string, attempt, rank int, phase corev1.PodPhase) *corev1.Pod {
	s.t.Helper()
	podName, pod := fmt.Sprintf("rowel-%d-%d-%d", s.record(name).ID, attempt, rank), &corev1.Pod{}
	s.eventually(func() error {
		*pod = corev1.Pod{}
		if err := s.get(podName, pod); err != nil || pod.Status.Phase == phase {
			return err
		}
		return fmt.Errorf("pod %s is %s, want %s", podName, pod.Status.Phase, phase)
	})
	return pod
}

func (s *scene) awaitDeleted(pod *corev1.Pod) {
	s.t.Helper()
	s.eventually(func() error {
		var left corev1.Pod
		if err := s.get(pod.Name, &left); !apierrors.IsNotFound(err) {
			return fmt.Errorf("pod %s remains, with the finalizers %v: %v", pod.Name, left.Finalizers, err)
		}
		return nil
	})
}

// awaitEnd checks how a RowelJob ends, and that it had one attempt.
func (s *scene) awaitEnd(name, state, message string) {
	s.t.Helper()
	if got := s.awaitState(name, state).Status.Message; !strings.Contains(got, message) {
		s.t.Errorf("RowelJob %s ended with the message %q, want %q", name, got, message)
	}
	if attempts := s.record(name).Attempt; attempts != 1 {
		s.t.Errorf("RowelJob %s had %d attempts", name, attempts)
	}
}

func (s *scene) rowelCommand(args ...string) {
	s.t.Helper()
	_, err := s.run(args...)
	s.check(err)
}

func (s *scene) rowelNode(name string) *core.Node {
	s.t.Helper()
	detail, err := s.rowel.Node(s.t.Context(), name, false)
	s.check(err)
	return detail.Node
}

func (s *scene) checkNoDrain() {
	s.t.Helper()
	for _, name := range s.nodes {
		if node := s.rowelNode(name); node.Drain {
			s.t.Errorf("node %s is drained: %s", name, node.DrainReason)
		}
	}
}

// concurrently runs subtests at the same time. They only wait, so the limit of -parallel would waste time.
func concurrently(t *testing.T, tests map[string]func(*testing.T)) {
	done := make(chan struct{})
	for name, test := range tests {
		go func() {
			defer func() { done <- struct{}{} }()
			t.Run(name, test)
		}()
	}
	for range tests {
		<-done
	}
}

func TestLostPodEndsItsJobWithNodeFail(t *testing.T) {
	t.Parallel()
	tests := map[string]func(*testing.T){}
	for name, c := range map[string]struct {
		disrupt func(s *scene, pod *corev1.Pod)
		message string
	}{
		"deletion": {func(s *scene, pod *corev1.Pod) { s.kubectl("delete", "pod", pod.Name) }, "was deleted"},
		"forced deletion": {func(s *scene, pod *corev1.Pod) {
			s.kubectl("annotate", "node", pod.Spec.NodeName, nodeFault+"=stopped")
			s.kubectl("delete", "pod", pod.Name, "--force")
		}, "was deleted"},
		"eviction": {func(s *scene, pod *corev1.Pod) {
			s.check(s.objects.SubResource("eviction").Create(s.t.Context(), pod, &policyv1.Eviction{}))
		}, "EvictionByEvictionAPI"},
		"kubectl drain": {func(s *scene, pod *corev1.Pod) {
			s.kubectl("drain", pod.Spec.NodeName, "--ignore-daemonsets", "--timeout", waitLimit.String())
		}, "EvictionByEvictionAPI"},
		"kubelet eviction": {func(s *scene, pod *corev1.Pod) { s.kubectl("annotate", "pod", pod.Name, podEvict+"=true") }, "low on resource"},
		"NoExecute taint": {func(s *scene, pod *corev1.Pod) {
			s.kubectl("taint", "node", pod.Spec.NodeName, "broken:NoExecute")
		}, "DeletionByTaintManager"},
		"preemption": {func(s *scene, pod *corev1.Pod) {
			s.check(s.apply(`{apiVersion: v1, kind: Pod, metadata: {name: urgent}, spec: {priorityClassName: system-node-critical,
  nodeSelector: {kubernetes.io/hostname: ` + pod.Spec.NodeName + `}, containers: [{name: c, image: i, resources: {requests: {cpu: 16}}}]}}`))
		}, "PreemptionByScheduler"},
		"node deletion": {func(s *scene, pod *corev1.Pod) { s.kubectl("delete", "node", pod.Spec.NodeName) }, "was deleted from Kubernetes"},
	} {
		tests[name] = func(t *testing.T) {
			s := newScene(t, 2)
			s.submit("job", "nodes: 2", "args: [trap]", "requeue: false") // its exit code 0 must not count
			s.awaitPod("job", 1, 0, corev1.PodRunning)
			c.disrupt(s, s.awaitPod("job", 1, 1, corev1.PodRunning))
			s.awaitEnd("job", "NODE_FAIL", c.message)
			s.awaitPod("job", 1, 0, corev1.PodFailed) // stopped, and kept for its log
		}
	}
	concurrently(t, tests)
}

func TestJobEnds(t *testing.T) {
	t.Parallel()
	concurrently(t, map[string]func(*testing.T){
		"requeue": func(t *testing.T) {
			s := newScene(t, 1)
			s.submit("job", "args: [sleep]", "requeue: true")
			s.kubectl("delete", "pod", s.awaitPod("job", 1, 0, corev1.PodRunning).Name)
			s.kubectl("annotate", "pod", s.awaitPod("job", 2, 0, corev1.PodRunning).Name, podExit+"=0")
			s.awaitState("job", "COMPLETED")
			s.eventually(func() error {
				if left := s.kubectl("get", "roweljob", "job", "-o", "jsonpath={.metadata.annotations}"); strings.Contains(left, "rowel.dev/attempt") {
					return fmt.Errorf("annotations remain: %s", left)
				}
				return nil
			})
		},
		"time limit": func(t *testing.T) {
			s := newScene(t, 1)
			s.submit("short", "args: [sleep]", "timeLimit: 2s")
			s.submit("shortened", "args: [sleep]", "timeLimit: 1h")
			s.awaitPod("shortened", 1, 0, corev1.PodRunning)
			s.rowelCommand("update", s.record("shortened").ID.String(), "--time=-59:59")
			s.awaitEnd("short", "TIMEOUT", "time limit of 2s")
			s.awaitEnd("shortened", "TIMEOUT", "time limit")
		},
		"cancel": func(t *testing.T) {
			s := newScene(t, 1)
			s.submit("running", "args: [sleep]")
			s.submit("unscheduled", "volumes: [{name: v, persistentVolumeClaim: {claimName: typo}}]")
			s.submit("creating", "volumes: [{name: v, secret: {secretName: typo}}]")
			s.submit("refused", "serviceAccountName: typo")
			s.awaitPod("running", 1, 0, corev1.PodRunning)
			s.awaitPod("unscheduled", 1, 0, corev1.PodPending)
			s.awaitPod("creating", 1, 0, corev1.PodPending)
			s.awaitState("refused", "RUNNING")
			s.rowelCommand("logs", s.record("creating").ID.String()) // empty, not an error
			names := []string{"running", "unscheduled", "creating", "refused"}
			for _, name := range names {
				s.rowelCommand("cancel", s.record(name).ID.String())
			}
			for _, name := range names {
				s.awaitState(name, "CANCELLED")
			}
		},
		"a finished rank is deleted": func(t *testing.T) {
			s := newScene(t, 2)
			s.submit("job", "nodes: 2", "args: [sleep]")
			s.kubectl("annotate", "pod", s.awaitPod("job", 1, 1, corev1.PodRunning).Name, podExit+"=0")
			s.kubectl("delete", "pod", s.awaitPod("job", 1, 1, corev1.PodSucceeded).Name, "--timeout", waitLimit.String())
			s.kubectl("annotate", "pod", s.awaitPod("job", 1, 0, corev1.PodRunning).Name, podExit+"=0")
			s.awaitEnd("job", "COMPLETED", "")
		},
		"the RowelJob is deleted": func(t *testing.T) {
			s := newScene(t, 1)
			s.submit("job", "args: [sleep]", "requeue: true")
			pod := s.awaitPod("job", 1, 0, corev1.PodRunning)
			s.kubectl("delete", "roweljob", "job", "--cascade=foreground", "--timeout", waitLimit.String())
			s.awaitDeleted(pod)
		},
		"the namespace is deleted": func(t *testing.T) {
			s := newScene(t, 1)
			s.submit("job", "args: [sleep]")
			pod := s.awaitPod("job", 1, 0, corev1.PodRunning)
			s.kubectl("delete", "namespace", s.namespace, "--wait=false")
			s.awaitDeleted(pod)
		},
	})
}
