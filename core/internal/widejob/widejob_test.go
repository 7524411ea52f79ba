package widejob

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

func TestFoldingKeepsPlacementsAndTheirOrder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for round := range 300 {
		job := &core.Job{ID: 1, State: core.JobRunning, Spec: &core.JobSpec{}}
		formats := []string{"n%d", "n%02d", "r%d-gpu", "10.0.0.%d"}[:1+round%4]
		var names []string
		for _, number := range random.Perm(120)[:1+random.IntN(100)] {
			names = append(names, fmt.Sprintf(formats[random.IntN(len(formats))], number))
		}
		if round%3 < 2 {
			slices.SortFunc(names, []func(a, b string) int{core.CompareHosts, strings.Compare}[round%3])
		}
		for i, name := range names {
			job.Placements = append(job.Placements, core.Placement{Node: name, Tasks: uint32(i / 60)})
		}
		news := &wire.StepJob{Record: wire.FromJob(job)}
		news.Runs, news.Record.Placements = Fold(news.GetRecord().GetPlacements()), nil
		if got, err := Unfold(news); err != nil || !reflect.DeepEqual(got.Placements, job.Placements) {
			t.Fatalf("round %d: %v became %v: %v", round, names, news.GetRuns(), err)
		}
		if round%3 < 2 && len(news.GetRuns()) > 2 {
			t.Errorf("round %d: sorted nodes take %d runs", round, len(news.GetRuns()))
		}
	}
}
