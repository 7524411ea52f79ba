package clustercmd_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestEventsAreLines(t *testing.T) {
	want := "2026-12-01T12:00:00 job        7            RUNNING     alice@main on n[1-2]\n" +
		"2026-12-01T12:00:00 node       n2           DRAINED     replacing the fan\n"
	if diff := cmp.Diff(want, rowel.Populated(t).Run(t, "events").OK(t)); diff != "" {
		t.Error(diff)
	}
}
