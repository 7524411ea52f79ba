package batch

import (
	"strings"
	"testing"
	"time"
)

func hintsOf(directive string, environment ...string) (*Request, error) {
	r := New(time.Time{})
	settings, err := Directives([]byte("#!/bin/sh\n#SBATCH " + directive + "\n"))
	if err == nil {
		err = r.Apply(settings)
	}
	if err == nil {
		err = r.ApplyHintVariables("SBATCH", environment)
	}
	return r, err
}

func TestHintOptions(t *testing.T) {
	for _, c := range []struct{ directive, variable, want string }{
		{"--policy-hint b=1 --policy-hint=a=x,y=z --policy-hint b=2", "", "a=x,y=z b=2"},
		{"--switches=2@1:30 --segment 4", "", "segment=4 switches-wait=90 switches=2"},
		{"--switches=2@0", "SBATCH_REQ_SWITCH=3", "switches-wait=0 switches=3"},
		{"--switches=1", "SBATCH_WAIT4SWITCH=UNLIMITED", "switches-wait=2147483647 switches=1"},
		{"--switches=0", "", `--switches: invalid switches "0"`},
		{"--policy-hint a", "", "--policy-hint: policy hint a has no value"},
		{"--policy-hint 'a b=1'", "", "--policy-hint: invalid policy hint key"},
		{"--policy-hint a=" + strings.Repeat("x", 257), "", "--policy-hint: policy hint a is 257 bytes long"},
		{"", "SBATCH_SEGMENT_SIZE=x", "SBATCH_SEGMENT_SIZE: invalid segment"},
	} {
		r, err := hintsOf(c.directive, c.variable)
		got := strings.Join(r.terms.Hints, " ")
		if err == nil && got != c.want || err != nil && !strings.HasPrefix(err.Error(), c.want) {
			t.Errorf("%s %s: got %q, %v; want %q", c.variable, c.directive, got, err, c.want)
		}
	}
}

func FuzzHintOptions(f *testing.F) {
	f.Add("--switches=2@1-0 --policy-hint a=b")
	f.Fuzz(func(t *testing.T, directive string) {
		if r, err := hintsOf(directive); err == nil && r.terms.Hints.Validate() != nil {
			t.Errorf("accepted invalid hints %q", r.terms.Hints)
		}
	})
}
