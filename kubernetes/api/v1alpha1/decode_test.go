package v1alpha1

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestTimeLimitsDecode(t *testing.T) {
	for text, want := range map[string]time.Duration{
		`"12h0m0s"`: 12 * time.Hour, `"+1h"`: time.Hour, `"2d"`: 48 * time.Hour, `"1d.5h"`: 24*time.Hour + 30*time.Minute,
		`90`: 90 * time.Minute, `"1:30"`: 90 * time.Second, `"1-0:0:1"`: 24*time.Hour + time.Second, `"infinite"`: 0, `0`: 0,
		`"-5m"`: -1, `-5`: -1, `"1d-5m"`: -1, `"d"`: -1, `""`: -1, `1.5`: -1, `true`: -1, `"3650d48h"`: -1, `"1d2562047h"`: -1,
	} {
		var spec RowelJobSpec
		err := json.Unmarshal([]byte(`{"image": "i", "timeLimit": `+text+`}`), &spec)
		switch {
		case err != nil:
			t.Errorf("%s: %v", text, err)
		case want < 0 && !strings.Contains(spec.DecodeError, "spec.timeLimit"):
			t.Errorf("%s was decoded as %+v", text, spec)
		case want >= 0 && (spec.Image != "i" || spec.TimeLimit.Duration != want):
			t.Errorf("%s was decoded as %+v, want %v", text, spec, want)
		}
	}
}

func TestBadObjectsDoNotSpoilTheirList(t *testing.T) {
	var list RowelJobList
	err := json.Unmarshal([]byte(`{"items": [
		{"spec": {"nodes": 3000000000}},
		{"spec": {"volumes": [{"emptyDir": {"sizeLimit": "1e-2000000000"}}]}},
		{"spec": {"image": "i", "args": ["1e999"], "nodeSelector": {"limits": "1e999"}}, "status": {"jobID": 7, "endedAt": "yesterday"}}
	]}`), &list)
	if err != nil || len(list.Items) != 3 {
		t.Fatal(list, err)
	}
	for i, want := range []string{"nodes", "sizeLimit"} {
		if got := list.Items[i].Spec.DecodeError; !strings.Contains(got, want) {
			t.Errorf("object %d has the error %q, want one about %s", i, got, want)
		}
	}
	if good := list.Items[2]; good.Spec.Image != "i" || good.Status.JobID != 7 {
		t.Errorf("the last object was decoded as %+v", good)
	}
}

func FuzzSpec(f *testing.F) {
	for _, seed := range []string{`{"timeLimit": "1d2h"}`, `{"timeLimit": "1-2:3:4", "memory": "1e3"}`, `{"timeLimit": 5}`, `[]`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var spec RowelJobSpec
		if err := spec.UnmarshalJSON(data); err != nil {
			t.Fatal(err)
		}
		if limit := spec.TimeLimit; limit != nil && (limit.Duration < 0 || limit.Duration > core.MaxTimeLimit) {
			t.Fatalf("the time limit is %v", limit)
		}
	})
}
