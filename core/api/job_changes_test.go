package api

import (
	"fmt"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestCursorsNeverHideAChange(t *testing.T) {
	type poll struct {
		leader          int
		term            uint64
		state, forecast byte
		entry, now      float64 // seconds
		unchanged       bool    // since the cursor of the previous poll
	}
	first := poll{term: 1, state: 1, entry: 90, now: 95}
	second := poll{term: 1, state: 2, entry: 100.1, now: 101.5}
	for name, polls := range map[string][]poll{
		"nothing changes": {first, {term: 1, state: 1, entry: 90, now: 95, unchanged: true}},
		"within one second": {
			first,
			{term: 1, state: 2, entry: 100.1, now: 100.2},
			{term: 1, state: 3, entry: 100.3, now: 100.4},
			{term: 1, state: 3, entry: 100.3, now: 101},
			{term: 1, state: 3, entry: 100.3, now: 101, unchanged: true},
		},
		"late commit":      {first, second, {term: 1, state: 3, entry: 100.2, now: 109}},
		"clock goes back":  {first, second, {term: 1, state: 3, entry: 100.1, now: 50}},
		"new estimate":     {first, second, {term: 1, state: 2, forecast: 1, entry: 100.1, now: 101.6}},
		"slow next leader": {first, second, {leader: 1, term: 2, state: 4, entry: 100.1, now: 50}},
		"leader returns": {
			first,
			{leader: 1, term: 2, state: 2, entry: 100.1, now: 100.2},
			{leader: 1, term: 2, state: 3, entry: 100.3, now: 105},
			{term: 3, state: 4, entry: 100.3, now: 99},
		},
	} {
		var clocks [2]changeClock
		var cursor int64
		for i, p := range polls {
			at := func(seconds float64) time.Time { return time.UnixMilli(int64(seconds * 1000)) }
			since, next := clocks[p.leader].observe(listEdition{p.term, [32]byte{p.state}, [32]byte{p.forecast}}, at(p.entry), at(p.now))
			if cursor >= since != p.unchanged || next > int64(p.now) {
				t.Errorf("%s, poll %d with cursor %d: unchanged since %d, next cursor %d", name, i, cursor, since, next)
			}
			cursor = next
		}
	}
}

func TestTimeChangesTheJobListOnlyIfPrioritiesMove(t *testing.T) {
	for _, c := range []struct {
		age         uint32
		jobs, moves bool
	}{{1, true, true}, {0, true, false}, {1, false, false}} {
		f := newFixture(t)
		f.respecify(func(s *core.ClusterSpec) { s.Priority.Age = c.age })
		if c.jobs {
			f.pending()
		}
		now := time.Now()
		same(t, fmt.Sprint(c), forecastDigest(f.view(), nil, now) != forecastDigest(f.view(), nil, now.Add(priorityPeriod)), c.moves)
	}
}
