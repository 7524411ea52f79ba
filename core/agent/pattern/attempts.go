package pattern

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/rowelhq/rowel/core"
)

const maxFileName = 255 // NAME_MAX

// EarlierFile returns the hidden path to which a later attempt of a job moves an output file.
func EarlierFile(path string, job core.JobID, attempt uint32) string {
	dir, name := filepath.Split(path)
	suffix := fmt.Sprintf(".%d-%d", job, attempt)
	if len("."+name+suffix) > maxFileName {
		name = fmt.Sprintf("%x", sha256.Sum256([]byte(name)))
	}
	return dir + "." + name + suffix
}

// WithEarlierFiles returns the record of an attempt, naming the files to which a later attempt has moved its output.
func WithEarlierFiles(attempt, later *core.Job) *core.Job {
	if later.Spec.On().Append {
		return attempt
	}
	moved := func(name string) string {
		path := JobFile(name, attempt, attempt.BatchHost())
		_, isOwn := core.OwnDescriptor(name)
		if name == "" || isOwn || path == "/dev/null" || path != JobFile(name, later, later.BatchHost()) {
			return name
		}
		return escape(EarlierFile(path, attempt.ID, later.Attempt-1))
	}
	job, spec := *attempt, *attempt.Spec
	spec.Output, spec.Error = moved(spec.Output), moved(spec.Error)
	job.Spec = &spec
	return &job
}

// escape returns a pattern that expands to a path.
func escape(path string) string {
	return strings.NewReplacer(`\`, `\\`, "%", `\%`).Replace(path)
}

// NamesOneJob reports whether no other job has the same file for a pattern.
func NamesOneJob(pattern string, job *core.Job) bool {
	if strings.Contains(pattern, `\`) {
		return false
	}
	has := map[byte]bool{}
	replace(pattern, func(letter byte, _ int) (string, bool) {
		has[letter] = true
		return "", true
	})
	namesElement := has['A'] && (job.ArrayID == 0 || has['a'])
	return has['j'] || has['J'] || namesElement
}
