package slurmimport

import (
	"strings"
	"testing"
)

func TestKeyIsExplainedUnlessRowelAlreadyWorksThatWay(t *testing.T) {
	for _, c := range []struct {
		line           string // before the key
		key            string
		value, neutral string
		kind           Kind
		mentions       string
	}{
		{key: "SrunProlog", value: "/p", kind: Unsupported, mentions: "SLURM_PROLOG"},
		{key: "ResvProlog", value: "/p", kind: Unsupported, mentions: "task_prolog"},
		{key: "TmpFS", value: "/scratch", neutral: "/tmp", kind: Unsupported, mentions: "agent.tmp_dir"},
		{key: "RequeueExitHold", value: "3", neutral: "0", kind: Unsupported, mentions: "automation"},
		{key: "ResvOverRun", value: "10", neutral: "0", kind: Unsupported, mentions: "FLEX"},
		{key: "InactiveLimit", value: "60", neutral: "0", kind: Unneeded, mentions: "salloc"},
		{key: "CompleteWait", value: "32", neutral: "0", kind: Unneeded, mentions: "completing"},
		{key: "TrackWCKey", value: "yes", neutral: "no", kind: Unsupported, mentions: "--wckey"},
		{key: "PropagatePrioProcess", value: "1", neutral: "0", kind: Unsupported, mentions: "nice"},
		{key: "AllowSpecResourcesUsage", value: "YES", neutral: "NO", kind: Unsupported, mentions: "reserved"},
		{key: "CpuFreqDef", value: "Performance", neutral: "none", kind: Unsupported, mentions: "prolog"},
		{key: "MpiParams", value: "ports=12000-12999", neutral: "none", kind: Unsupported, mentions: "PMIx"},
		{key: "SallocDefaultCommand", value: "srun", neutral: "none", kind: Unsupported, mentions: "use_interactive_step"},
		{key: "BurstBufferType", value: "burst_buffer/lua", neutral: "none", kind: Unsupported, mentions: "--bb"},
		{key: "NodeFeaturesPlugins", value: "helpers", neutral: "none", kind: Unsupported, mentions: "--constraint"},
		{key: "SchedulerTimeSlice", value: "30", neutral: "none", kind: Unsupported, mentions: "suspended"},
		{key: "CheckpointType", value: "checkpoint/blcr", neutral: "checkpoint/none", kind: Unsupported, mentions: "no equivalent"},
		{key: "JobAcctGatherParams", value: "OverMemoryKill", kind: Changed, mentions: "cgroups"},
		{line: "NodeName=m ", key: "CpuBind", value: "core", kind: Unsupported, mentions: "--cpu-bind"},
		{line: "PartitionName=q Nodes=n1 ", key: "CpuBind", value: "core", kind: Unsupported, mentions: "--cpu-bind"},

		// Only some of their items have no equivalent.
		{key: "MailDomain", value: "a@b", neutral: "example.org", kind: Unsupported, mentions: "bare user name"},
		{key: "DependencyParameters", value: "max_depend_depth=5", neutral: "kill_invalid_depend", kind: Unneeded, mentions: "max_depend_depth"},
		{key: "TaskPluginParam", value: "Autobind=cores", neutral: "Cores", kind: Unsupported, mentions: "autobind=cores"},
		{key: "SelectTypeParameters", value: "CR_Core,CR_Pack_Nodes", kind: Unsupported, mentions: "block,pack"},
		{key: "SelectTypeParameters", value: "CR_Core,CR_CORE_DEFAULT_DIST_BLOCK", kind: Unsupported, mentions: "SLURM_DISTRIBUTION"},
	} {
		notesWith := func(value string) string {
			return notesOn(must(importText(t, onePartition+c.line+c.key+"="+value, ""))(t), c.key)
		}
		if notes := notesWith(c.value); !strings.HasPrefix(notes, string(c.kind)+": ") || !strings.Contains(notes, c.mentions) {
			t.Errorf("%s=%s: got %q, want a note of the kind %s on %s", c.key, c.value, notes, c.kind, c.mentions)
		}
		if c.neutral == "" {
			continue
		}
		if notes := notesWith(c.neutral); notes != "" {
			t.Errorf("%s=%s: got %q, want no note", c.key, c.neutral, notes)
		}
	}
}
