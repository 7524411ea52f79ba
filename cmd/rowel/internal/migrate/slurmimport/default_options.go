package slurmimport

import (
	"time"

	"github.com/rowelhq/rowel/core"
)

// convertDefaultOptions converts the keys that stand for an option of each job or step. CR_ONE_TASK_PER_CORE is with the
// other items of its key; see selectParameters.
func (im *importer) convertDefaultOptions() {
	defaults := &im.spec.Slurm.DefaultOptions
	defaults.KillOnBadExit = im.number(im.take(im.global, "killonbadexit")) > 0
	defaults.Append = im.number(im.take(im.global, "jobfileappend")) > 0
	wait := time.Duration(im.number(im.take(im.global, "waittime"))) * time.Second
	defaults.Wait = core.Duration(min(wait, core.MaxTimeLimit))
	if s := im.take(im.global, "maildomain"); s != nil && core.IsMailDomain(s.Value) {
		defaults.MailDomain = s.Value
	} else if s != nil {
		im.note(Unsupported, s, "not a domain name, so mail goes to the bare user name")
	}
	im.convertDependencyParameters(im.take(im.global, "dependencyparameters"))
	im.convertTaskParameters(im.take(im.global, "taskpluginparam"))
}

func (im *importer) convertDependencyParameters(s *setting) {
	for _, item := range split(lower(s)) {
		if item == "kill_invalid_depend" {
			im.spec.Slurm.DefaultOptions.KillOnInvalidDep = true
		} else if item != "none" {
			im.note(Unneeded, s, "%s: Rowel has no federation, and checks dependencies of any depth", item)
		}
	}
}

func (im *importer) convertTaskParameters(s *setting) {
	defaults := &im.spec.Slurm.DefaultOptions
	for _, item := range split(lower(s)) {
		switch item {
		case "none", "threads", "cores", "sockets", "ldoms":
			defaults.CPUBind = item
		case "oomkillstep":
			defaults.OOMKillStep = true
		default:
			im.note(Unsupported, s, "%s is left out: without --cpu-bind, Rowel chooses the binding; see docs/jobs.md", item)
		}
	}
}
