package api

import (
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rowelhq/rowel/core"
	apiclient "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/state"
)

func wantCode(t *testing.T, what string, m core.Message, code core.Code, arguments ...string) {
	t.Helper()
	m = m.Specific()
	if got, _ := m.Parts(); m.Code() != code || !slices.Equal(got, arguments) {
		t.Errorf("%s has the code %s %q, want %s %q", what, m.Code(), got, code, arguments)
	}
}

func TestClientsGetCodesThroughAFollower(t *testing.T) {
	store, apply := state.New(), &sync.Mutex{}
	leader, r := newReplica(t, "ctl-1", store, apply, true), newReplica(t, "ctl-2", store, apply, true)
	r.follows("ctl-1", leader.address)
	client, good := r.client(r.address), sleepJob(1000)
	bad := good
	bad.Spec.Name = "a\x01"
	for _, jobs := range [][]core.Submission{{bad}, {good, bad}} {
		_, err := client.Submit(t.Context(), apiclient.NewRequestKey(), jobs)
		wantCode(t, "a submission's refusal", core.MessageOf(err), "text_control_character", "job name", "2")
	}
	submitted, err := client.Submit(t.Context(), apiclient.NewRequestKey(), []core.Submission{good})
	if err != nil {
		t.Fatal(err)
	}
	id := submitted.Jobs[0]
	done, err := client.Hold(t.Context(), core.JobSelection{Refs: []core.JobRef{{ID: id}, {ID: 99}}}, false)
	if err != nil || done.Errors[0] != nil || core.KindOf(done.Errors[1]) != core.NotFound {
		t.Fatalf("hold: %v, %v", done.Errors, err)
	}
	wantCode(t, "one job's refusal", core.MessageOf(done.Errors[1]), "job_not_found", "99")
	jobs, _, err := client.Job(t.Context(), core.JobRef{ID: id}, false)
	if err != nil {
		t.Fatal(err)
	}
	wantCode(t, "the job's message", jobs[0].Coded, "held", strings.TrimPrefix(jobs[0].Message, "held by "))

	answer, err := http.Post("http://"+r.address+"/rowel.v1.JobService/Get", "application/json", strings.NewReader(`{"ref": {"id": 99}}`))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	if code := answer.Header.Get("Rowel-Error-Code"); code != "job_not_found" {
		t.Errorf("an HTTP client gets the status %s and the code %q", answer.Status, code)
	}
}
