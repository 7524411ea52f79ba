package slurmlive

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// packed encodes numbers and strings as slurmctld does.
func packed(values ...any) (data []byte) {
	for _, value := range values {
		if text, isText := value.(string); isText {
			data = append(binary.BigEndian.AppendUint32(data, uint32(len(text)+1)), text+"\x00"...)
		} else {
			data = binary.BigEndian.AppendUint32(data, uint32(value.(int)))
		}
	}
	return data
}

// jobStateFile was saved at second 50, before job 900.
func jobStateFile() []byte {
	return append(append(packed("PROTOCOL_VERSION"), 42, 0), packed(0, 50, 900,
		701, "sbatch s a b", 2, "/s", "a b",
		702, 703, "sbatch s a b", 3, "/s", "a", "b",
		703, "sbatch s a b", 2, "/s", "a b")...)
}

func TestArgumentsAreCertainOrAbsent(t *testing.T) {
	s := ParseJobState(jobStateFile())
	for id, want := range map[core.JobID]string{701: `["/s" "a b"]`, 702: `["/s" "a" "b"]`, 703: "[]", 704: "[]"} {
		if got := fmt.Sprintf("%q", s.Argv(id, "sbatch s a b", "/s a b")); got != want {
			t.Errorf("job %d has %s, want %s", id, got, want)
		}
	}
	for job, want := range map[[2]int64]bool{{899, 50}: false, {900, 50}: true, {1, 51}: true, {5000, 49}: false} {
		if s.Lacks(core.JobID(job[0]), time.Unix(job[1], 0)) != want {
			t.Errorf("ID and time %v: want %v", job, want)
		}
	}
}

func TestTruncatedEnvironmentIsRefused(t *testing.T) {
	dir, file := t.TempDir(), append(binary.NativeEndian.AppendUint32(nil, 2), "A=1\nB=2\x00C=\x00"...)
	for size := range len(file) + 1 {
		if err := errors.Join(os.MkdirAll(dir+"/hash.2/job.12", 0o700), os.WriteFile(dir+"/hash.2/job.12/environment", file[:size], 0o600)); err != nil {
			t.Fatal(err)
		}
		got, err := Settings{"statesavelocation": dir}.Environment(12)
		if (err == nil) != (size == len(file)) || err == nil && strings.Join(got, "|") != "A=1\nB=2|C=" {
			t.Errorf("%d bytes: %q, %v", size, got, err)
		}
	}
}

func FuzzJobState(f *testing.F) {
	f.Add(jobStateFile(), "/s a b")
	f.Fuzz(func(t *testing.T, data []byte, joined string) {
		if s := ParseJobState(data); s != nil {
			if argv := s.Argv(701, "", joined); argv != nil && strings.Join(argv, " ") != joined {
				t.Errorf("%q is not %q", argv, joined)
			}
		}
	})
}
