package client

import (
	"errors"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// expandRows returns the job of each row.
func expandRows(templates []*core.Job, rows *wire.JobRows) ([]*core.Job, error) {
	n := len(rows.Templates)
	if len(rows.IdDeltas) != n || len(rows.SubmittedDeltas) != n || len(rows.Priorities) != n || len(rows.Names) != n {
		return nil, decodeError(errors.New("the lists of the job rows differ in length"))
	}
	jobs, values := make([]*core.Job, n), make([]core.Job, n)
	var id, submitted int64
	for i := range n {
		if uint64(rows.Templates[i]) >= uint64(len(templates)) || uint64(rows.Names[i]) >= uint64(len(rows.NameTable)) {
			return nil, decodeError(errors.New("a job row has an unknown template or name"))
		}
		template, name := templates[rows.Templates[i]], rows.NameTable[rows.Names[i]]
		if template.Spec.Name != name { // the following rows with this name share the copy
			spec := *template.Spec
			spec.Name, template.Spec = name, &spec
		}
		id, submitted = id+rows.IdDeltas[i], submitted+rows.SubmittedDeltas[i]
		job := &values[i]
		*job = *template
		job.ID, job.Priority = core.JobID(id), rows.Priorities[i]
		if submitted != 0 {
			job.SubmittedAt = time.Unix(0, submitted).UTC()
		}
		jobs[i] = job
	}
	return jobs, nil
}
