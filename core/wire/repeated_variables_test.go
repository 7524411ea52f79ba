package wire

import (
	"reflect"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

// withEnvironments returns a job for each line of comma-separated variables, each repeated 1,024 times.
func withEnvironments(lines string) (c core.SubmitJobs) {
	for line := range strings.SplitSeq(lines, "\n") {
		var job core.Submission
		for variable := range strings.SplitSeq(line, ",") {
			job.Payload.Environment = append(job.Payload.Environment, strings.Repeat(variable, 1024))
		}
		c.Jobs = append(c.Jobs, job)
	}
	return c
}

// encodedSize also checks that the command is unchanged, and is decoded as it was.
func encodedSize(t *testing.T, lines string, level uint32) int {
	command := withEnvironments(lines)
	data, err := EncodeCommandFor(command, level)
	if err != nil {
		t.Fatal(err)
	}
	decoded, err := DecodeCommand(data)
	if want := withEnvironments(lines); err != nil || !reflect.DeepEqual(decoded, want) || !reflect.DeepEqual(command, want) {
		t.Fatalf("%.80q changed at level %d (%v)", lines, level, err)
	}
	return len(data)
}

func FuzzRepeatedVariables(f *testing.F) {
	for _, lines := range []string{"a", "a,b\na,c\na,c,d\na\na,c", "a,b\na,", "a,\na,b\na,b"} {
		f.Add(lines)
	}
	f.Fuzz(func(t *testing.T, lines string) {
		encodedSize(t, strings.ToValidUTF8(lines[:min(len(lines), 200)], "?"), FeatureLevel)
	})
}

func TestRepeatedVariablesAreOmitted(t *testing.T) {
	large := strings.Repeat("x", 1024)
	for _, c := range []struct {
		lines string
		level uint32
		kib   int
	}{
		{"a,b,c\na,d,c\na,e,c", FeatureLevel - 1, 5},
		{strings.Repeat(large+"\n", 5) + large, FeatureLevel, 3072},
	} {
		if got := encodedSize(t, c.lines, c.level) >> 10; got != c.kib {
			t.Errorf("%.20q has %d KiB at level %d, want %d", c.lines, got, c.level, c.kib)
		}
	}
}

// Runs are accepted exactly if they fit: the second job keeps one variable, and the first has four.
func FuzzRunsOfVariables(f *testing.F) {
	for _, s := range [][3]uint32{{1, 1, 3}, {1, 2, 2}, {1, 0, 1}, {1, 3, 1}, {1, 1, 1<<32 - 1}, {0, 1, 1}, {2, 1, 1}} {
		f.Add(s[0], s[1], s[2])
	}
	f.Fuzz(func(t *testing.T, job, first, count uint32) {
		command, _ := fromCommand(withEnvironments("a,b,c,d\ne"))
		m := command.GetSubmitJobs()
		m.RepeatedVariables = []*RepeatedVariables{{Job: 1, Count: 1}, {Job: job, First: first, Count: count}}
		_, err := toCommand(command)
		if fits := job == 1 && (first == 1 || first == 2) && count <= 4-first; fits != (err == nil) {
			t.Errorf("%v: %v", m.RepeatedVariables, err)
		}
	})
}
