package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// snapshot is the nodes and job pods at one time. The objects are shared with the cache and must not be changed.
type snapshot struct {
	now      time.Time
	nodes    map[string]*corev1.Node
	notReady map[string]time.Time // since when this process has seen a node NotReady
	pods     []*corev1.Pod        // that are unreported or have the finalizer
}

// snapshot reads Kubernetes. last is the previous snapshot, or nil.
func (f *Fleet) snapshot(ctx context.Context, last *snapshot) (*snapshot, error) {
	var nodes corev1.NodeList
	if err := f.Kubernetes.List(ctx, &nodes, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list nodes: %w", err)
	}
	var pods corev1.PodList
	if err := f.Kubernetes.List(ctx, &pods, client.UnsafeDisableDeepCopy); err != nil {
		return nil, fmt.Errorf("list pods: %w", err)
	}
	s := &snapshot{now: time.Now(), nodes: map[string]*corev1.Node{}, notReady: map[string]time.Time{}}
	for i := range nodes.Items {
		node := &nodes.Items[i]
		s.nodes[node.Name] = node
		if readyCondition(node).Status == corev1.ConditionTrue {
			continue
		}
		s.notReady[node.Name] = s.now
		if last != nil && !last.notReady[node.Name].IsZero() {
			s.notReady[node.Name] = last.notReady[node.Name]
		}
	}
	for i := range pods.Items {
		if pod := &pods.Items[i]; isUnreported(pod) || slices.Contains(pod.Finalizers, finalizer) {
			s.pods = append(s.pods, new(*pod)) // a copy, so as not to retain the whole list
		}
	}
	return s, nil
}

// lost returns why the pods on a node are given up, or "" if they are not.
func (s *snapshot) lost(name string, timeout time.Duration) string {
	node := s.nodes[name]
	if node == nil {
		return "node " + name + " was deleted from Kubernetes"
	}
	if since, notReady := s.notReady[name]; notReady && s.now.Sub(since) >= timeout {
		return "node " + name + " is NotReady" + detail(readyCondition(node).Message)
	}
	return ""
}

func readyCondition(node *corev1.Node) corev1.NodeCondition {
	for _, condition := range node.Status.Conditions {
		if condition.Type == corev1.NodeReady {
			return condition
		}
	}
	return corev1.NodeCondition{}
}

// unavailable returns why a node, which is nil if deleted, must get no new jobs, or "" if it may.
func unavailable(node *corev1.Node) string {
	switch {
	case node == nil:
		return "deleted"
	case node.Labels[Selector] != "true":
		return "not labelled " + Selector + "=true"
	case readyCondition(node).Status != corev1.ConditionTrue:
		return "NotReady"
	case node.Spec.Unschedulable:
		return "cordoned"
	}
	return ""
}

// excludes returns why a node takes no pod with these tolerations, or "" if it does.
func excludes(name string, node *corev1.Node, tolerations []corev1.Toleration) string {
	if why := unavailable(node); why != "" {
		return "node " + name + " is " + why
	}
	if taint := untolerated(node, tolerations); taint != nil {
		return "node " + name + " has the untolerated taint " + taint.ToString()
	}
	return ""
}

// detail joins the parts that are not empty, each after a colon.
func detail(parts ...string) (text string) {
	for _, part := range parts {
		if part != "" {
			text += ": " + part
		}
	}
	return text
}
