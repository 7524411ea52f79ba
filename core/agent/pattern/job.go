package pattern

import (
	"cmp"
	"path/filepath"

	"github.com/rowelhq/rowel/core"
)

// JobFile returns the absolute path that a pattern names for the script of a job on a node.
func JobFile(pattern string, job *core.Job, node string) string {
	path := Expand(pattern, Values{
		Job: uint64(job.ID), ArrayJob: uint64(job.ArrayID), ArrayIndex: job.ArrayIndex, InArray: job.ArrayID != 0,
		Name: job.Spec.LaunchName(), User: job.Spec.User, Node: node, Step: BatchStep,
	})
	if filepath.IsAbs(path) {
		return path
	}
	return cmp.Or(job.Spec.WorkDir, "/") + "/" + path // not cleaned: a/../b may cross a link
}

// StreamFile returns the file with a started job's standard output or error, or "" if it names none.
func StreamFile(job *core.Job, stderr bool) string {
	name := job.Spec.Output
	if _, own := core.OwnDescriptor(job.Spec.Error); stderr && job.Spec.Error != "" && !(own && job.Spec.SharesOutput()) {
		name = job.Spec.Error
	}
	if fd, _ := core.OwnDescriptor(name); fd == core.Stderr {
		name = job.Spec.Error
	}
	if _, own := core.OwnDescriptor(name); own || name == "" {
		return ""
	}
	return JobFile(name, job, job.BatchHost())
}
