package parts_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/parts/predict"
	"github.com/rowelhq/rowel/sdk/sdktest"
)

// trained returns a state in which ada's jobs are short, bob's are long, and the longest wait was eight hours.
func trained(t *testing.T) *abi.Data {
	data := new(abi.Data)
	c := sdktest.New().Data(data).Finish(
		job{ID: 1, User: "ada", Elapsed: time.Minute}, job{ID: 2, User: "bob", Elapsed: time.Hour, Waited: 8 * time.Hour})
	propose(t, c, predict.Part(), `{}`)
	if again := propose(t, c, predict.Part(), `{}`); len(again.Plan.State) > 0 {
		t.Errorf("the same jobs changed the state twice: %q", again.Plan.State)
	}
	return data
}

func TestPredictRunsShortJobsFirstUntilOthersHaveAged(t *testing.T) {
	queue := func(waited time.Duration) *sdktest.Cluster {
		return sdktest.New().Nodes(1, 1, 0).Data(trained(t)).Queue(job{ID: 3, User: "bob", Waited: waited}, job{ID: 4, User: "ada"})
	}
	wantStarts(t, propose(t, queue(time.Hour), predict.Part(), `{}`), 4)
	wantStarts(t, propose(t, queue(2*time.Hour), predict.Part(), `{}`), 3)
	wantStarts(t, propose(t, queue(time.Hour), predict.Part(), `{"max_age_seconds": 600}`), 3)
}

func TestPredictRisksLessTheLongerAJobHasWaited(t *testing.T) {
	for waited, want := range map[time.Duration][]uint64{2 * time.Hour: {5, 6}, 5 * time.Hour: {6}, 7 * time.Hour: nil} {
		c := sdktest.New().Nodes(4, 1, 0).Data(trained(t)).Run(job{ID: 9, Limit: 90 * time.Second}, 0).Queue(
			job{ID: 3, Nodes: 4, Waited: waited}, job{ID: 4, User: "bob", Limit: time.Hour},
			job{ID: 5, User: "ada", Limit: time.Hour}, job{ID: 6, User: "new", Limit: 2 * time.Minute})
		wantStarts(t, propose(t, c, predict.Part(), `{}`), want...)
	}
}

func TestPredictEvictsUsersFromAFullState(t *testing.T) {
	data := new(abi.Data)
	c := sdktest.New().Data(data)
	for i := range 5000 {
		c.Finish(job{ID: uint64(i), User: fmt.Sprintf("%0200d", i)})
	}
	propose(t, c, predict.Part(), `{}`)
	if data.Get(fmt.Sprintf("predict/user/%0200d", 4999)) == nil {
		t.Error("the last user has no history")
	}
}

func TestPredictBackfillsWithoutTimeLimits(t *testing.T) {
	for waited, want := range map[time.Duration][]uint64{30 * time.Hour: {5}, 48 * time.Hour: nil} {
		c := sdktest.New().Nodes(4, 1, 0).Data(trained(t)).Run(job{ID: 9}, 0).Queue(
			job{ID: 3, Nodes: 4, Waited: waited}, job{ID: 4, User: "new"}, job{ID: 5, User: "ada"})
		wantStarts(t, propose(t, c, predict.Part(), `{}`), want...)
	}
}
