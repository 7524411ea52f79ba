package scontrol

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func FuzzChangedStepLimit(f *testing.F) {
	for _, text := range []string{"5", "+1-0", "-60", "-61", "-", ""} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		limit, err := changedStepLimit(time.Hour, text)
		if err == nil && (limit < 0 || text[0] == '-' && (limit == core.Unlimited || limit > time.Hour)) {
			t.Errorf("%q makes %v of an hour", text, limit)
		}
	})
}
