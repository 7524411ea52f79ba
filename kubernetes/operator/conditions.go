package operator

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// maxMessageBytes keeps a message within the 1 KiB that an Event can hold.
const maxMessageBytes = 1000

func clip(message string) string {
	if len(message) <= maxMessageBytes {
		return message
	}
	return strings.ToValidUTF8(message[:maxMessageBytes-3], "") + "..."
}

func isFinished(job *v1alpha1.RowelJob) bool {
	return meta.IsStatusConditionTrue(job.Status.Conditions, v1alpha1.Complete) ||
		meta.IsStatusConditionTrue(job.Status.Conditions, v1alpha1.Failed)
}

// postpone records why a job is not submitted yet.
func postpone(job *v1alpha1.RowelJob, reason, message string) {
	job.Status.Message = clip(message)
	set(job, v1alpha1.Submitted, metav1.ConditionFalse, reason, message)
}

// reject records why a job will never be submitted.
func reject(job *v1alpha1.RowelJob, reason, message string) {
	postpone(job, reason, message)
	set(job, v1alpha1.Failed, metav1.ConditionTrue, reason, message)
}

func set(job *v1alpha1.RowelJob, condition string, status metav1.ConditionStatus, reason, message string) {
	meta.SetStatusCondition(&job.Status.Conditions, metav1.Condition{
		Type: condition, Status: status, Reason: reason, Message: clip(message), ObservedGeneration: job.Generation,
	})
}

// announce records an Event for each new reason among the conditions.
func (r *Jobs) announce(job *v1alpha1.RowelJob, before *v1alpha1.RowelJobStatus) {
	if r.Events == nil {
		return
	}
	announced := map[string]bool{}
	for _, condition := range before.Conditions {
		announced[condition.Reason] = true
	}
	for _, condition := range job.Status.Conditions {
		if announced[condition.Reason] {
			continue
		}
		announced[condition.Reason] = true
		kind := corev1.EventTypeWarning
		if condition.Reason == reasonDependency || condition.Type != v1alpha1.Failed && condition.Status == metav1.ConditionTrue {
			kind = corev1.EventTypeNormal
		}
		r.Events.Eventf(job, nil, kind, condition.Reason, "Reconcile", "%s", condition.Message)
	}
}
