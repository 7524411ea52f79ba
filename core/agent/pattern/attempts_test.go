package pattern

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
)

func TestEarlierFilesAreHiddenAndDistinct(t *testing.T) {
	if got := EarlierFile("/a/slurm-7.out", 7, 1); got != "/a/.slurm-7.out.7-1" {
		t.Errorf("got %s", got)
	}
	long := "/a/" + strings.Repeat("x", 251)
	out, errors := EarlierFile(long+".out", 7, 1), EarlierFile(long+".err", 7, 1)
	if out == errors || len(filepath.Base(out)) > maxFileName {
		t.Errorf("long names become %s and %s", out, errors)
	}
}

func TestRecordOfAnEarlierAttemptNamesItsMovedFiles(t *testing.T) {
	attempt := func(number uint32, node, output string) *core.Job {
		return &core.Job{ID: 7, Attempt: number, Placements: []core.Placement{{Node: node}}, Spec: &core.JobSpec{WorkDir: `/50%j\`, Output: output}}
	}
	for output, want := range map[string]string{"%j": `/50%j\/.7.7-1`, "%N": `/50%j\/n1`, "/dev/null": "/dev/null", "": ""} {
		if got := StreamFile(WithEarlierFiles(attempt(1, "n1", output), attempt(2, "n2", output)), false); got != want {
			t.Errorf("%q: got %s, want %s", output, got, want)
		}
	}
}

func TestNamesOneJob(t *testing.T) {
	for pattern, want := range map[string][2]bool{ // of a job, and of an array's element
		"%j": {true, true}, "%A_%4a": {true, true}, "%A": {true, false}, "%a": {}, "%x": {}, "%%j": {}, `\%j`: {},
	} {
		if got := [2]bool{NamesOneJob(pattern, &core.Job{}), NamesOneJob(pattern, &core.Job{ArrayID: 1})}; got != want {
			t.Errorf("%s: got %v, want %v", pattern, got, want)
		}
	}
}
