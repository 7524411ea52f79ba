package simulation

import (
	"testing"

	"github.com/rowelhq/rowel/core"
)

// Each user may have two jobs of the QOS q.
var twoSubmitted = block(`qos "q"`, limits("per_user { submitted = 2 }")) + `qos "free" {}` + "\n"

func TestSubmissionAtACountLimitWaitsForRoom(t *testing.T) {
	pair := testJob{qos: "q", run: week, indices: []uint32{1, 2}}
	bobsPair := testJob{user: "bob", qos: "q", run: 3 * week, indices: []uint32{1, 2}}
	runWaitCases(t, map[string]waitCase{
		"in order": {
			spec: twoSubmitted,
			jobs: []testJob{{qos: "q", run: week}, {qos: "q", run: 2 * week}, pair, {qos: "q", submit: day}},
			want: waits{0, 0, 2 * week, 2 * week, 20 * day},
		},
		"each user apart": {
			spec: twoSubmitted,
			jobs: []testJob{bobsPair, pair, {user: "bob", qos: "q"}, {qos: "q"}},
			want: waits{0, 0, 0, 0, 3 * week, week},
		},
		"too large for the limit": {
			spec: twoSubmitted,
			jobs: []testJob{{qos: "q", indices: []uint32{1, 2, 3}}},
			want: waits{Refused, Refused, Refused},
		},
		"after a cancellation": {
			spec: twoSubmitted,
			jobs: []testJob{{qos: "q", held: true, cancel: week, indices: []uint32{1, 2}}, {qos: "q"}},
			want: waits{NeverStarted, NeverStarted, week},
		},
		"with its dependent": {
			spec: twoSubmitted,
			jobs: []testJob{pair, {qos: "q", run: week}, {qos: "free", after: dependsOn(core.AfterOK, 1)}},
			want: waits{0, 0, week, 2 * week},
		},
		"with a dependent at its own limit": {
			spec: twoSubmitted,
			jobs: []testJob{
				bobsPair, pair, {qos: "q", run: week}, {user: "bob", qos: "q", after: dependsOn(core.AfterOK, 2)},
			},
			want: waits{0, 0, 0, 0, week, 3 * week},
		},
		"beside a singleton": {
			spec: twoSubmitted,
			jobs: []testJob{pair, {qos: "q"}, {user: "bob", qos: "free", after: dependsOn(core.Singleton, 1)}},
			want: waits{0, 0, week, 0},
		},
		"noted once": {
			spec:  twoSubmitted,
			jobs:  []testJob{pair, {qos: "q", terms: core.Terms{Reservation: "gone"}}},
			want:  waits{0, 0, week},
			notes: []Count{{Text: "their reservations are unknown, so they run outside of one", Jobs: 1}},
		},
	})
}
