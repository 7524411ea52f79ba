package plugin

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/sdk/abi"
)

func TestScoresAndPreferencesMustFitTheirRequest(t *testing.T) {
	one, prefer := []float64{1}, func(job uint64, scores ...float64) abi.GateAnswer {
		return abi.GateAnswer{Preferred: []abi.Preference{{Jobs: []uint64{job}, Scores: scores}}}
	}
	for _, c := range []struct {
		scoring bool
		answer  abi.GateAnswer
		want    string
	}{
		{true, abi.GateAnswer{Scores: one}, ""},
		{true, abi.GateAnswer{}, "0 scores and 0 verdicts for 1 jobs"},
		{true, abi.GateAnswer{Scores: one, Deferred: []abi.Deferral{{}}}, "1 scores and 1 verdicts"},
		{false, abi.GateAnswer{Scores: one}, "the request is not for scores"},
		{false, prefer(7, 1, 2), ""},
		{false, prefer(7, 1), "1 scores for 2 nodes"},
		{false, prefer(8, 1, 2), "job 8 is preferred, but"},
	} {
		err := checkGateAnswer(&abi.GateRequest{Scoring: c.scoring, Jobs: []abi.GateJob{{ID: 7}}, Nodes: make([]abi.GateNode, 2)}, &c.answer)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
