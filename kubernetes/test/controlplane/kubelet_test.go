package controlplane

import (
	"context"
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// runKubelets simulates the kubelets of all nodes. A job's container exits at once: with N if its arguments are
// [exit, N], otherwise with 0. One whose arguments are [sleep], and every other pod, runs until it is stopped.
func runKubelets(ctx context.Context, objects client.Client) {
	for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
		var nodes corev1.NodeList
		var pods corev1.PodList
		if objects.List(ctx, &nodes) != nil || objects.List(ctx, &pods) != nil {
			continue
		}
		for i := range nodes.Items {
			heartbeat(ctx, objects, &nodes.Items[i])
		}
		for i := range pods.Items {
			if pods.Items[i].Spec.NodeName != "" {
				syncPod(ctx, objects, &pods.Items[i])
			}
		}
	}
}

func heartbeat(ctx context.Context, objects client.Client, node *corev1.Node) {
	for i, condition := range node.Status.Conditions {
		if condition.Type == corev1.NodeReady && time.Since(condition.LastHeartbeatTime.Time) > 10*time.Second {
			node.Status.Conditions[i].LastHeartbeatTime = metav1.Now()
			_ = objects.Status().Update(ctx, node) // the next round repeats it
		}
	}
}

func syncPod(ctx context.Context, objects client.Client, pod *corev1.Pod) {
	container, now := &pod.Spec.Containers[0], metav1.Now()
	status := corev1.ContainerStatus{Name: container.Name, Image: container.Image}
	exit := func(code int) {
		status.State.Terminated = &corev1.ContainerStateTerminated{ExitCode: int32(code), FinishedAt: now}
		if pod.Status.Phase = corev1.PodFailed; code == 0 {
			pod.Status.Phase = corev1.PodSucceeded
		}
		pod.Status.Conditions = slices.DeleteFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady })
	}
	switch deadline := pod.Spec.ActiveDeadlineSeconds; {
	case pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed:
		if pod.DeletionTimestamp != nil {
			_ = objects.Delete(ctx, pod, client.GracePeriodSeconds(0))
		}
		return
	case pod.DeletionTimestamp != nil:
		exit(143)
	case pod.Status.Phase != corev1.PodRunning:
		pod.Status.Phase, pod.Status.StartTime = corev1.PodRunning, &now
		pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue})
		status.Ready, status.State.Running = true, &corev1.ContainerStateRunning{StartedAt: now}
	case deadline != nil && time.Since(pod.Status.StartTime.Time) >= time.Duration(*deadline)*time.Second:
		exit(143)
		pod.Status.Reason = "DeadlineExceeded"
	case container.Name != "job" || slices.Equal(container.Args, []string{"sleep"}):
		return
	case len(container.Args) == 2 && container.Args[0] == "exit":
		code, _ := strconv.Atoi(container.Args[1])
		exit(code)
	default:
		exit(0)
	}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{status}
	_ = objects.Status().Update(ctx, pod) // after a conflict, the next round repeats it
}
