package slurmjwt

import (
	"strings"
	"testing"
	"time"
)

func FuzzUnwrap(f *testing.F) {
	f.Add("a.b.c")
	f.Add("rowel_id_key_pin")
	f.Fuzz(func(t *testing.T, text string) {
		if got := Unwrap(text); got != text && !strings.HasPrefix(got, "rowel_") {
			t.Errorf("%q became %q", text, got)
		}
		if got := Unwrap(Wrap("rowel_"+text, text, time.Time{}, time.Time{})); got != "rowel_"+text {
			t.Errorf("the round trip gave %q", got)
		}
	})
}
