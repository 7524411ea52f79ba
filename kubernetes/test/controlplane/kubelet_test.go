package controlplane

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Annotations that control the simulated kubelets.
const (
	podExit   = "test/exit"    // the running container exits with this code
	podEvict  = "test/evict"   // the kubelet evicts the pod for memory pressure
	podPulled = "test/pulled"  // the pull of an image named "large" finishes
	nodeFault = "test/kubelet" // "stopped": it does nothing; "no-network": it cannot create sandboxes
)

// runKubelets simulates the kubelets of all nodes, with the statuses and Events that those of Kubernetes 1.34 write.
// A job's container exits at once: with N if its arguments are [exit, N], otherwise with 0. One whose arguments are
// [sleep] or [trap], and every other pod, runs until it is stopped; [trap] then exits with 0. An image named
// "missing" cannot be pulled.
func runKubelets(ctx context.Context, objects client.Client) {
	for ; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
		var nodes corev1.NodeList
		var pods corev1.PodList
		if objects.List(ctx, &nodes) != nil || objects.List(ctx, &pods) != nil {
			continue
		}
		kubelets := map[string]*kubelet{}
		for i := range nodes.Items {
			if node := &nodes.Items[i]; node.Annotations[nodeFault] != "stopped" {
				kubelets[node.Name] = &kubelet{objects, node}
				kubelets[node.Name].heartbeat(ctx)
			}
		}
		for i := range pods.Items {
			if k := kubelets[pods.Items[i].Spec.NodeName]; k != nil {
				k.syncPod(ctx, &pods.Items[i])
			}
		}
	}
}

// kubelet ignores the errors of its writes: the next round repeats them.
type kubelet struct {
	client.Client
	node *corev1.Node
}

func (k *kubelet) heartbeat(ctx context.Context) {
	for i, condition := range k.node.Status.Conditions {
		if condition.Type == corev1.NodeReady && time.Since(condition.LastHeartbeatTime.Time) > 10*time.Second {
			k.node.Status.Conditions[i].LastHeartbeatTime, k.node.Status.Conditions[i].Status = metav1.Now(), corev1.ConditionTrue
			_ = k.Status().Update(ctx, k.node)
		}
	}
}

func (k *kubelet) syncPod(ctx context.Context, pod *corev1.Pod) {
	args, deadline := pod.Spec.Containers[0].Args, pod.Spec.ActiveDeadlineSeconds
	switch status := &pod.Status; {
	case status.Phase == corev1.PodSucceeded || status.Phase == corev1.PodFailed:
		if grace := pod.DeletionGracePeriodSeconds; grace != nil && *grace > 0 {
			_ = k.Delete(ctx, pod, client.GracePeriodSeconds(0))
		}
		return
	case pod.DeletionTimestamp != nil:
		kill(pod)
	case deadline != nil && status.StartTime != nil && time.Since(status.StartTime.Time) >= time.Duration(*deadline)*time.Second:
		kill(pod)
		status.Phase, status.Reason = corev1.PodFailed, "DeadlineExceeded"
		status.Message = "Pod was active on the node longer than the specified deadline"
	case status.Phase != corev1.PodRunning:
		if !k.start(ctx, pod) {
			return
		}
	case pod.Annotations[podEvict] != "":
		kill(pod)
		status.Phase, status.Reason, status.Message = corev1.PodFailed, "Evicted", "The node was low on resource: memory. "
		status.Conditions = append(status.Conditions, corev1.PodCondition{
			Type: corev1.DisruptionTarget, Status: corev1.ConditionTrue, LastTransitionTime: metav1.Now(),
			Reason: corev1.PodReasonTerminationByKubelet, Message: status.Message,
		})
	case pod.Annotations[podExit] != "":
		exit(pod, pod.Annotations[podExit])
	case pod.Spec.Containers[0].Name != "job" || slices.Equal(args, []string{"sleep"}) || slices.Equal(args, []string{"trap"}):
		return
	case len(args) == 2 && args[0] == "exit":
		exit(pod, args[1])
	default:
		exit(pod, "0")
	}
	pod.Status.ObservedGeneration = pod.Generation
	_ = k.Status().Update(ctx, pod)
}

