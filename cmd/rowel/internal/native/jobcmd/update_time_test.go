package jobcmd

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestRelativeTimeLimits(t *testing.T) {
	running := func(limit time.Duration) *core.Job {
		return &core.Job{State: core.JobRunning, Spec: &core.JobSpec{TimeLimit: limit}}
	}
	hour := []*core.Job{running(time.Hour)}
	for _, test := range []struct {
		text string
		jobs []*core.Job
		want time.Duration // 0: refused
	}{
		{"+30", hour, 90 * time.Minute},
		{"+1-0", hour, 25 * time.Hour},
		{"-59:00", hour, time.Minute},
		{"-60", hour, 0},
		{"+5", []*core.Job{running(core.Unlimited)}, 0},
		{"+5", []*core.Job{running(time.Hour), running(time.Minute)}, 0},
	} {
		difference, relative, err := parseTimeChange(test.text)
		if err != nil || !relative {
			t.Fatalf("%s: relative %v, %v", test.text, relative, err)
		}
		got, err := shiftedLimit(core.JobRef{ID: 7}, test.jobs, difference)
		if (err != nil) != (test.want == 0) || err == nil && *got != test.want {
			t.Errorf("%s: got %v, %v; want %v", test.text, got, err, test.want)
		}
	}
}

func FuzzParseTimeChange(f *testing.F) {
	for _, seed := range []string{"10", "+10", "-1-2:3", "+0", "+-1", "-UNLIMITED", "+"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		value, relative, err := parseTimeChange(text)
		if err == nil && (relative && value == 0 || !relative && value < 0 || value.Abs() > core.MaxTimeLimit) {
			t.Errorf("%q is %v, relative: %v", text, value, relative)
		}
	})
}
