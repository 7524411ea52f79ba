package core

import (
	"slices"
	"strings"
)

// Columns holds the values that Slurm's sacct printed for an imported job or step, where the record has no field for
// them. Each is a NUL, a name, "=" and the value.
type Columns string

// AppendColumn appends one value to the bytes of a Columns. The value must have no NUL.
func AppendColumn(to []byte, name, value string) []byte {
	return append(append(append(append(to, 0), name...), '='), value...)
}

// Get returns a column's value.
func (c Columns) Get(name string) (value string, found bool) {
	_, rest, found := strings.Cut(string(c), "\x00"+name+"=")
	value, _, _ = strings.Cut(rest, "\x00")
	return value, found
}

// WithoutCommandLine returns the columns without SubmitLine, which may hold secrets.
func (c Columns) WithoutCommandLine() Columns {
	const mark = "\x00SubmitLine="
	line, _ := c.Get("SubmitLine")
	if line == "" {
		return c
	}
	return Columns(strings.Replace(string(c), mark+line, mark, 1)) // an imported record always has a column
}

// Resources returns only the columns that say what was requested and allocated. It is empty only if c is.
func (c Columns) Resources() Columns {
	if c == "" {
		return ""
	}
	allocated, _ := c.Get("AllocTRES")
	requested, _ := c.Get("ReqTRES")
	return Columns(AppendColumn(AppendColumn(nil, "AllocTRES", allocated), "ReqTRES", requested))
}

// Imported returns the columns of a job that ran under Slurm, and "" for any other. Only the history has such jobs.
func (j *Job) Imported() Columns { return j.PlacedBy().Imported }

// WithoutSuperseded removes each imported record whose ID also has a record of Rowel's own, or a later imported one.
// It modifies jobs.
func WithoutSuperseded(jobs []*Job) []*Job {
	newest := make(map[JobID]*Job, len(jobs))
	for _, job := range jobs {
		other := newest[job.ID]
		if other == nil || job.Imported() == "" || other.Imported() != "" && job.SubmittedAt.After(other.SubmittedAt) {
			newest[job.ID] = job
		}
	}
	return slices.DeleteFunc(jobs, func(job *Job) bool { return job.Imported() != "" && newest[job.ID] != job })
}
