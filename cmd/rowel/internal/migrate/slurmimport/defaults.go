package slurmimport

import (
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/core"
)

// slurmDefaults are Slurm's defaults that differ from Rowel's. They are converted or reported as if they were written.
const slurmDefaults = "EnforcePartLimits=NO MailProg=/bin/mail MaxJobCount=10000 MaxStepCount=40000 MaxTasksPerNode=512 " +
	"MinJobAge=300 MpiDefault=none PropagateResourceLimits=ALL ReturnToService=0 SlurmdTimeout=300 TaskPlugin=task/none"

// unwritten returns a default as a setting of a file, with line 0.
func (im *importer) unwritten(file, key, value string) *setting {
	s := &setting{Position: slurmconf.Position{File: file}, Key: key, Value: value}
	im.register(slurmconf.Record{s})
	return s
}

// addDefaults completes slurm.conf, and reports the defaults that depend on Slurm's version or are not converted.
func (im *importer) addDefaults() {
	written := func(key string) bool { return lower(im.global[strings.ToLower(key)]) != "" }
	for item := range strings.FieldsSeq(slurmDefaults) {
		if key, value, _ := strings.Cut(item, "="); !written(key) && !written(key+"Except") {
			im.global[strings.ToLower(key)] = im.unwritten(im.SlurmConf, key, value)
		}
	}
	weighted := slices.ContainsFunc([]string{"Age", "Fairshare", "JobSize", "Partition", "QOS"}, func(factor string) bool {
		return written("PriorityWeight" + factor)
	})
	for _, d := range []struct {
		applies    bool
		kind       Kind
		key, value string
		reason     string
	}{
		{true, Restriction, "MaxArraySize", "1001", "not enforced: write the line in slurm.conf to import the limit"},
		{true, Changed, "SelectType", "select/cons_tres", "jobs share nodes. Before Slurm 23.11 the default was select/linear: " +
			"for whole nodes, set jobs.whole_nodes"},
		{weighted, Changed, "PriorityType", "priority/multifactor", "the weights apply. Before Slurm 23.11 the default was " +
			"priority/basic, which ignores them"},
		{
			lower(im.global["schedulertype"]) != "sched/builtin", Changed, "SchedulerParameters", "bf_interval=30,bf_window=1440",
			"Rowel backfills in every cycle; see docs/reference/differences.md",
		},
	} {
		if d.applies && !written(d.key) {
			im.note(d.kind, im.unwritten(im.SlurmConf, d.key, d.value), "%s", d.reason)
		}
	}
	var detected []string
	for _, n := range im.nodes {
		if n.memory == 0 {
			detected = append(detected, n.name)
		}
	}
	if len(detected) > 0 {
		im.note(Changed, im.unwritten(im.SlurmConf, "RealMemory", "1"), "%.200s offer the memory that their agents detect, not 1 MB",
			core.FoldHosts(detected))
	}
}
