package slurmimport

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
)

// siblingRules explain the files beside slurm.conf that are not converted. The keys are file names.
func siblingRules() []rule {
	return []rule{
		{Unneeded, "job_container.conf", "", "has no effect without JobContainerType=job_container/tmpfs"},
		{Unneeded, "namespace.yaml", "", "has no effect without NamespaceType=namespace/linux"},
		{Restriction, "namespace.conf", "", "not read: set agent.private_dirs for a private /tmp and /dev/shm (docs/nodes.md)"},
		{Restriction, "cli_filter.lua", "", "not run: move its checks and defaults to job_submit.lua (docs/plugins/lua.md)"},
		{Restriction, "resources.yaml", "", "not enforced: Rowel has licenses, but no hierarchical resources"},
		{Restriction, "slurmdbd.conf", "", "accounting is built in: replace PrivateData with rights.others_jobs, and purging with " +
			"accounting.max_age"},
		{Unsupported, "oci.conf scrun.lua", "", "jobs use --container-image, not OCI bundles; see docs/containers.md"},
		{Unsupported, "mpi.conf", "", "Rowel's PMIx server has no such settings; see docs/mpi.md"},
		{Unsupported, "helpers.conf knl.conf knl_*", "", "a job cannot change a node's features: list the active ones in the " +
			"specification"},
		{Unsupported, "acct_gather.conf ext_sensors.conf", "", "Rowel records no IPMI, network or Lustre counters, and no profiles"},
		{Unsupported, "burst_buffer*", "", "Rowel has no burst buffers: stage data in the prolog and epilog, or in dependent jobs"},
		{Unsupported, "topology.yaml", "", "not read, because --topology names another file"},
		{Unsupported, "jobcomp.lua", "", "not run: use the automation export (docs/plugins/automations.md)"},
		{Unsupported, "nss_slurm.conf", "", "nodes need their own source of users and groups"},
		{Unsupported, "slurmrestd.conf", "", "rowel web serves the REST API (docs/rest-api.md)"},
		{Unneeded, "job_submit.lua", "", "has no effect without JobSubmitPlugins=lua"},
	}
}

// beside returns the path of a file in the directory of slurm.conf.
func (im *importer) beside(name string) string {
	return filepath.Join(filepath.Dir(im.SlurmConf), name)
}

// fileSetting stands for a whole file in the report.
func (im *importer) fileSetting(path string) *setting {
	s := im.unwritten(path, "File", filepath.Base(path))
	s.Line = 1
	return s
}

// reportSiblings reports the configuration files beside slurm.conf that no converter has read.
func (im *importer) reportSiblings() {
	entries, err := os.ReadDir(im.beside(""))
	if err != nil {
		im.note(Restriction, im.fileSetting(im.beside("")), "other configuration files may be missing from this report: %v", err)
	}
	rules := siblingRules()
	for _, entry := range entries {
		path, extension := im.beside(entry.Name()), filepath.Ext(entry.Name())
		if entry.IsDir() || !inList(".conf .lua .yaml", extension) || im.read[absolute(path)] {
			continue
		}
		at := slices.IndexFunc(rules, func(r rule) bool { return inList(r.keys, entry.Name()) })
		switch {
		case at >= 0 && extension == ".conf":
			im.reportKeys(path, rules[at])
		case at >= 0:
			im.note(rules[at].kind, im.fileSetting(path), "%s", rules[at].reason)
		case extension == ".conf":
			im.note(Unneeded, im.fileSetting(path), "not read: no Include line names it")
		}
	}
}

func absolute(path string) string {
	full, _ := filepath.Abs(path) // without a working directory, the file could not be read
	return full
}

// reportKeys reports a file with its keys. The values can be secrets.
func (im *importer) reportKeys(path string, r rule) {
	conf, err := slurmconf.ReadConf(path, im.spec.Slurm.ClusterName)
	if err != nil {
		im.note(r.kind, im.fileSetting(path), "%s. Its keys are unknown: the file is unreadable or invalid", r.reason)
		return
	}
	var keys []string
	for _, s := range slices.Concat(conf.Records...) {
		keys = append(keys, s.Key)
	}
	if slices.Sort(keys); len(keys) > 0 {
		im.note(r.kind, im.fileSetting(path), "%s. Left out: %.400s", r.reason, strings.Join(slices.Compact(keys), ", "))
	}
}

// reportSPANK reports each plugin of plugstack.conf and its included files.
func (im *importer) reportSPANK() {
	const unknown = "Rowel loads no SPANK plugins, and cannot list them: %v"
	path, named := im.beside("plugstack.conf"), im.take(im.global, "plugstackconfig")
	if named != nil {
		if _, err := os.Stat(named.Value); err == nil && filepath.IsAbs(named.Value) {
			path = named.Value
		} else {
			path = im.beside(filepath.Base(named.Value))
		}
	}
	conf, err := slurmconf.ReadWords(path, im.spec.Slurm.ClusterName)
	switch im.read[absolute(path)] = true; {
	case err != nil && named != nil:
		im.note(Unsupported, named, unknown, err)
	case err != nil && !errors.Is(err, os.ErrNotExist):
		im.note(Unsupported, im.fileSetting(path), unknown, err)
	}
	if conf == nil {
		return
	}
	im.registerConf(conf, path)
	for _, s := range slices.Concat(conf.Records...) {
		var arguments string
		s.Value, arguments, _ = strings.Cut(strings.Join(strings.Fields(s.Value), " "), " ") // they can be secrets
		if strings.Contains(filepath.Base(lower(s)), "pyxis") {
			im.convertPyxis(s, strings.Fields(arguments))
			continue
		}
		im.note(Unsupported, s, "Rowel loads no SPANK plugins: %s", spankRemedy(filepath.Base(lower(s))))
	}
}

func spankRemedy(library string) string {
	switch {
	case strings.Contains(library, "x11") || strings.Contains(library, "tunnel"):
		return "srun and salloc have --x11; forward ports with ssh to a node of the job; see docs/ssh.md"
	case strings.Contains(library, "tmp"):
		return "set agent.private_dirs for a private /tmp and /dev/shm; see docs/nodes.md"
	}
	return "declare its options in option blocks, and move its work to a prolog, a task prolog or an admission rule"
}
