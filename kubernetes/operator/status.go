package operator

import (
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/kubernetes/api/v1alpha1"
)

// show writes what the cluster's records say of a job into its status, and returns whether
// it is over.
func show(status *v1alpha1.RowelJobStatus, records []*core.Job) (over bool) {
	tell, left := records[0], 0
	for _, record := range records {
		if !record.State.Terminal() {
			left++
		}
		if urgency(record) > urgency(tell) {
			tell = record
		}
	}
	status.State, status.Message = tell.State.String(), clip(tell.Message)
	if status.Message == "" && tell.Reason != core.ReasonNone {
		status.Message = tell.Reason.String()
	}
	if len(records) > 1 || tell.ArrayID != 0 {
		status.Message = fmt.Sprintf("%s: %s", tell.DisplayID(), status.Message)
	}
	status.Nodes = nil
	for _, placement := range tell.Placements {
		status.Nodes = append(status.Nodes, placement.Node)
	}
	status.StartedAt = timeOf(tell.StartedAt)
	if left > 0 {
		return false
	}
	status.EndedAt = timeOf(tell.EndedAt)
	status.ExitCode = new(tell.ExitCode)
	if tell.Signal != 0 {
		status.ExitCode = new(128 + tell.Signal) // as a shell has it
	}
	return true
}

// urgency orders the records of an array: what fails comes first, then what runs, then what
// waits.
func urgency(job *core.Job) int {
	switch {
	case job.State == core.JobCompleted:
		return 0
	case job.State == core.JobPending:
		return 1
	case !job.State.Terminal():
		return 2
	}
	return 3
}

func timeOf(t time.Time) *metav1.Time {
	if t.IsZero() {
		return nil
	}
	return &metav1.Time{Time: t}
}
