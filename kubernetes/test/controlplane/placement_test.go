package controlplane

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/rowelhq/rowel/core"
)

// awaitDrain waits until the reason of a node's drain contains a text; with "", until it is not drained.
func (s *scene) awaitDrain(name, reason string) {
	s.t.Helper()
	s.eventually(func() error {
		if node := s.rowelNode(name); node.Drain != (reason != "") || !strings.Contains(node.DrainReason, reason) {
			return fmt.Errorf("node %s has the drain reason %q, want %q", name, node.DrainReason, reason)
		}
		return nil
	})
}

// awaitUnplaced waits until the scheduler has left a job pending for a reason.
func (s *scene) awaitUnplaced(name string, reason core.Reason) {
	s.t.Helper()
	s.eventually(func() error {
		if job := s.record(name); job.Reason != reason || job.Attempt != 0 {
			return fmt.Errorf("job %s is %s (%s) after %d attempts, want %s", name, job.State, job.Reason, job.Attempt, reason)
		}
		return nil
	})
}

func TestPlacement(t *testing.T) {
	t.Parallel()
	concurrently(t, map[string]func(*testing.T){
		"cordon": func(t *testing.T) {
			s := newScene(t, 1)
			s.submit("before", "args: [sleep]")
			s.awaitPod("before", 1, 0, corev1.PodRunning)
			s.kubectl("cordon", s.nodes[0])
			s.awaitDrain(s.nodes[0], "Kubernetes: cordoned")
			s.submit("after")
			s.awaitUnplaced("after", core.ReasonNodesNotAvailable)
			s.kubectl("uncordon", s.nodes[0])
			s.awaitEnd("after", "COMPLETED", "")
			s.awaitState("before", "RUNNING")
		},
		"an administrator's drain stays": func(t *testing.T) {
			s := newScene(t, 3)
			early, late, witness := s.nodes[0], s.nodes[1], s.nodes[2]
			s.rowelCommand("node", "drain", early, "--reason", "fan")
			s.kubectl("cordon", early, late, witness)
			s.awaitDrain(late, "cordoned")
			s.awaitDrain(witness, "cordoned")
			s.rowelCommand("node", "drain", late, "--reason", "disk")
			s.kubectl("uncordon", early, late, witness)
			s.awaitDrain(witness, "")
			s.awaitDrain(early, "fan")
			s.awaitDrain(late, "disk")
		},
		"labels": func(t *testing.T) {
			s, long := newScene(t, 0), "feature.node.kubernetes.io/"+strings.Repeat("x", 60)
			s.addNode(func(node *corev1.Node) {
				node.Labels["node-role.kubernetes.io/"+s.namespace], node.Labels[long] = "", "true"
				for i := range 300 {
					node.Labels[fmt.Sprint("feature.node.kubernetes.io/cpu-cpuid.", i)] = "true"
				}
			})
			selector := `nodeSelector: {node-role.kubernetes.io/` + s.namespace + `: "", ` + long + `: "true", `
			s.check(s.apply(strings.Replace(s.manifest("job"), "nodeSelector: {", selector, 1)))
			s.awaitEnd("job", "COMPLETED", "")
		},
	})
}

// TestJobsWaitForSuitableNodes changes the specification, so that a job which no node could run is not refused.
func TestJobsWaitForSuitableNodes(t *testing.T) {
	site := newScene(t, 0)
	site.check(site.applySpec("jobs { refuse_infeasible = false }\n"))
	t.Cleanup(func() { site.check(site.applySpec("")) })
	concurrently(t, map[string]func(*testing.T){
		"other pods fill the node": func(t *testing.T) {
			s := newScene(t, 1)
			s.check(s.apply(`{apiVersion: v1, kind: Pod, metadata: {name: other}, spec: {nodeName: ` + s.nodes[0] + `,
  initContainers: [{name: i, image: i, resources: {requests: {cpu: 16}}}], containers: [{name: c, image: i}]}}`))
			s.awaitDrain(s.nodes[0], "no whole CPU is free")
			s.submit("job", "cpus: 16")
			s.kubectl("delete", "pod", "other")
			s.awaitState("job", "COMPLETED")
		},
		"a node that joins cordoned": func(t *testing.T) {
			s := newScene(t, 0)
			s.submit("job")
			s.awaitUnplaced("job", core.ReasonBadConstraints)
			name := s.addNode(func(node *corev1.Node) { node.Spec.Unschedulable = true })
			s.awaitNodes()
			s.awaitUnplaced("job", core.ReasonNodesNotAvailable)
			s.kubectl("uncordon", name)
			s.awaitEnd("job", "COMPLETED", "")
		},
		"taints": func(t *testing.T) {
			s := newScene(t, 0)
			tainted := func(key string) string {
				return s.addNode(func(node *corev1.Node) {
					node.Spec.Taints = []corev1.Taint{{Key: key, Value: "yes", Effect: corev1.TaintEffectNoSchedule}}
				})
			}
			gpu, team := tainted("nvidia.com/gpu"), tainted("team")
			s.awaitNodes()
			s.submit("cpu")
			s.submit("gpu", "gpus: 1")
			s.submit("team", "tolerations: [{key: team, value: 'yes'}]")
			for job, want := range map[string]string{"gpu": gpu, "team": team} {
				if s.awaitEnd(job, "COMPLETED", ""); s.record(job).Placements[0].Node != want {
					t.Errorf("job %s ran on %s", job, s.record(job).Placements[0].Node)
				}
			}
			s.awaitUnplaced("cpu", core.ReasonBadConstraints)
			s.kubectl("taint", "node", team, "team-")
			s.awaitEnd("cpu", "COMPLETED", "")
			s.checkNoDrain()
		},
	})
}

func TestPodSecurity(t *testing.T) {
	t.Parallel()
	s := newScene(t, 1)
	s.submit("root")
	if pod := s.awaitPod("root", 1, 0, corev1.PodSucceeded); pod.Spec.Containers[0].SecurityContext != nil {
		t.Errorf("a pod in an unrestricted namespace has %v", pod.Spec.Containers[0].SecurityContext)
	}
	s.kubectl("label", "namespace", s.namespace, "pod-security.kubernetes.io/enforce=restricted")
	s.submit("plain")
	s.submit("user", "podSecurityContext: {runAsUser: 1000}", "securityContext: {readOnlyRootFilesystem: true}")
	s.awaitEnd("plain", "COMPLETED", "")
	spec := s.awaitPod("user", 1, 0, corev1.PodSucceeded).Spec
	if own := spec.Containers[0].SecurityContext; *spec.SecurityContext.RunAsUser != 1000 || own.RunAsUser != nil || !*own.ReadOnlyRootFilesystem {
		t.Errorf("the pod has %v and %v", spec.SecurityContext, own)
	}
	s.submit("privileged", "securityContext: {privileged: true}")
	s.submit("runtime", "runtimeClassName: typo")
	s.awaitEnd("privileged", "FAILED", `violates PodSecurity "restricted`)
	s.awaitEnd("runtime", "FAILED", `RuntimeClass "typo" not found`)
	s.checkNoDrain()
}
