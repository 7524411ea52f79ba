package restore

import (
	"bytes"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/dbtest"
)

func TestUploadedHistoryHasOnlyFinishedJobs(t *testing.T) {
	for state, code := range map[core.JobState]core.Code{core.JobFailed: "", core.JobRunning: "restore_history_invalid"} {
		packed, err := PackHistory([]*core.Job{{ID: 7, State: state, Spec: dbtest.Spec()}})
		if err != nil {
			t.Fatal(err)
		}
		upload := bytes.NewBuffer(append(packed, "snapshot"...))
		past, err := readHistory(upload, uint64(len(packed)))
		dbtest.Want(t, "refusal", core.CodeOf(err), code)
		if err == nil {
			dbtest.Want(t, "the job", past[7][0].State, state)
			dbtest.Want(t, "the rest of the upload", upload.String(), "snapshot")
		}
	}
}
