package node

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/rowelhq/rowel/core"
)

// limitPatience is how long a restarted operator waits for the controller to confirm a recorded time limit, which
// may have been extended meanwhile.
const limitPatience = time.Minute

// judge returns how an attempt ends, or nil if it goes on. A lost pod counts before a failed one, because the other
// ranks of a parallel job fail when they lose a peer.
func (t *tracker) judge(ctx context.Context, r *run, state shared, s *snapshot) (*core.JobReport, error) {
	if verdict := storedVerdict(&r.observed.record, state.pods); verdict != nil {
		return verdict, nil
	}
	if why := t.loss(r, state, s); why != "" {
		if owner, err := t.liveOwner(ctx, state.owner); err != nil {
			return nil, err
		} else if owner == nil {
			return &core.JobReport{State: core.JobCancelled, Message: "its RowelJob was deleted"}, nil
		}
		return nodeFailure(why), nil
	}
	var failed *corev1.Pod
	running := false
	for _, pod := range state.pods {
		switch {
		case !hasEnded(pod):
			running = true
		case !hasSucceeded(pod) && (failed == nil || exitTime(pod).Before(exitTime(failed))):
			failed = pod
		}
	}
	switch limit := t.timeLimit(r, state, s.now); {
	case failed != nil:
		return failure(failed, !state.launchedAt.IsZero() && !r.observed.started), nil
	case !running:
		return &core.JobReport{State: core.JobCompleted, Ran: max(s.now.Sub(r.observed.record.Started), 1)}, nil
	case limit != core.Unlimited && s.now.Sub(r.observed.record.Started) >= limit:
		return &core.JobReport{
			State: core.JobTimeout, Reason: core.ReasonTimeLimit, Message: fmt.Sprintf("time limit of %v exceeded", limit),
		}, nil
	}
	for _, pod := range state.pods {
		if verdict := t.stuck(ctx, r, pod, s); verdict != nil {
			return verdict, nil
		}
	}
	return nil, nil
}

func (t *tracker) timeLimit(r *run, state shared, now time.Time) time.Duration {
	switch {
	case state.limit != nil:
		return *state.limit
	case now.Sub(t.adoptedAt) > limitPatience:
		return r.observed.record.Limit
	}
	return core.Unlimited
}

// storedVerdict returns the verdict of an earlier operator, or nil.
func storedVerdict(record *record, pods []*corev1.Pod) *core.JobReport {
	verdict := record.End
	for _, pod := range pods {
		if text := pod.Annotations[annotationVerdict]; verdict == nil && text != "" {
			_ = json.Unmarshal([]byte(text), &verdict) // checked below
		}
	}
	if verdict == nil || !verdict.State.Terminal() || verdict.State == core.JobRequeued {
		return nil
	}
	return durable(*verdict)
}

// loss returns how Kubernetes has taken a pod from an attempt, or "" if it has not.
func (t *tracker) loss(r *run, state shared, s *snapshot) string {
	ranks := max(1, state.created)
	for _, pod := range state.pods {
		if why := disruption(pod); why != "" {
			return fmt.Sprintf("pod %s on node %s %s", pod.Name, nodeOf(pod), why)
		}
		if why := s.lost(pod.Spec.NodeName, t.scheduleTimeout()); why != "" && pod.Spec.NodeName != "" && !hasEnded(pod) {
			return why
		}
		all, _ := strconv.Atoi(pod.Annotations[annotationNodes])
		ranks = max(ranks, all)
	}
	for rank := range ranks {
		_, found := slices.BinarySearchFunc(state.pods, rank, func(pod *corev1.Pod, rank int) int { return rankOf(pod) - rank })
		if !found && !slices.Contains(r.observed.record.Done, rank) {
			return fmt.Sprintf("pod %s-%d no longer exists", r.name(), rank)
		}
	}
	return ""
}

// disruption returns how a pod was deleted, evicted or lost before its job ended, or "" if it was not.
func disruption(pod *corev1.Pod) string {
	deleted, ended := pod.DeletionTimestamp != nil, jobStatus(pod).State.Terminated
	if !deleted && !isOver(pod) || isRejected(pod) || exceededStorage(pod) {
		return "" // the condition alone may be left from an eviction that failed
	}
	condition := podCondition(pod, corev1.DisruptionTarget)
	targeted := condition.Status == corev1.ConditionTrue
	switch {
	case targeted && (condition.Reason == corev1.PodReasonTerminationByKubelet || !exitedBefore(pod, condition.LastTransitionTime.Time)):
		return "was evicted" + detail(condition.Reason, condition.Message)
	case deleted && !targeted && !endedBeforeDeletion(pod):
		return "was deleted"
	case !isOver(pod), pod.Status.Reason == "DeadlineExceeded":
		return ""
	case pod.Status.Reason != "": // such as Evicted, Terminated or Preempting
		return "was stopped by the kubelet" + detail(pod.Status.Reason, pod.Status.Message)
	case ended != nil && (ended.Reason == reasonLost || ended.Reason == "Unknown") && failedInit(pod) == nil:
		return "lost its container" + detail(ended.Reason, ended.Message) // containerd says Unknown after a reboot
	}
	return ""
}

