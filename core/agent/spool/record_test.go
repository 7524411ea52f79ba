package spool

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

func TestDecodeRecordKeepsWholeLines(t *testing.T) {
	attempt := Attempt{Job: 3, Number: 1}
	end := core.JobReport{Job: 3, Attempt: 1, State: core.JobFailed, Reason: core.ReasonNonZeroExitCode, ExitCode: 2, Message: "m", Unstarted: true, Drain: "d", Survivors: true, Interrupted: true, Usage: core.Usage{CPUTime: 1500 * time.Millisecond, MaxRSS: 7}}
	var data []byte
	for _, line := range []recordLine{
		{Begun: &recordBegun{Job: 3, Attempt: 1}}, {Process: &Process{PID: 5, Start: 6, Boot: "b"}}, endLine(end),
	} {
		text, err := line.encode()
		if err != nil {
			t.Fatal(err)
		}
		data = append(data, text...)
	}
	whole, err := decodeRecord(attempt, data)
	if err != nil || whole.End == nil || whole.Process == nil {
		t.Fatalf("record %+v, %v, want process and end", whole, err)
	}
	if diff := cmp.Diff(end, *whole.End); diff != "" {
		t.Errorf("end (-want +got):\n%s", diff)
	}
	torn, err := decodeRecord(attempt, data[:len(data)-1])
	if err != nil || torn.End != nil || torn.Process == nil {
		t.Errorf("record %+v, %v, want a process and no end", torn, err)
	}
}

func FuzzDecodeRecord(f *testing.F) {
	f.Add([]byte(`{"begun":{"job":3,"attempt":1}}` + "\n" + `{"process":{"pid":5,"start":6,"boot":"b"}}` + "\n" + `{"end":{"state":"FAILED","exit_code":2}}` + "\n"))
	f.Add([]byte(`{"begun":{"job":3,"attempt":1}}` + "\n" + `{"end":{"state":"RUNN`))
	f.Add([]byte("null\n{}\n"))
	f.Add([]byte(""))
	attempt := Attempt{Job: 3, Number: 1}
	f.Fuzz(func(t *testing.T, data []byte) {
		r, err := decodeRecord(attempt, data)
		if err != nil {
			return
		}
		if r.End != nil && (!r.End.State.Terminal() || Reported(*r.End) != attempt) {
			t.Errorf("end %+v is not one of %s", *r.End, attempt)
		}
	})
}

func FuzzParseAttempt(f *testing.F) {
	for _, seed := range []string{"1.1", "18446744073709551615.4294967295", "0.0", "01.1", "1", "1.1.unreadable", "+1.1"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		attempt, err := ParseAttempt(text)
		if err == nil && attempt.String() != text {
			t.Errorf("%q is read as %s", text, attempt)
		}
	})
}
