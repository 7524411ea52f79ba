package dispatch

import (
	"context"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/feature"
	"github.com/rowelhq/rowel/core/state"
	"github.com/rowelhq/rowel/core/wire"
)

// Each node kills its part of an attempt that began after the save when it registers. If the first node is still away, the
// script sees only that a step has failed, and may exit with any status. So no result counts that follows a restore, even
// one into another cluster that is lost too. Only the nodes that have followed that cluster know of it.

// mayBeCutShort reports whether an attempt that began after the save has ended too late for its result to count.
func mayBeCutShort(view *state.View, job *core.Job, report core.JobReport) bool {
	if !hasOtherNodes(job) {
		return false
	}
	for rebuild := range view.Rebuild().All() {
		for _, restoredAt := range []time.Time{rebuild.FirstAt, rebuild.At} {
			if job.StartedAt.Before(restoredAt) && report.EndedAt.After(restoredAt) {
				return true
			}
		}
	}
	return false
}

func hasOtherNodes(job *core.Job) bool { return len(job.Placements) > 1 || job.HetLeader() != 0 }

// wasCutShort is mayBeCutShort for a kept result, whose launch may be nil. The answer is not known while another node of
// the job may still tell of an earlier restore.
func (r *recollection) wasCutShort(launch *core.Job, report core.JobReport, result *wire.KeptResult) (_, isKnown bool) {
	if !r.hasEndedUnseen(launch, report, result) || !r.view.Has(feature.RebuildRecords) {
		return false, true
	}
	components := append(componentsIn(result.GetComponents(), launch), launch)
	mayLearnMore := r.findAbsentNode(components) != "" && r.term.returned.mayGrow(r.term.config.DownAfter)
	if mayBeCutShort(r.term.view(), launch, report) { // r.view may precede the return of the last node
		return true, true
	}
	return false, !mayLearnMore || !isOwnResult(report)
}

// storeEarlierRestore makes it durable if a node has followed an earlier rebuild of the saved cluster. It must precede
// noteReturn.
func (t *leaderTerm) storeEarlierRestore(ctx context.Context, bound *wire.ClusterBinding) error {
	rebuild, at := t.view().Rebuild(), time.Unix(0, bound.GetRebuiltUnixNano())
	if !descendsFrom(bound, rebuild.ClusterID) || !at.After(rebuild.SavedAt) || !at.Before(rebuild.FirstAt) {
		return nil
	}
	return t.reports.propose(ctx, core.RecoverJobs{RebuiltAt: at.UTC()})
}
