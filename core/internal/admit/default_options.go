package admit

import (
	"slices"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/state"
)

// applyDefaultOptions gives a job the site's values for the options that neither its submitter nor a rule has set.
func applyDefaultOptions(view *state.View, job *core.Submission) {
	defaults := view.SlurmSettings().DefaultOptions
	if defaults == (core.DefaultOptions{}) {
		return
	}
	omits := func(option string) bool { return !slices.Contains(job.Options, option) }
	terms := *job.Spec.On()
	if defaults.KillOnInvalidDep && omits("kill-on-invalid-dep") {
		terms.EndIfInvalid = true
	}
	if defaults.Append && omits("open-mode") {
		terms.Append = true
	}
	hasCorePerTask := terms.Layout.ThreadsPerCore == 1 || terms.Layout.SiblingThreads
	if defaults.OneTaskPerCore && !hasCorePerTask && omits("ntasks-per-core") && omits("hint") {
		terms.Layout.GiveCorePerTask(job.Spec.CPUsPerTask)
		normalizeLayout(&terms.Layout)
	}
	if !terms.Empty() {
		job.Spec.Terms = &terms
	}
}
