package api

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/rowelhq/rowel/core/internal/faultyjobs"
)

// faultyJobWarnings has a line for each plugin that fails for jobs which therefore wait. It names the first job
// that the caller may see in full, because the cause may quote it.
func (s *Server) faultyJobWarnings(ctx context.Context) (warnings []string) {
	byPlugin, leads := map[string][]faultyjobs.Fault{}, s.config.Leader().Self
	for _, fault := range s.faultyJobs.Faults(s.config.View) {
		switch {
		case fault.IsPolicy:
			byPlugin["policy "+fault.Plugin] = append(byPlugin["policy "+fault.Plugin], fault)
		case !leads: // the leader reports all failures of rules, also those for which no job waits
			byPlugin["rule "+fault.Plugin] = append(byPlugin["rule "+fault.Plugin], fault)
		}
	}
	access := s.jobAccessOf(ctx)
	for _, plugin := range slices.Sorted(maps.Keys(byPlugin)) {
		faults := byPlugin[plugin]
		at := slices.IndexFunc(faults, func(f faultyjobs.Fault) bool { return access.seesFullRecord(f.Job) })
		if at < 0 {
			warnings = append(warnings, plugin+" fails for jobs of other users, which wait")
			continue
		}
		which := fmt.Sprintf("job %s, which waits", faults[at].Job.DisplayID())
		if len(faults) > 1 {
			which = fmt.Sprintf("%d jobs, which wait, such as job %s", len(faults), faults[at].Job.DisplayID())
		}
		const remedy = "fix the plugin or roll it back, or change or cancel the job"
		warnings = append(warnings, fmt.Sprintf("%s fails for %s: %s; %s", plugin, which, faults[at].Cause, remedy))
	}
	return warnings
}
