package controlplane

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// TestRestartAndTimeouts has both because short timeouts need a restart, and would disturb other tests.
func TestRestartAndTimeouts(t *testing.T) {
	s := newScene(t, 1)
	s.check(s.applySpec(`partition "all" { default = true }
partition "brief" { max_time = "2s" }`))
	t.Cleanup(func() { s.withoutOperator(t, func() { s.check(s.applySpec("")) }) })
	pods := map[string]*corev1.Pod{}
	names := []string{"survivor", "finished", "deleted", "vanished", "cancelled", "limited"}
	for _, name := range names {
		s.submit(name, "args: [sleep]", "timeLimit: 1h")
	}
	for _, name := range names {
		pods[name] = s.awaitPod(name, 1, 0, corev1.PodRunning)
	}
	s.withoutOperator(t, func() {
		s.kubectl("annotate", "pod", pods["finished"].Name, podExit+"=0")
		s.awaitPod("finished", 1, 0, corev1.PodSucceeded)
		s.kubectl("delete", "pod", "--wait=false", pods["finished"].Name, pods["deleted"].Name, pods["vanished"].Name, pods["cancelled"].Name)
		for _, name := range []string{"vanished", "cancelled"} {
			s.kubectl("patch", "pod", pods[name].Name, "--type", "merge", "-p", `{"metadata": {"finalizers": null}}`)
			s.awaitDeleted(pods[name])
		}
		s.rowelCommand("cancel", s.record("cancelled").ID.String())
		s.rowelCommand("scontrol", "update", "JobId="+s.record("limited").ID.String(), "TimeLimit=0:01")
	}, "--schedule-timeout", "8s", "--start-timeout", "8s")

	s.awaitEnd("finished", "COMPLETED", "")
	s.awaitEnd("deleted", "NODE_FAIL", "was deleted")
	s.awaitEnd("vanished", "NODE_FAIL", "no longer exists")
	s.awaitEnd("cancelled", "CANCELLED", "")
	s.awaitEnd("limited", "TIMEOUT", "")
	s.awaitDeleted(pods["finished"])
	s.awaitDeleted(pods["deleted"])
	s.kubectl("annotate", "pod", pods["survivor"].Name, podExit+"=0")
	s.submit("brief", "args: [sleep]", "partition: brief")

	concurrently(t, map[string]func(*testing.T){
		"typos": typosDrainNoNode, "quota": quotaFailsTheJob, "unschedulable": unschedulablePodIsRequeued,
		"node fault": faultDrainsTheStuckPodsNode, "NotReady": notReadyNodeFailsItsJobs, "tolerations": jobWithNewTolerationsIsAccepted,
	})
	s.awaitEnd("survivor", "COMPLETED", "")
	s.awaitEnd("brief", "TIMEOUT", "time limit of 2s")
}

func typosDrainNoNode(t *testing.T) {
	s := newScene(t, 1)
	withImage := func(image string) string {
		return strings.Replace(s.manifest(image), "registry.example.org/job", image, 1)
	}
	s.check(s.apply(withImage("large")))
	large := s.awaitPod("large", 1, 0, corev1.PodPending)
	all, messages := withImage("missing"), map[string]string{"missing": "ImagePullBackOff"}
	for name, c := range map[string][2]string{
		"claim":   {"volumes: [{name: v, persistentVolumeClaim: {claimName: typo}}]", `persistentvolumeclaim "typo" not found`},
		"secret":  {"volumes: [{name: v, secret: {secretName: typo}}]", `secret "typo" not found`},
		"config":  {"volumes: [{name: v, configMap: {name: typo}}]", `configmap "typo" not found`},
		"env":     {"env: [{name: A, valueFrom: {secretKeyRef: {name: typo, key: a}}}]", "CreateContainerConfigError"},
		"account": {"serviceAccountName: typo", `serviceaccount "typo" not found`},
		"mount":   {"volumeMounts: [{name: typo, mountPath: /data}]", `Not found: "typo"`},
	} {
		all, messages[name] = all+s.manifest(name, c[0]), c[1]
	}
	s.check(s.apply(all))
	for name, message := range messages {
		s.awaitEnd(name, "FAILED", message)
	}
	s.checkNoDrain()
	s.kubectl("annotate", "pod", large.Name, podPulled+"=true") // the pull has outlasted the timeout
	s.awaitEnd("large", "COMPLETED", "")
}

