package pattern

import (
	"strings"
	"testing"
)

var (
	script = Values{Job: 42, Name: "my job", User: "alice", Node: "n1", Step: BatchStep}
	task   = Values{
		Job: 45, ArrayJob: 42, ArrayIndex: 17, InArray: true,
		Name: "my job", User: "alice", Node: "n2", NodeIndex: 1, Task: 5, Step: "3",
	}
)

func TestExpand(t *testing.T) {
	tests := []struct {
		pattern, ofScript, ofTask string
		perTask                   bool
	}{
		{"slurm-%j.out", "slurm-42.out", "slurm-45.out", false},
		{"%A_%a", "42_4294967294", "42_17", false},
		{"%b %2b", "4 04", "7 07", false},
		{"%6j %4A %3a", "000042 0042 4294967294", "000045 0042 017", false},
		{"%J %3J", "42 042", "45.3 045.3", false},
		{"%s %3s", "batch batch", "3 003", false},
		{"%x-%9u", "my job-alice", "my job-alice", false},
		{"%N", "n1", "n2", true},
		{"%2n", "00", "01", true},
		{"a%03tb", "a000b", "a005b", true},
		{"100%%", "100%", "100%", false},
		{"%%t", "%t", "%t", false},
		{"%99999999999999999999j", "0000000042", "0000000045", false},
		{"%q %3q %", "%q %3q %", "%q %3q %", false},
		{"%12", "%12", "%12", false},
		{`c-\%j-%t`, "c-%j-%t", "c-%j-%t", false},
		{`d-\\%j\`, `d-\%j`, `d-\%j`, false},
		{"", "", "", false},
	}
	for _, test := range tests {
		if got := Expand(test.pattern, script); got != test.ofScript {
			t.Errorf("%q for a script is %q, want %q", test.pattern, got, test.ofScript)
		}
		if got := Expand(test.pattern, task); got != test.ofTask {
			t.Errorf("%q for a task is %q, want %q", test.pattern, got, test.ofTask)
		}
		if got := PerTask(test.pattern); got != test.perTask {
			t.Errorf("PerTask(%q) = %v", test.pattern, got)
		}
	}
}

func FuzzExpand(f *testing.F) {
	for _, seed := range []string{"slurm-%j.out", "%A_%4a", "%%%", "%", "%9999999999t", "%é", "\xff%\xff", `\%t`} {
		f.Add(seed)
	}
	other := task
	other.Node, other.NodeIndex, other.Task = "n3", 2, 6
	f.Fuzz(func(t *testing.T, pattern string) {
		got := Expand(pattern, task)
		if !strings.ContainsAny(pattern, `%\`) && got != pattern {
			t.Errorf("%q has no symbols but became %q", pattern, got)
		}
		if len(got) > (len(pattern)+1)*maxWidth {
			t.Errorf("%q grew to %d bytes", pattern, len(got))
		}
		if differs := Expand(pattern, other) != got; differs != PerTask(pattern) {
			t.Errorf("%q: differs between tasks: %v, PerTask: %v", pattern, differs, PerTask(pattern))
		}
	})
}
