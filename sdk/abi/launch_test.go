package abi

import "testing"

func FuzzParseStartTag(f *testing.F) {
	f.Add("start/7/1", uint64(7), uint32(1))
	f.Add("start/7", uint64(1<<63), uint32(1<<31))
	f.Fuzz(func(t *testing.T, text string, job uint64, attempt uint32) {
		if gotJob, gotAttempt, ok := ParseStartTag(StartTag(job, attempt)); !ok || gotJob != job || gotAttempt != attempt {
			t.Errorf("the tag of %d/%d is parsed as %d/%d", job, attempt, gotJob, gotAttempt)
		}
		if job, attempt, ok := ParseStartTag(text); ok && len(StartTag(job, attempt)) > len(text) {
			t.Errorf("%q is parsed as %d/%d", text, job, attempt)
		}
	})
}
