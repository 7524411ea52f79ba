package slurmimport

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/core"
)

const onePartition = nodes + "PartitionName=p Nodes=ALL Default=YES\n"

// siteOf writes a slurm.conf, and other files beside it by their names.
func siteOf(t *testing.T, conf string, others map[string]string) Input {
	t.Helper()
	dir := t.TempDir()
	in := Input{SlurmConf: filepath.Join(dir, "slurm.conf"), Port: 6817}
	must(0, os.WriteFile(in.SlurmConf, []byte(conf), 0o644))(t)
	for name, text := range others {
		must(0, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))(t)
	}
	return in
}

// notesOn returns the notes on a key, one a line, as "KIND: REASON".
func notesOn(result *Result, key string) string {
	var lines strings.Builder
	for _, n := range result.Notes {
		if n.Key == key {
			fmt.Fprintf(&lines, "%s: %s\n", n.Kind, n.Reason)
		}
	}
	return lines.String()
}

const withPowerSaving = "SuspendProgram=/suspend ResumeProgram=/resume SuspendTime=600\n"

func TestFaultIsANoteOnceButAnErrorInTheSource(t *testing.T) {
	for _, c := range []struct {
		conf   string
		others map[string]string
		want   string
	}{
		{conf: "MaxJobCont=5", want: "MaxJobCont"},
		{others: map[string]string{"cgroup.conf": "ConstrainCors=yes"}, want: "ConstrainCors"},
		{
			conf:   "JobContainerType=job_container/tmpfs",
			others: map[string]string{"job_container.conf": "BasePath=/scratch AutoBasePth=true"},
			want:   "AutoBasePth",
		},
		{others: map[string]string{"topology.yaml": "- topology: a\n  flat: true\n  colour: red\n"}, want: "colour"},
		{conf: "Include /absent/more.conf", others: map[string]string{"more.conf": ""}, want: "file not found: /absent/more.conf"},
		{conf: "Include absent/*.conf", want: "directory not found: absent"},
		{conf: "TopologyPlugin=topology/tree", want: "requires topology.conf"},
		{conf: "NodeName=m Topology=lost:s1", want: `the topology "lost"`},
		{conf: withPowerSaving + "SuspendExcParts=q", want: `unknown partition "q"`},
		{conf: withPowerSaving + "SuspendExcNodes=n1,m[1-2]", want: `node set "m[1-2]"`},
		{conf: withPowerSaving + "SuspendExcNodes=n[3-1]", want: "invalid SuspendExcNodes"},
	} {
		once := siteOf(t, onePartition+c.conf, c.others)
		if _, err := Import(once); err != nil {
			t.Errorf("%s: a single import fails: %v", c.want, err)
		}
		first, later := once, once
		first.KeepSource = true
		later.Cluster = &core.ClusterSpec{}
		for _, in := range []Input{first, later} {
			if _, err := Import(in); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("got %v, want one error with %q", err, c.want)
			}
		}
	}
}

func TestSourceMayHaveWhatOnlyLooksLikeAFault(t *testing.T) {
	for conf, others := range map[string]map[string]string{
		"Include *.inc": nil,
		withPowerSaving + "SuspendExcNodes=n[4-9]":                        nil,
		withPowerSaving + "NodeSet=login Nodes=n1\nSuspendExcNodes=login": nil,
		withPowerSaving + "MaxNodeCount=5 SuspendExcNodes=dynamic1":       nil,
		"PartitionName=q Nodes=n1 Topology=a":                             {"topology.yaml": "- topology: a\n  flat: true\n"},
	} {
		in := siteOf(t, onePartition+conf, others)
		in.KeepSource = true
		if _, err := Import(in); err != nil {
			t.Errorf("%s: %v", conf, err)
		}
	}
}

func TestOnlyASourceWithoutAccountsDecidesWhetherTheyAreRequired(t *testing.T) {
	withAccounts := &core.ClusterSpec{Accounts: []core.Account{{Name: "lab"}}}
	for name, c := range map[string]struct {
		conf    string
		cluster *core.ClusterSpec
		want    bool
	}{
		"single import": {},
		"by default":    {cluster: &core.ClusterSpec{}, want: true},
		"enforced":      {conf: "AccountingStorageEnforce=associations", cluster: &core.ClusterSpec{}},
		"with accounts": {conf: "AccountingStorageEnforce=associations", cluster: withAccounts},
	} {
		in := siteOf(t, onePartition+c.conf, nil)
		in.Cluster = c.cluster
		if got := must(Import(in))(t).Spec.Slurm.OptionalAssociations; got != c.want {
			t.Errorf("%s: optional is %v", name, got)
		}
	}
}

func TestSubmitScriptIsFollowedAndReportedUntilItIsActive(t *testing.T) {
	for plugin, wantsNote := range map[string]bool{"limits": true, "lua": false} {
		in := siteOf(t, onePartition+"JobSubmitPlugins=lua", nil)
		in.Cluster = &core.ClusterSpec{Plugins: []core.PluginUse{{Name: plugin}}}
		result := must(Import(in))(t)
		script := filepath.Join(filepath.Dir(in.SlurmConf), "job_submit.lua")
		if result.Source.SubmitScript != script || !slices.Contains(result.Source.Files, script) {
			t.Errorf("the source is %+v", result.Source)
		}
		if notes := notesOn(result, "JobSubmitPlugins"); (notes != "") != wantsNote {
			t.Errorf("with %s: notes %q", plugin, notes)
		}
	}
}

func TestOnlyTheUsersOfADumpAreLookedUp(t *testing.T) {
	in := siteOf(t, onePartition, map[string]string{"dump": "Parent - root\nAccount - lab\nParent - lab\nUser - ann\nUser - bob"})
	in.Dump = filepath.Join(filepath.Dir(in.SlurmConf), "dump")
	var asked []string
	in.UserNames = func(spellings ...string) (username.Names, error) {
		asked = spellings
		return nil, errors.New("the directory does not answer")
	}
	if _, err := Import(in); err == nil || !slices.Equal(asked, []string{"ann", "bob"}) {
		t.Errorf("got %v after a lookup of %v", err, asked)
	}
}
