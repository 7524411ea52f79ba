package lifecycle

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
)

// legacyStarts counts every start, as the levels below feature.FailedStarts do.
func (j *Jobs) legacyStarts(job *core.Job) uint32 {
	if !j.Has(feature.StartCounts) {
		return job.Attempt
	}
	return job.Attempt % core.AttemptsBetweenRestores
}