// start runs a pod's container or says why it waits, and reports whether the status has changed.
func (k *kubelet) start(ctx context.Context, pod *corev1.Pod) bool {
	accepted := pod.Status.StartTime != nil
	if !accepted {
		pod.Status.StartTime = new(metav1.Now())
	}
	if waiting := k.obstacle(ctx, pod); waiting != nil {
		setState(pod, corev1.ContainerState{Waiting: waiting})
		return !accepted
	}
	pod.Status.Phase = corev1.PodRunning
	pod.Status.Conditions = append(pod.Status.Conditions, corev1.PodCondition{Type: corev1.PodReady, Status: corev1.ConditionTrue})
	setState(pod, corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Now()}})
	return true
}

func (k *kubelet) obstacle(ctx context.Context, pod *corev1.Pod) *corev1.ContainerStateWaiting {
	missing := func(name string, object client.Object) bool {
		return apierrors.IsNotFound(k.Get(ctx, client.ObjectKey{Namespace: pod.Namespace, Name: name}, object))
	}
	creating := func(kind, reason, format string, args ...any) *corev1.ContainerStateWaiting {
		if pod.Status.ContainerStatuses == nil {
			_ = k.Create(ctx, &corev1.Event{
				ObjectMeta:     metav1.ObjectMeta{Namespace: pod.Namespace, Name: pod.Name + "." + strings.ToLower(reason)},
				InvolvedObject: corev1.ObjectReference{Kind: "Pod", Namespace: pod.Namespace, Name: pod.Name, UID: pod.UID},
				Type:           kind, Reason: reason, Message: fmt.Sprintf(format, args...), LastTimestamp: metav1.Now(),
			})
		}
		return &corev1.ContainerStateWaiting{Reason: "ContainerCreating"}
	}
	for _, volume := range pod.Spec.Volumes {
		const failed = "MountVolume.SetUp failed for volume %q : %s %q not found"
		if secret := volume.Secret; secret != nil && (secret.Optional == nil || !*secret.Optional) && missing(secret.SecretName, &corev1.Secret{}) {
			return creating(corev1.EventTypeWarning, "FailedMount", failed, volume.Name, "secret", secret.SecretName)
		}
		if config := volume.ConfigMap; config != nil && missing(config.Name, &corev1.ConfigMap{}) {
			return creating(corev1.EventTypeWarning, "FailedMount", failed, volume.Name, "configmap", config.Name)
		}
	}
	container := &pod.Spec.Containers[0]
	switch {
	case k.node.Annotations[nodeFault] == "no-network":
		return creating(corev1.EventTypeWarning, "FailedCreatePodSandBox",
			"Failed to create pod sandbox: rpc error: code = Unknown desc = failed to setup network for sandbox")
	case container.Image == "missing":
		return &corev1.ContainerStateWaiting{Reason: "ImagePullBackOff", Message: `Back-off pulling image "missing"`}
	case container.Image == "large" && pod.Annotations[podPulled] == "":
		return creating(corev1.EventTypeNormal, "Pulling", "Pulling image %q", container.Image)
	}
	for _, variable := range container.Env {
		if from := variable.ValueFrom; from != nil && from.SecretKeyRef != nil && missing(from.SecretKeyRef.Name, &corev1.Secret{}) {
			return &corev1.ContainerStateWaiting{
				Reason: "CreateContainerConfigError", Message: fmt.Sprintf("secret %q not found", from.SecretKeyRef.Name),
			}
		}
	}
	return nil
}

// kill sends SIGTERM. A container that was never created gets the status of a lost one.
func kill(pod *corev1.Pod) {
	switch {
	case pod.Status.Phase != corev1.PodRunning:
		pod.Status.Phase = corev1.PodFailed
		setState(pod, corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{
			ExitCode: 137, Reason: "ContainerStatusUnknown", Message: "The container could not be located when the pod was terminated",
		}})
	case slices.Equal(pod.Spec.Containers[0].Args, []string{"trap"}):
		exit(pod, "0")
	default:
		exit(pod, "143")
	}
}

func exit(pod *corev1.Pod, text string) {
	code, _ := strconv.ParseInt(text, 10, 32)
	ended := &corev1.ContainerStateTerminated{ExitCode: int32(code), Reason: "Error", FinishedAt: metav1.Now()}
	if pod.Status.Phase = corev1.PodFailed; code == 0 {
		pod.Status.Phase, ended.Reason = corev1.PodSucceeded, "Completed"
	}
	pod.Status.Conditions = slices.DeleteFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodReady })
	setState(pod, corev1.ContainerState{Terminated: ended})
}

func setState(pod *corev1.Pod, state corev1.ContainerState) {
	container := &pod.Spec.Containers[0]
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{
		{Name: container.Name, Image: container.Image, State: state, Ready: state.Running != nil},
	}
}
