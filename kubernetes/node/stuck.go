package node

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/rowelhq/rowel/core"
)

// progress is the result of the last look at the Events of a pod that is being created.
type progress struct {
	checkedAt time.Time
	active    bool // the kubelet pulls an image or prepares a volume; that can outlast the Events
}

// stuck returns a verdict for a pod that has failed to start in time, or nil. A node is drained only for a fault
// that no RowelJob can cause.
func (t *tracker) stuck(ctx context.Context, r *run, pod *corev1.Pod, s *snapshot) *core.JobReport {
	if hasStarted(pod) {
		return nil
	}
	if pod.Spec.NodeName == "" {
		return t.unscheduled(pod, s)
	}
	about, waiting := "pod "+pod.Name+" cannot start on node "+pod.Spec.NodeName, waitingState(pod)
	if waiting.Reason == "InvalidImageName" || waiting.Reason == "ErrImageNeverPull" { // waiting does not help
		return launchFailure(about + detail(waiting.Reason, waiting.Message))
	}
	since := cmp.Or(podCondition(pod, corev1.PodScheduled).LastTransitionTime.Time, pod.CreationTimestamp.Time)
	switch {
	case s.now.Sub(since) < t.startTimeout(), !s.notReady[pod.Spec.NodeName].IsZero():
		return nil
	case !isAccepted(pod):
		return nodeFault(pod, fmt.Sprintf("%s: the kubelet has not accepted it in %v", about, t.startTimeout()))
	case waiting.Reason != "":
		return launchFailure(about + detail(waiting.Reason, waiting.Message))
	case slices.ContainsFunc(pod.Status.InitContainerStatuses, func(c corev1.ContainerStatus) bool { return c.State.Running != nil }):
		return nil // an injected init container is at work
	}

	// A missing Secret or ConfigMap, a broken network plugin and a long image pull all show as ContainerCreating.
	last := r.observed.progress[rankOf(pod)]
	if s.now.Sub(last.checkedAt) < t.settleTime() {
		return nil
	}
	event, err := t.lastEvent(ctx, pod)
	if err != nil {
		t.Logger.Warn("cannot list the Events of a pod", "job", r.job, "pod", client.ObjectKeyFromObject(pod), "error", err)
	}
	busy := event.Reason == "Pulling" || event.Reason == "VolumePermissionChangeInProgress"
	last = progress{checkedAt: s.now, active: busy || event.Reason == "" && last.active}
	r.observed.progress[rankOf(pod)] = last
	switch {
	case last.active, err != nil && !isRefusal(err):
		return nil
	case event.Type == corev1.EventTypeNormal && s.now.Sub(eventTime(&event)) < t.startTimeout():
		return nil // the image has just been pulled
	case event.Reason == "NetworkNotReady" || event.Reason == "FailedCreatePodSandBox" && strings.Contains(event.Message, "network"):
		return nodeFault(pod, about+detail(event.Reason, event.Message))
	case event.Type == corev1.EventTypeWarning:
		return launchFailure(about + detail(event.Reason, event.Message))
	}
	return launchFailure(fmt.Sprintf("%s: still ContainerCreating after %v; check its volumes, Secrets and ConfigMaps",
		about, t.startTimeout()))
}

// waitingState returns why a container of a pod cannot be created, or nothing if the kubelet gives no specific reason.
func waitingState(pod *corev1.Pod) corev1.ContainerStateWaiting {
	for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
		if waiting := status.State.Waiting; waiting != nil && waiting.Reason != "ContainerCreating" && waiting.Reason != "PodInitializing" {
			return *waiting
		}
	}
	return corev1.ContainerStateWaiting{}
}

// unscheduled returns a verdict for a pod that kube-scheduler has not bound in time, or nil.
func (t *tracker) unscheduled(pod *corev1.Pod, s *snapshot) *core.JobReport {
	node, waited := nodeOf(pod), s.now.Sub(pod.CreationTimestamp.Time)
	about := "pod " + pod.Name + " cannot be scheduled on node " + node
	if why := excludes(node, s.nodes[node], pod.Spec.Tolerations); why != "" && waited > t.settleTime() {
		return notStarted("pod " + pod.Name + " cannot be scheduled: " + why)
	}
	if waited < t.scheduleTimeout() {
		return nil
	}
	why, _, _ := strings.Cut(podCondition(pod, corev1.PodScheduled).Message, " preemption:")
	lower := strings.ToLower(why)
	provisioning := hasClaims(pod) && (why == "" || strings.Contains(lower, "unbound") || strings.Contains(lower, "binding volumes"))
	switch {
	case provisioning && waited < t.startTimeout():
		return nil
	case provisioning && why == "":
		return launchFailure(fmt.Sprintf("%s: its PersistentVolumeClaims are not bound after %v", about, t.startTimeout()))
	case strings.Contains(lower, "max volume count"), strings.Contains(lower, "in-use"): // these pass
		return notStarted(about + detail(why))
	case hasClaims(pod) && (strings.Contains(lower, "volume") || strings.Contains(lower, "pvc")):
		return launchFailure(about + detail(why))
	}
	return notStarted(about + detail(cmp.Or(why, "kube-scheduler has not responded")))
}

// lastEvent returns the newest Event about the start of a pod, or an empty one. Unstructured reads bypass the cache,
// which would otherwise hold every Event of the cluster.
func (t *tracker) lastEvent(ctx context.Context, pod *corev1.Pod) (last corev1.Event, err error) {
	var list unstructured.UnstructuredList
	list.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("EventList"))
	err = t.Kubernetes.List(ctx, &list, client.InNamespace(pod.Namespace), client.MatchingFields{"involvedObject.uid": string(pod.UID)})
	for _, item := range list.Items {
		var event corev1.Event
		if runtime.DefaultUnstructuredConverter.FromUnstructured(item.Object, &event) != nil {
			continue
		}
		relevant := event.Reason == "Pulling" || event.Reason == "Pulled" ||
			event.Type == corev1.EventTypeWarning && event.Reason != "FailedScheduling" && event.Reason != "DNSConfigForming" &&
				event.Reason != "FailedToRetrieveImagePullSecret" // the kubelet goes on after these two
		if relevant && !eventTime(&event).Before(eventTime(&last)) {
			last = event
		}
	}
	return last, err
}

func eventTime(event *corev1.Event) time.Time {
	return cmp.Or(event.LastTimestamp.Time, event.EventTime.Time, event.CreationTimestamp.Time)
}
