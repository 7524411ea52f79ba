package api

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestStatusCountsOnlyStatesThatHaveJobsAndWarnsIfStale(t *testing.T) {
	f := newFixture(t)
	f.pending()
	status := valueOf(ask(asAlice, clusterService{f.server}.Status, &wire.StatusRequest{}))
	same(t, "jobs", status.Jobs, map[string]uint32{"PENDING": 1})
	sameList(t, "warnings", status.Warnings)
	f.config.SyncedAt = func() time.Time { return time.Time{} }
	same(t, "warnings of a stale state", len(valueOf(ask(asAlice, clusterService{f.server}.Status, &wire.StatusRequest{})).Warnings), 1)
}

func TestCallerStatusReportsPrivacyBelowOperators(t *testing.T) {
	f := newFixture(t)
	f.showOthers(core.OthersHidden)
	for caller, want := range map[identity]string{asAlice: core.OthersHidden, asOperator: ""} {
		same(t, caller.User, clusterService{f.server}.callerStatus(caller).Caller.OthersJobs, want)
	}
}
