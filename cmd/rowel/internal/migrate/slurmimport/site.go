package slurmimport

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// convertSite converts the cluster-wide settings of the specification.
func (im *importer) convertSite() {
	im.convertFirstJobID()
	im.spec.Rights.LoginNodes = im.LoginNodes
	im.convertPriority()
	im.convertLaunch()
	im.convertDefaultOptions()
	im.spec.Slurm.RootTokensActForOthers = new(true) // portals renew theirs with root's "scontrol token"
	im.convertLicenses(im.take(im.global, "licenses"))
	im.convertPrivacy(im.take(im.global, "privatedata"))
	stored := split(lower(im.take(im.global, "accountingstoreflags")))
	im.spec.Jobs.StoreScripts = slices.Contains(stored, "job_script")
	im.spec.Jobs.StoreEnvironments = slices.Contains(stored, "job_env")
	switch s := im.take(im.global, "mpidefault"); {
	case s == nil:
	case inList("none pmi2 pmix pmix_v*", strings.TrimPrefix(lower(s), "mpi/")):
		im.spec.Slurm.MPIDefault, _, _ = strings.Cut(strings.TrimPrefix(lower(s), "mpi/"), "_")
	default:
		im.note(Changed, s, "imported as auto, which serves PMI and PMIx")
	}
	if s := im.take(im.global, "jobsubmitplugins"); s != nil {
		for _, name := range split(lower(s)) {
			if name = strings.TrimPrefix(name, "job_submit/"); name == "lua" {
				im.reportSubmitScript(s)
			} else {
				im.note(Restriction, s, "%s is not enforced: replace it with an admission rule (docs/plugins/admissions.md)", name)
			}
		}
	}
}

// reportSubmitScript says how to activate job_submit.lua, unless the cluster runs such a script.
func (im *importer) reportSubmitScript(s *setting) {
	im.submitScript = im.beside("job_submit.lua")
	im.read[absolute(im.submitScript)] = true
	if im.Cluster != nil && slices.ContainsFunc(im.Cluster.Plugins, func(use core.PluginUse) bool { return use.Name == "lua" }) {
		return
	}
	im.note(Restriction, s, `the script is not active: after "rowel apply", run "rowel plugin activate lua --file %s", `+
		`with your slurm_version in --config, then "rowel export" to keep it in the specification`, im.submitScript)
}

// convertFirstJobID warns unless the ID comes from a running Slurm: slurm.conf does not tell how far Slurm has counted.
func (im *importer) convertFirstJobID() {
	s := im.take(im.global, "firstjobid")
	if im.spec.FirstJobID = im.FirstJobID; im.FirstJobID > 0 {
		return
	}
	if s == nil {
		s = im.unwritten(im.SlurmConf, "FirstJobId", "1")
	}
	if first := im.number(s); first > 1 {
		im.spec.FirstJobID = min(first, core.MaxFirstJobID)
	}
	im.note(Restriction, s, `new jobs would reuse Slurm's job IDs and OVERWRITE old slurm-ID.out files: before the first job, set `+
		`first_job_id in spec.hcl a million above NEXT_JOB_ID of "scontrol show config", or import with --live`)
}

// convertLicenses converts a list of NAME[:COUNT]; old versions of Slurm write NAME*COUNT.
func (im *importer) convertLicenses(s *setting) {
	if s == nil {
		return
	}
	for _, item := range split(strings.NewReplacer("*", ":", "=", ":", ";", ",").Replace(s.Value)) {
		license, err := core.ParseGres(item)
		if err == nil {
			license, err = core.ParseGres(string(im.spec.Licenses.Plus(license))) // checks the length of the list
		}
		if err != nil {
			im.note(Unsupported, s, "%s is left out, so jobs that ask for it are refused: %v", item, err)
			continue
		}
		im.spec.Licenses = license
	}
}

func (im *importer) convertPrivacy(s *setting) {
	items := split(lower(s))
	private := func(list string) bool {
		return slices.ContainsFunc(items, func(item string) bool { return inList(list, item) })
	}
	if private("job* all") {
		im.spec.Rights.OthersJobs = core.OthersHidden
	} else if private("usage") {
		im.spec.Rights.OthersJobs = core.OthersRedacted
		im.note(Changed, s, "usage is hidden by rights.others_jobs, which also hides the owners and names of others' jobs")
	}
	for _, item := range items {
		if !inList("job* usage cloud none", item) {
			im.note(Restriction, s, "%s is not enforced: Rowel can hide only other users' jobs and usage", item)
		}
	}
}

// convertLaunch converts where salloc opens its shell.
func (im *importer) convertLaunch() {
	s := im.take(im.global, "launchparameters")
	for _, flag := range split(lower(s)) {
		if flag == "use_interactive_step" {
			im.spec.Slurm.UseInteractiveStep = true
		} else if flag != "none" {
			im.note(Unsupported, s, "%s: Rowel has no equivalent", flag)
		}
	}
	if s := im.take(im.global, "interactivestepoptions"); s != nil && s.Value != im.spec.Slurm.InteractiveStep() {
		im.spec.Slurm.InteractiveStepOptions = s.Value
	}
}
