package node

import (
	"slices"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// reasonLost is the kubelet's reason, with exit code 137, for a container that it cannot find or never created.
const reasonLost = "ContainerStatusUnknown"

func isUnreported(pod *corev1.Pod) bool { return pod.Labels[labelReported] == "false" }

func rankOf(pod *corev1.Pod) int {
	rank, _ := strconv.Atoi(pod.Labels[labelRank])
	return rank
}

// nodeOf returns the node that a pod is on, or that podSpec has chosen for it.
func nodeOf(pod *corev1.Pod) string {
	affinity := pod.Spec.Affinity
	if pod.Spec.NodeName != "" || affinity == nil || affinity.NodeAffinity == nil {
		return pod.Spec.NodeName
	}
	if required := affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution; required != nil {
		for _, term := range required.NodeSelectorTerms {
			if len(term.MatchFields) > 0 && len(term.MatchFields[0].Values) > 0 {
				return term.MatchFields[0].Values[0]
			}
		}
	}
	return ""
}

// jobStatus returns the status of the job's container, which is empty until the kubelet has written it.
func jobStatus(pod *corev1.Pod) corev1.ContainerStatus {
	for _, status := range pod.Status.ContainerStatuses {
		if status.Name == Container || len(pod.Status.ContainerStatuses) == 1 {
			return status
		}
	}
	return corev1.ContainerStatus{}
}

func podCondition(pod *corev1.Pod, kind corev1.PodConditionType) corev1.PodCondition {
	for _, condition := range pod.Status.Conditions {
		if condition.Type == kind {
			return condition
		}
	}
	return corev1.PodCondition{}
}

// isAccepted reports whether a kubelet has written the pod's status.
func isAccepted(pod *corev1.Pod) bool {
	status := &pod.Status
	return pod.Spec.NodeName != "" &&
		(status.Phase != corev1.PodPending || status.StartTime != nil || len(status.ContainerStatuses) > 0)
}

// hasStarted reports whether the status shows that the job's container runs or has run.
func hasStarted(pod *corev1.Pod) bool {
	status := jobStatus(pod)
	if ended := status.State.Terminated; ended != nil && ended.Reason != reasonLost {
		return true
	}
	return status.State.Running != nil || status.LastTerminationState.Terminated != nil || status.ContainerID != "" ||
		pod.Status.Phase == corev1.PodRunning || pod.Status.Phase == corev1.PodSucceeded
}

// isOver reports whether all containers of a pod have stopped.
func isOver(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

// hasEnded reports whether the job's container has. A container that a webhook has added may outlive it.
func hasEnded(pod *corev1.Pod) bool {
	return isOver(pod) || len(pod.Spec.Containers) > 1 && jobStatus(pod).State.Terminated != nil
}

// hasStopped reports whether there is no use in waiting for a pod. After a forced deletion Kubernetes does not wait.
func hasStopped(pod *corev1.Pod) bool {
	grace := pod.DeletionGracePeriodSeconds
	return isOver(pod) || pod.Spec.NodeName == "" || pod.DeletionTimestamp != nil && (!isAccepted(pod) || grace != nil && *grace == 0)
}

// gracePeriod returns the time from SIGTERM to SIGKILL.
func gracePeriod(pod *corev1.Pod) time.Duration {
	var seconds int64
	for _, given := range []*int64{pod.Spec.TerminationGracePeriodSeconds, pod.DeletionGracePeriodSeconds} {
		if given != nil {
			seconds = max(seconds, *given)
		}
	}
	return time.Duration(seconds) * time.Second
}

func hasClaims(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Spec.Volumes, func(volume corev1.Volume) bool {
		return volume.PersistentVolumeClaim != nil || volume.Ephemeral != nil
	})
}

// exitStatus returns the exit code or the signal of the job's container, or zeros if that is not known.
func exitStatus(pod *corev1.Pod) (code, signal int32) {
	switch ended := jobStatus(pod).State.Terminated; {
	case ended == nil || ended.Reason == reasonLost:
		return 0, 0
	case ended.ExitCode > 128 && ended.ExitCode <= 128+64: // as shells and container runtimes encode a signal
		return 0, ended.ExitCode - 128
	default:
		return ended.ExitCode, 0
	}
}

// finishedAt returns when the job's container exited in the last of the pods, or zero if a pod does not tell.
func finishedAt(pods []*corev1.Pod) (last time.Time) {
	for _, pod := range pods {
		ended := jobStatus(pod).State.Terminated
		if ended == nil || ended.FinishedAt.IsZero() {
			return time.Time{}
		}
		if ended.FinishedAt.After(last) {
			last = ended.FinishedAt.Time
		}
	}
	return last
}