// endedBeforeDeletion reports whether the job in a deleted pod had ended by itself. The exit code alone does not
// tell, as a job may exit with 0 on SIGTERM, and the kubelet's final delete moves the deletion timestamp.
func endedBeforeDeletion(pod *corev1.Pod) bool {
	ended, grace := jobStatus(pod).State.Terminated, pod.DeletionGracePeriodSeconds
	switch {
	case !hasEnded(pod):
		return false
	case grace != nil && *grace > 0:
		return exitedBefore(pod, pod.DeletionTimestamp.Add(-time.Duration(*grace)*time.Second))
	case ended == nil:
		return pod.Status.Phase == corev1.PodSucceeded
	case ended.Reason != "OOMKilled" && (ended.ExitCode == 128+9 || ended.ExitCode == 128+15):
		return false
	}
	// Deletion increments the generation. Kubelets from 1.34 on write the one that they have seen.
	return pod.Status.ObservedGeneration == 0 || pod.Status.ObservedGeneration < pod.Generation
}

func exitTime(pod *corev1.Pod) time.Time { return finishedAt([]*corev1.Pod{pod}) }

func exitedBefore(pod *corev1.Pod, t time.Time) bool {
	return hasEnded(pod) && !exitTime(pod).IsZero() && exitTime(pod).Before(t)
}

func hasSucceeded(pod *corev1.Pod) bool {
	ended := jobStatus(pod).State.Terminated
	return pod.Status.Phase == corev1.PodSucceeded || ended != nil && ended.ExitCode == 0 && pod.Status.Reason == ""
}

// isRejected reports whether the kubelet has refused to admit a pod. After a reboot that can be one which has run.
func isRejected(pod *corev1.Pod) bool {
	return isOver(pod) && strings.HasPrefix(pod.Status.Message, "Pod was rejected")
}

// exceededStorage reports whether a pod was evicted for its own ephemeral storage or emptyDir limit.
func exceededStorage(pod *corev1.Pod) bool {
	message := pod.Status.Message
	return isOver(pod) && pod.Status.Reason == "Evicted" && strings.Contains(message, " exceed") &&
		strings.Contains(message, " limit") && podCondition(pod, corev1.DisruptionTarget).Status != corev1.ConditionTrue
}

// failedInit returns the status of an init container that has kept the job from starting, or nil.
func failedInit(pod *corev1.Pod) *corev1.ContainerStatus {
	for i, status := range pod.Status.InitContainerStatuses {
		if ended := status.State.Terminated; ended != nil && ended.ExitCode != 0 && ended.Reason != reasonLost && !hasStarted(pod) {
			return &pod.Status.InitContainerStatuses[i]
		}
	}
	return nil
}

// failure returns the verdict for a pod that has failed without a disruption. unstarted: no pod of the job has run.
func failure(pod *corev1.Pod, unstarted bool) *core.JobReport {
	about, why := "pod "+pod.Name+" on node "+nodeOf(pod), detail(pod.Status.Reason, pod.Status.Message)
	ended, init := jobStatus(pod).State.Terminated, failedInit(pod)
	switch {
	case isRejected(pod):
		return rejection(pod, about+why, unstarted)
	case exceededStorage(pod):
		return &core.JobReport{State: core.JobFailed, Reason: core.ReasonRaisedSignal, Signal: 9, Message: about + why}
	case pod.Status.Reason == "DeadlineExceeded": // not set by the operator, which would have a verdict
		return &core.JobReport{State: core.JobTimeout, Reason: core.ReasonTimeLimit, Message: about + why}
	case init != nil:
		return launchFailure(fmt.Sprintf("%s: init container %s exited with code %d", about, init.Name, init.State.Terminated.ExitCode))
	case ended == nil:
		return nodeFailure(about + " failed without an exit code" + why)
	case ended.Reason == "OOMKilled":
		return &core.JobReport{
			State: core.JobOutOfMemory, Reason: core.ReasonOutOfMemory, Signal: 9, Message: about + " ran out of memory (OOMKilled)",
		}
	case ended.Reason == "StartError" || ended.Reason == "ContainerCannotRun":
		verdict := launchFailure(about + " cannot start" + detail(ended.Reason, ended.Message))
		verdict.ExitCode = ended.ExitCode
		return verdict
	}
	code, signal := exitStatus(pod)
	if signal != 0 {
		return &core.JobReport{State: core.JobFailed, Reason: core.ReasonRaisedSignal, Signal: signal}
	}
	return &core.JobReport{State: core.JobFailed, Reason: core.ReasonNonZeroExitCode, ExitCode: code}
}

// rejection returns the verdict for a pod that the kubelet has not admitted.
func rejection(pod *corev1.Pod, message string, unstarted bool) *core.JobReport {
	switch reason := pod.Status.Reason; {
	case reason == "SysctlForbidden" || reason == "AppArmor" || reason == "SupplementalGroupsPolicyNotSupported":
		return launchFailure(message)
	case !unstarted:
		return nodeFailure(message)
	case reason == "UnexpectedAdmissionError": // a device plugin has failed
		return nodeFault(pod, message)
	}
	return notStarted(message)
}

// launchFailure is the verdict for a job that cannot start on any node.
func launchFailure(message string) *core.JobReport {
	return &core.JobReport{State: core.JobFailed, Reason: core.ReasonJobLaunchFailure, Message: message}
}

// nodeFailure is the verdict for a job that has lost a pod. It is requeued only if it asked for that.
func nodeFailure(message string) *core.JobReport {
	return &core.JobReport{State: core.JobNodeFail, Reason: core.ReasonNodeDown, Message: message}
}

// notStarted is the verdict for a pod that may start at another time or place. Unless another pod of the job has
// run, the controller requeues the job, and holds it after the third try.
func notStarted(message string) *core.JobReport {
	verdict := nodeFailure(message)
	verdict.Unstarted = true
	return verdict
}

// nodeFault is notStarted for a fault of the pod's node, which is drained.
func nodeFault(pod *corev1.Pod, message string) *core.JobReport {
	verdict := notStarted(message)
	verdict.Drain, verdict.FaultyNode = message, pod.Spec.NodeName
	return verdict
}
