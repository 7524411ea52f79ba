package slurmimport

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf/keyword"
)

// Source is what "scontrol reconfigure" needs to know about the files, besides their conversion.
type Source struct {
	Files  []string // that were looked for, by absolute path; sorted
	Nodes  []string // of the NodeName lines
	Closed []string // the partitions that are inactive because one of their rules cannot be expressed

	SubmitScript string // the path of job_submit.lua, if JobSubmitPlugins has lua

	KeepPartInfo, KeepPartState, KeepPowerSaveSettings bool // of ReconfigFlags
}

func (im *importer) source(given settings, notes []Note) Source {
	flags := split(lower(given["reconfigflags"]))
	source := Source{
		Files:                 slices.Sorted(maps.Keys(im.read)),
		SubmitScript:          im.submitScript,
		KeepPartInfo:          slices.Contains(flags, "keeppartinfo"),
		KeepPartState:         slices.Contains(flags, "keeppartstate"),
		KeepPowerSaveSettings: slices.Contains(flags, "keeppowersavesettings"),
	}
	for _, n := range im.nodes {
		source.Nodes = append(source.Nodes, n.name)
	}
	for _, n := range notes {
		var closed string
		if _, err := fmt.Sscanf(n.Reason, "partition %s is imported as inactive:", &closed); err == nil {
			source.Closed = append(source.Closed, closed)
		}
	}
	return source
}

// isSource reports whether reconfigurations apply the files. No person reads a report before they do.
func (im *importer) isSource() bool { return im.KeepSource || im.Cluster != nil }

// refuse records an error for a fault that other imports only report.
func (im *importer) refuse(s *setting, format string, args ...any) {
	if im.isSource() {
		im.fail(s.Errorf(format, args...))
	}
}

// checkSpelling likewise refuses unknown keys and values.
func (im *importer) checkSpelling(syntax *keyword.Syntax, records ...slurmconf.Record) {
	if !im.isSource() {
		return
	}
	for _, fault := range syntax.Check(records...) {
		im.fail(fault)
	}
}

// checkIncludePatterns refuses a pattern whose directory is missing. An empty directory may be intended.
func (im *importer) checkIncludePatterns(unmatched []*setting) {
	for _, s := range unmatched {
		dir := filepath.Dir(strings.ReplaceAll(s.Value, "%c", "*"))
		if len(slurmconf.Find(dir, filepath.Dir(s.File)))+len(slurmconf.Find(dir, im.beside(""))) == 0 {
			im.refuse(s, "Include: directory not found: %s", filepath.Dir(s.Value))
		}
	}
}

// useClusterAccounting makes the cluster's accounts, users and QOS known to the converters of slurm.conf.
func (im *importer) useClusterAccounting() {
	for _, q := range im.Cluster.QOS {
		im.qos[q.Name] = &qos{QOS: q}
	}
	for _, u := range im.Cluster.Users {
		im.users[u.Name] = &user{}
	}
	for _, a := range im.Cluster.Accounts {
		im.accounts[a.Name] = &account{association: association{name: a.Name}}
	}
	if len(im.accounts) == 0 {
		return
	}
	enforce := im.unwritten(im.SlurmConf, "AccountingStorageEnforce", "none")
	im.handled[enforce] = true
	im.accounts[rootAccount] = &account{association: association{name: rootAccount, at: enforce}}
}

// keepAssociationsOptional follows AccountingStorageEnforce in a cluster without accounts whose source stays slurm.conf, so
// that the first "sacctmgr add user" locks nobody out.
func (im *importer) keepAssociationsOptional(given settings) {
	if im.isSource() && len(im.accounts) == 0 {
		enforced := lower(given["accountingstorageenforce"])
		im.spec.Slurm.OptionalAssociations = enforced == "" || inList(unset, enforced)
	}
}

// Reword returns the reason of a note for a cluster that has its own accounts, and so imports no dump.
func Reword(reason string) string {
	const remedy = "add them with sacctmgr, and reconfigure again"
	return strings.NewReplacer(
		needsDump, remedy,
		"it is not in the dump", "it does not exist",
		`give the output of "sacctmgr -P show qos" with --qos`, "set them with sacctmgr",
	).Replace(reason)
}
