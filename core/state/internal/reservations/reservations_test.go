package reservations

import (
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state/internal/db"
	"github.com/rowelhq/rowel/core/state/internal/dbtest"
)

func TestRequeuedJobLeavesOnlyAReservationThatAttractedIt(t *testing.T) {
	for name, c := range map[string]struct {
		attracted   bool
		ranIn, left string
	}{
		"named":         {false, "course", "course"},
		"attracted":     {true, "course", ""},
		"updated since": {true, "other", "course"},
	} {
		shared := dbtest.Spec()
		shared.Terms = &core.Terms{Reservation: "course"}
		db.SetOmitted(shared, core.OmittedReservation, c.attracted)
		job := &core.Job{Spec: shared}
		LeaveMagneticReservation(job, c.ranIn)
		dbtest.Want(t, name, job.Spec.On().Reservation, c.left)
		dbtest.Want(t, "its origin", job.Spec.Origin, nil)
		dbtest.Want(t, "the spec of earlier views", shared.On().Reservation, "course")
	}
}
