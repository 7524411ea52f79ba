package history

import (
	"encoding/hex"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestStoredStepStaysReadable(t *testing.T) {
	const stored = "e49e6d5200000000000000090807100118022205612e6f757428077803"
	want := core.Step{StepKey: core.StepKey{Job: 7, Attempt: 1, ID: 2}, Name: "a.out", State: core.JobFailed, ExitCode: 3}
	value, _ := hex.DecodeString(stored)
	if index, got, err := decodeStep(stepKey(want.StepKey), value); err != nil || index != 9 || got != want {
		now, _ := encodeStep(stepKey(want.StepKey), 9, &want)
		t.Errorf("got %+v at index %d (%v); this version writes %x", got, index, err, now)
	}
	value[len(value)-1] ^= 1
	if _, _, err := decodeStep(stepKey(want.StepKey), value); err == nil {
		t.Error("a flipped bit goes unnoticed")
	}
}
