package node

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/rowelhq/rowel/core"
)

// How long a pod may take to get what it needs before its attempt is given up.
const (
	placePatience = time.Minute     // for Kubernetes' scheduler, which was told the node
	startPatience = 5 * time.Minute // for images, volumes and secrets
)

// judge returns how an attempt ends, as far as its pods show that by now: because somebody
// said so, one of them failed, cannot start or is gone, or all are done. Nobody but its
// agent changes the set of pods.
func (f *Fleet) judge(pods []*corev1.Pod, now time.Time) (report core.JobReport, decided bool) {
	for _, pod := range pods {
		if text := pod.Annotations[annotationVerdict]; text != "" && json.Unmarshal([]byte(text), &report) == nil {
			return report, true
		}
	}
	done := 0
	for _, pod := range pods {
		switch {
		case pod.Status.Phase == corev1.PodSucceeded:
			done++
		case pod.Status.Phase == corev1.PodFailed:
			return failure(pod), true
		default:
			if report, stuck := f.hindrance(pod, now); stuck {
				return report, true
			}
		}
	}
	if all, err := strconv.Atoi(pods[0].Annotations[annotationNodes]); err != nil || len(pods) < all {
		return core.JobReport{
			State: core.JobNodeFail, Reason: core.ReasonNodeDown,
			Message: fmt.Sprintf("%d of its %d pods are left: others were deleted", len(pods), all),
		}, true
	}
	return core.JobReport{State: core.JobCompleted}, done == len(pods)
}

// failure returns how a pod failed. Without a container that ended, the kubelet ended the
// pod or never started it.
func failure(pod *corev1.Pod) core.JobReport {
	for _, container := range pod.Status.ContainerStatuses {
		ended := container.State.Terminated
		switch {
		case ended == nil || ended.ExitCode == 0:
		case ended.Reason == "OOMKilled":
			return core.JobReport{State: core.JobOutOfMemory, Reason: core.ReasonOutOfMemory, Signal: 9, Message: "pod " + pod.Name + " needed more memory than it has"}
		case ended.ExitCode > 128 && ended.ExitCode <= 128+64: // as shells and kubelets write a signal
			return core.JobReport{State: core.JobFailed, Reason: core.ReasonRaisedSignal, Signal: ended.ExitCode - 128}
		default:
			return core.JobReport{State: core.JobFailed, Reason: core.ReasonNonZeroExitCode, ExitCode: ended.ExitCode}
		}
	}
	return core.JobReport{
		State: core.JobNodeFail, Reason: core.ReasonNodeDown,
		Message: fmt.Sprintf("pod %s: %s %s", pod.Name, pod.Status.Reason, pod.Status.Message),
	}
}

// hindrance returns what has kept a pod from starting for too long, if anything has.
func (f *Fleet) hindrance(pod *corev1.Pod, now time.Time) (core.JobReport, bool) {
	waited := now.Sub(pod.CreationTimestamp.Time)
	if pod.Spec.NodeName == "" && waited > cmp.Or(f.ScheduleTimeout, placePatience) {
		why := fmt.Sprintf("Kubernetes places no pods there: %s", unscheduled(pod))
		return core.JobReport{State: core.JobNodeFail, Reason: core.ReasonNodeDown, Message: why, Unstarted: true, Drain: why}, true
	}
	for _, container := range pod.Status.ContainerStatuses {
		waiting := container.State.Waiting
		if waiting == nil || waited < cmp.Or(f.StartTimeout, startPatience) || waiting.Reason == "ContainerCreating" || waiting.Reason == "PodInitializing" {
			continue
		}
		return core.JobReport{
			State: core.JobFailed, Reason: core.ReasonJobLaunchFailure,
			Message: fmt.Sprintf("pod %s does not start: %s %s", pod.Name, waiting.Reason, waiting.Message),
		}, true
	}
	return core.JobReport{}, false
}

func unscheduled(pod *corev1.Pod) string {
	for _, condition := range pod.Status.Conditions {
		if condition.Type == corev1.PodScheduled && condition.Message != "" {
			return condition.Message
		}
	}
	return "its scheduler gives no reason"
}

func isOver(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

// finishedAt returns when the last container of finished pods exited, or zero if a pod does not tell.
func finishedAt(pods []*corev1.Pod) (last time.Time) {
	for _, pod := range pods {
		if len(pod.Status.ContainerStatuses) == 0 {
			return time.Time{}
		}
		for _, container := range pod.Status.ContainerStatuses {
			ended := container.State.Terminated
			if ended == nil || ended.FinishedAt.IsZero() {
				return time.Time{}
			}
			if ended.FinishedAt.After(last) {
				last = ended.FinishedAt.Time
			}
		}
	}
	return last
}
