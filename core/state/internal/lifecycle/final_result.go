package lifecycle

import (
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state/internal/db"
)

// A rebuilt cluster takes its saved attempts for running until their first nodes return. So it may stop one for the loss of a
// node that came long after its end. A result with core.JobReport.Final undoes that.

func isFinalResult(report core.JobReport, level uint32) bool {
	return report.Final && level >= feature.RebuildRecords
}

// forgetLostNodes undoes what the loss of nodes has done to those components of a job that still hold resources, and
// returns the job's record.
func (j *Jobs) forgetLostNodes(job *core.Job) *core.Job {
	components := []*core.Job{job}
	if job.HetLeader() == job.ID {
		components = j.Components(job)
	}
	for _, component := range components {
		failure := component.Failed()
		if !component.State.Allocated() || component.Result != 0 || failure.Blamed {
			continue
		}
		staged := j.EditJob(component.ID)
		staged.SetFailure(withTasks(core.Failure{}, &failure))
		if staged.RequeuedBy == db.RequeuedByController {
			staged.RequeuedBy = ""
		}
		if StoppedByNodeFailure(staged) {
			db.ClearReason(staged)
		}
	}
	return j.Job(job.ID)
}

// withoutVerdicts returns the automations that hold an end open for another purpose than to blame a node.
func withoutVerdicts(holders []endHolder) (others []endHolder) {
	for _, holder := range holders {
		if holder.all {
			others = append(others, endHolder{name: holder.name, all: true})
		}
	}
	return others
}
