package api

import (
	"context"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestAttendEndsAtOnceWithoutAJobToKeep(t *testing.T) {
	f := newFixture(t)
	id := f.pending()
	attend := func(id core.JobID) error {
		return errOf(download(asAlice.context(), pipe{}, attachedJobService{f.server}.Attend, &wire.AttendRequest{Job: uint64(id)}))
	}
	coded(t, "a controller that keeps none", attend(id), "")
	f.config.Attend = func(context.Context, core.JobID, func(string) error) error { return errInjected }
	coded(t, "a known job", attend(id), injected)
	coded(t, "an unknown job", attend(99), "")
}
