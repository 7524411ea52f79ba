package dispatch

import (
	"errors"
	"os"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/nameservice"
	"github.com/rowelhq/rowel/core/state"
)

type failingNames struct{ err error }

func (n failingNames) Confirm(uint32) error { return n.err }

func TestNodeWhoseLookupFailsIsDrainedOnlyIfTheLeadersWorks(t *testing.T) {
	for err, want := range map[error]string{nil: "no answer", nameservice.ErrNoAnswer: "", os.ErrNotExist: ""} {
		job := &core.Job{Spec: &core.JobSpec{User: "ann", UID: 7050}}
		known := users{names: failingNames{err: err}}
		failed := core.JobReport{State: core.JobBootFail, Message: "no answer", Drain: "no answer", FaultyNode: "n1", UnknownUser: true}
		if report := known.classify(state.New().View(), "n1", job, failed); report.Drain != want || report.FaultyNode != "n1" {
			t.Errorf("%v: the report is %+v", err, report)
		}
	}
}

func TestNoNodeIsDrainedWhileTheLeadersLookupFails(t *testing.T) {
	for _, err := range []error{nameservice.ErrNoAnswer, errors.New("connection timed out")} {
		for _, ran := range []bool{false, true} {
			job := &core.Job{Spec: &core.JobSpec{User: "ann", UID: 7050}}
			known := users{names: failingNames{err: err}, byUID: map[uint32]*userFacts{job.Spec.UID: {ran: ran}}}
			unknown := core.JobReport{State: core.JobFailed, Message: "unknown user", UnknownUser: true}
			report := known.classify(state.New().View(), "n1", job, unknown)
			isRequeued := report.State == core.JobBootFail && report.Unstarted && report.FaultyNode == "n1"
			if report.Drain != "" || !isRequeued {
				t.Errorf("%v, and a job has run: %t: the report is %+v", err, ran, report)
			}
		}
	}
}
