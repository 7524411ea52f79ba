package parts_test

import (
	"encoding/json"
	"slices"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/parts"
	"github.com/rowelhq/rowel/sdk/parts/fair"
	"github.com/rowelhq/rowel/sdk/parts/predict"
	"github.com/rowelhq/rowel/sdk/parts/topology"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

type job = sdktest.Job

func propose(t *testing.T, c *sdktest.Cluster, main parts.Part, config string) *sdktest.Result {
	t.Helper()
	return sdktest.Propose(t, c, parts.Policy(sdk.Info{}, main, parts.PackGPU(), topology.Part()), config)
}

func wantStarts(t *testing.T, r *sdktest.Result, want ...uint64) {
	t.Helper()
	if got := slices.Sorted(slices.Values(r.Started())); !slices.Equal(got, want) {
		t.Errorf("started %d, want %d", got, want)
	}
}

func TestPriorityAndPackingCompose(t *testing.T) {
	c := sdktest.New().Nodes(2, 1, 0).Offer("gpu:1", 0).Queue(job{ID: 1}, job{ID: 2, Waited: time.Hour})
	propose(t, c, parts.Priority(), `{}`).Starts(2, 0)
	propose(t, c, parts.Priority(), `{"pack-gpu": {}}`).Starts(2, 1)
}

func TestContradictoryConfigurationsAreRefused(t *testing.T) {
	policy := parts.Policy(sdk.Info{}, parts.Priority(), parts.PackGPU(), fair.Part(), predict.Part(), topology.Part())
	if !json.Valid([]byte(policy.ConfigSchema)) {
		t.Errorf("invalid schema: %s", policy.ConfigSchema)
	}
	for _, config := range []string{
		`{"pack-gpu": {}, "placement": "worst-fit"}`,
		`{"fair": {"users": {"ada": {"quota": {"cpus": 2}, "max": {"cpus": 1}}}}}`,
		`{"predict": {"min_age_seconds": 2, "max_age_seconds": 1}}`,
	} {
		if sdk.SetUp(policy, []byte(config)) == nil {
			t.Errorf("accepted %s", config)
		}
	}
}
