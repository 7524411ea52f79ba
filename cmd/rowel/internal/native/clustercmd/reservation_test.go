package clustercmd_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
)

func TestReservationIsShownInTheFormOfScontrol(t *testing.T) {
	f := rowel.NewFakeAPI(t)
	f.Spec = []byte(`{"reservations":[{"name":"course","start":"2026-12-01T08:00:00Z","end":"2026-12-01T18:00:00Z","nodes":"n[1-4]","users":["ann"]},` +
		`{"name":"fans","start":"2026-12-24T08:00:00Z","end":"2026-12-26T08:00:00Z","nodes":"ALL","maintenance":true}]}`)
	want := `ReservationName=course StartTime=2026-12-01T08:00:00 EndTime=2026-12-01T18:00:00 Duration=10:00:00
   Nodes=n[1-4] Flags=
   Users=ann Accounts= State=ACTIVE

ReservationName=fans StartTime=2026-12-24T08:00:00 EndTime=2026-12-26T08:00:00 Duration=2-00:00:00
   Nodes=ALL Flags=MAINT
   Users= Accounts= State=INACTIVE
`
	if diff := cmp.Diff(want, f.Run(t, "reservation", "show").OK(t)); diff != "" {
		t.Error(diff)
	}
	f.Run(t, "reservation", "show", "x").Fails(t, core.ExitFailure, `reservation "x" does not exist`)
}
