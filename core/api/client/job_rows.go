package client

import (
	"errors"
	"sync"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// rowsPerChunk rows go to one goroutine. The time goes into page faults, which CPUs can take in parallel.
const rowsPerChunk = 2048

// expandRows returns the job of each row.
func expandRows(templates []*core.Job, rows *wire.JobRows) ([]*core.Job, error) {
	n := len(rows.Templates)
	if len(rows.IdDeltas) != n || len(rows.SubmittedDeltas) != n || len(rows.Priorities) != n || len(rows.Names) != n {
		return nil, decodeError(errors.New("the lists of the job rows differ in length"))
	}
	jobs := make([]*core.Job, n)
	var chunks sync.WaitGroup
	defer chunks.Wait()
	var id, submitted int64
	for first := 0; first < n; first += rowsPerChunk {
		end, idBefore, submittedBefore := min(first+rowsPerChunk, n), id, submitted
		for i := first; i < end; i++ {
			if uint64(rows.Templates[i]) >= uint64(len(templates)) || uint64(rows.Names[i]) >= uint64(len(rows.NameTable)) {
				return nil, decodeError(errors.New("a job row has an unknown template or name"))
			}
			id, submitted = id+rows.IdDeltas[i], submitted+rows.SubmittedDeltas[i]
		}
		expand := func() { expandChunk(jobs[first:end], first, templates, rows, idBefore, submittedBefore) }
		if end == n {
			expand()
		} else {
			chunks.Go(expand)
		}
	}
	return jobs, nil
}

// expandChunk fills jobs from the rows that start at first. id and submitted are those of the row before.
func expandChunk(jobs []*core.Job, first int, templates []*core.Job, rows *wire.JobRows, id, submitted int64) {
	values := make([]core.Job, len(jobs))
	for k := range jobs {
		i, job := first+k, &values[k]
		*job = *templates[rows.Templates[i]]
		if k > 0 && rows.Templates[i] == rows.Templates[i-1] && rows.Names[i] == rows.Names[i-1] {
			job.Spec = values[k-1].Spec
		} else if name := rows.NameTable[rows.Names[i]]; job.Spec.Name != name {
			spec := *job.Spec
			spec.Name, job.Spec = name, &spec
		}
		id, submitted = id+rows.IdDeltas[i], submitted+rows.SubmittedDeltas[i]
		job.ID, job.Priority = core.JobID(id), rows.Priorities[i]
		if submitted != 0 {
			job.SubmittedAt = time.Unix(0, submitted).UTC()
		}
		jobs[k] = job
	}
}
