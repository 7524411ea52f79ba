package slurmattr

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/notation"
	"github.com/rowelhq/rowel/core"
)

func TestDurationIsStoredOrReported(t *testing.T) {
	for value, want := range map[string]struct {
		stored time.Duration
		err    error
	}{
		"90": {90 * time.Second, nil}, "00:05:00": {5 * time.Minute, nil}, "-1": {},
		"4294967295": {core.MaxTimeLimit, Rounded(notation.Duration(core.MaxTimeLimit))},
		"abc":        {time.Hour, Syntax("seconds, a time such as 00:05:00, or -1 to clear it")},
	} {
		d := core.Duration(time.Hour)
		if err := parseDuration(&d, value, time.Second, "seconds"); time.Duration(d) != want.stored || err != want.err {
			t.Errorf("%s gives %v, %v; want %+v", value, d, err, want)
		}
	}
}
