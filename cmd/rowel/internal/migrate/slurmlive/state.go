package slurmlive

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
)

// Environment returns the variables that slurmctld has saved for a batch job or an array. Its file has their number, and
// then each with a final NUL.
func (s Settings) Environment(id core.JobID) ([]string, error) {
	path := fmt.Sprintf("%s/hash.%d/job.%d/environment", s["statesavelocation"], id%10, id)
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	variables := strings.Split(string(data[min(4, len(data)):]), "\x00")
	if len(data) < 4 || int(binary.NativeEndian.Uint32(data)) != len(variables)-1 {
		return nil, fmt.Errorf("unknown format of %s", path)
	}
	return slices.DeleteFunc(variables, func(v string) bool { return !strings.Contains(v, "=") }), nil
}

// JobState has the scripts' arguments from slurmctld's file job_state. The records' layout changes with each release, so
// it relies only on the header, on how strings are packed, and on the arguments following the job's ID and command line.
type JobState struct {
	data    []byte
	savedAt int64
	nextID  core.JobID
	offsets map[string][]int // of the string arrays, by their words joined with spaces
}

// ParseJobState returns nil for an unknown format.
func ParseJobState(data []byte) *JobState {
	data, known := bytes.CutPrefix(data, []byte("\x00\x00\x00\x11PROTOCOL_VERSION\x00"))
	if !known || len(data) < 14 {
		return nil
	}
	s := &JobState{data[14:], int64(binary.BigEndian.Uint64(data[2:])), core.JobID(binary.BigEndian.Uint32(data[10:])), map[string][]int{}}
	for at := range len(s.data) - 4 {
		if key := strings.Join(unpackStrings(s.data[at:]), " "); key != "" {
			s.offsets[key] = append(s.offsets[key], at)
		}
	}
	return s
}

// unpackStrings returns the array at the start of data, or nil: a count, and then each string's size, bytes and NUL.
func unpackStrings(data []byte) (words []string) {
	for count, rest := int(binary.BigEndian.Uint32(data)), data[4:]; len(words) < count; {
		size := bytes.IndexByte(rest[min(4, len(rest)):], 0) + 1
		if size == 0 || size != int(binary.BigEndian.Uint32(rest)) {
			return nil
		}
		words, rest = append(words, string(rest[4:3+size])), rest[4+size:]
	}
	return words
}

// Lacks reports whether a job may be newer than the file.
func (s *JobState) Lacks(id core.JobID, submitted time.Time) bool {
	return s != nil && (submitted.Unix() > s.savedAt || submitted.Unix() == s.savedAt && id >= s.nextID)
}

// Argv returns the script and arguments that Slurm prints as joined, for a job that the file does not lack. It returns nil
// unless all arrays that can be this job's agree.
func (s *JobState) Argv(id core.JobID, submitLine, joined string) (argv []string) {
	from := 0
	for _, at := range s.offsets[joined] {
		before, words := s.data[from:at], unpackStrings(s.data[at:])
		from = at
		if len(s.offsets[joined]) > 1 && !(bytes.Contains(before, binary.BigEndian.AppendUint32(nil, uint32(id))) && bytes.Contains(before, []byte(submitLine))) {
			continue
		}
		if argv != nil && !slices.Equal(argv, words) {
			return nil
		}
		argv = words
	}
	return argv
}