func jobWithNewTolerationsIsAccepted(t *testing.T) {
	s := newScene(t, 0)
	s.addNode(func(node *corev1.Node) {
		node.Spec.Taints = []corev1.Taint{{Key: s.namespace, Effect: corev1.TaintEffectNoSchedule}}
	})
	s.awaitNodes()
	s.submit("job", "tolerations: [{key: "+s.namespace+", operator: Exists}]")
	s.awaitEnd("job", "COMPLETED", "")
}

func quotaFailsTheJob(t *testing.T) {
	s := newScene(t, 2)
	s.kubectl("create", "quota", "small", "--hard", "cpu=1")
	s.eventually(func() error {
		var quota corev1.ResourceQuota
		if err := s.get("small", &quota); err != nil || len(quota.Status.Hard) == 0 {
			return fmt.Errorf("the quota is not in effect: %v", err)
		}
		return nil
	})
	s.submit("job", "nodes: 2", "args: [sleep]")
	s.awaitEnd("job", "FAILED", "exceeded quota")
	s.awaitPod("job", 1, 0, corev1.PodFailed)
	s.checkNoDrain()
}

// unschedulablePodIsRequeued uses a RuntimeClass whose overhead no node has room for.
func unschedulablePodIsRequeued(t *testing.T) {
	s := newScene(t, 1)
	s.check(s.apply(`{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: ` + s.namespace + `}, handler: vm, overhead: {podFixed: {cpu: 20}}}`))
	s.submit("once", "runtimeClassName: "+s.namespace, "requeue: false")
	s.submit("again", "runtimeClassName: "+s.namespace)
	s.awaitEnd("once", "NODE_FAIL", "Insufficient cpu")
	s.awaitPod("again", 2, 0, corev1.PodPending)
	s.kubectl("delete", "roweljob", "again")
	s.checkNoDrain()
}

func faultDrainsTheStuckPodsNode(t *testing.T) {
	s := newScene(t, 2)
	s.kubectl("annotate", "node", s.nodes[1], nodeFault+"=no-network")
	s.submit("job", "nodes: 2", "args: [sleep]")
	s.awaitEnd("job", "NODE_FAIL", "FailedCreatePodSandBox") // not requeued, as rank 0 has run
	if first := s.record("job").Placements[0].Node; first != s.nodes[0] || s.rowelNode(first).Drain {
		t.Errorf("rank 0 was on %s, which has the drain reason %q", first, s.rowelNode(first).DrainReason)
	}
	s.awaitDrain(s.nodes[1], "failed to setup network")
}

func notReadyNodeFailsItsJobs(t *testing.T) {
	s := newScene(t, 1)
	s.submit("job", "args: [sleep]")
	s.awaitPod("job", 1, 0, corev1.PodRunning)
	s.kubectl("annotate", "node", s.nodes[0], nodeFault+"=stopped")
	s.kubectl("patch", "node", s.nodes[0], "--subresource", "status", "-p", // as the node controller would after 50 s
		`{"status": {"conditions": [{"type": "Ready", "status": "Unknown", "message": "Kubelet stopped posting node status."}]}}`)
	s.awaitDrain(s.nodes[0], "Kubernetes: NotReady")
	s.awaitEnd("job", "NODE_FAIL", "is NotReady: Kubelet stopped posting")
	s.kubectl("annotate", "node", s.nodes[0], nodeFault+"-")
	s.awaitPod("job", 1, 0, corev1.PodFailed) // the kubelet stops it on its return
	s.awaitDrain(s.nodes[0], "")
}
