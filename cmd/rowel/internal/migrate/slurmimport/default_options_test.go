package slurmimport

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

func TestDefaultOptions(t *testing.T) {
	for conf, want := range map[string]core.DefaultOptions{
		"KillOnBadExit=0 WaitTime=0 JobFileAppend=0": {},
		"KillOnBadExit=1":        {KillOnBadExit: true},
		"WaitTime=90":            {Wait: core.Duration(90 * time.Second)},
		"JobFileAppend=1":        {Append: true},
		"MailDomain=Example.org": {MailDomain: "Example.org"},
		"MailDomain=-oQ":         {},
		"DependencyParameters=max_depend_depth=3,kill_invalid_depend":  {KillOnInvalidDep: true},
		"SelectTypeParameters=CR_Core_Memory,CR_ONE_TASK_PER_CORE":     {OneTaskPerCore: true},
		"TaskPlugin=task/affinity TaskPluginParam=Sockets,OOMKillStep": {CPUBind: "sockets", OOMKillStep: true},
	} {
		if got := must(importText(t, nodes+conf+anyPartition, ""))(t).Spec.Slurm.DefaultOptions; got != want {
			t.Errorf("%s: got %+v, want %+v", conf, got, want)
		}
	}
}
