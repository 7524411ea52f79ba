package verify

import (
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move"
	"github.com/rowelhq/rowel/core"
)

func TestOnlyClearInversionsOfTheOrderCount(t *testing.T) {
	const base = core.BasePriority
	for name, c := range map[string]struct {
		places []place
		want   string
	}{
		"the same order":     {[]place{{1, 900, base + 900}, {2, 500, base + 400}, {3, 950, base + 990}}, ""},
		"first come":         {[]place{{1, 4000, base}, {2, 3999, base}}, ""},
		"nearly tied":        {[]place{{1, 502, base + 500}, {2, 500, base + 503}}, ""},
		"reversed":           {[]place{{1, 900, base + 100}, {2, 500, base + 500}}, "job 2"},
		"only Slurm ranks":   {[]place{{1, 100, base}, {2, 900, base}}, "job 1"},
		"only Rowel ranks":   {[]place{{1, 100, base}, {2, 100, base + 900}}, "job 2"},
		"one falls far back": {[]place{{1, 900, base}, {2, 500, base + 500}, {3, 400, base + 400}}, "job 1"},
	} {
		got := ""
		for _, d := range compareOrder(c.places, 5) {
			got += d.Subject
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAnArrayHasItsHighestPriority(t *testing.T) {
	jobs := parseQueue("7 0 JobHeldUser\n7 90 ReqNodeNotAvail, Reserved for maintenance\n7 80 Priority\n\n", queued{})
	if len(jobs) != 1 || jobs[7].Priority != 90 || move.IsPermanent(jobs[7].reason) {
		t.Errorf("got %v", jobs)
	}
}

func TestStaleFairShareIsRecognized(t *testing.T) {
	for shares, want := range map[string]bool{
		"": false, "900|0.900000|0.5|a|u\n100|0.100000|1.0|a|v\n": false, "0|0.000000|1.0|a|v\n": false,
		"900|0.500000|0.5|a|u\n100|0.500000|1.0|a|v\n": true, "0||0.000000|a|u\n": true, "0|0|1|a|u\n0|0|1|a|u\n": true,
	} {
		if isStale(shares) != want {
			t.Errorf("%q: want %v", shares, want)
		}
	}
}
