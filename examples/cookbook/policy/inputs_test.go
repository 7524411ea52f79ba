package policy

import (
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

func TestCarbonDefersFlexibleJobs(t *testing.T) {
	propose := func(feed string, age time.Duration) *sdktest.Result {
		flexible := map[string]string{"flexible": "yes"}
		return sdktest.Propose(t, sdktest.New().Nodes(1, 8, 0).Queue(
			sdktest.Job{ID: 1, Hints: flexible}, sdktest.Job{ID: 2}, sdktest.Job{ID: 3, Hints: flexible, Waited: 25 * time.Hour},
		).Data(new(abi.Data).PutFeed("carbon", []byte(feed), sdktest.Now-age.Milliseconds())), Carbon, "")
	}
	propose(`{"grams_per_kwh": 410}`, 0).Defers(1, "above 300 g/kWh").Starts(2, 0).Starts(3, 0)
	propose(`{"grams_per_kwh": 410}`, 3*time.Hour).Starts(1, 0)
	propose(`{"grams_per_kwh": 120}`, 0).Starts(1, 0)
	propose(`<html>`, 0).Starts(1, 0)
}

func TestSiteFactorPutsProductionFirst(t *testing.T) {
	sdktest.Propose(t, sdktest.New().Nodes(1, 1, 0).Queue(
		sdktest.Job{ID: 1, Priority: 500, Account: "weather"}, sdktest.Job{ID: 2, Account: "weather", QOS: "production"},
	), SiteFactor, "").Starts(2, 0)
}

func TestSharedLicensesCountsOutsideUse(t *testing.T) {
	result := sdktest.Propose(t, sdktest.New().Nodes(1, 16, 0).Quota("license", "matlab", "", "licenses", 10, 2).Queue(
		sdktest.Job{ID: 1, Licenses: "matlab:2", Count: 4}, sdktest.Job{ID: 2, Licenses: "matlab:2"}, sdktest.Job{ID: 3},
	).Data(new(abi.Data).PutFeed("licenses", []byte(`{"matlab": 3}`), sdktest.Now)), SharedLicenses, "")
	if got := result.Defers(2, "too few matlab licenses").Started(); !slices.Equal(got, []uint64{1, 1, 3}) {
		t.Errorf("started %v", got)
	}
}

func TestLeastLoadedFollowsTheMeasuredLoad(t *testing.T) {
	sdktest.Propose(t, sdktest.New().Nodes(4, 8, 0).Load(1, 7).Load(2, 2).Load(3, 0.5).Queue(
		sdktest.Job{ID: 1, CPUs: 4}, sdktest.Job{ID: 2},
	), LeastLoaded, "").Starts(1, 3).Starts(2, 2)
}
