package sacctmgr_test

import (
	"os"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// accountingSpec is what the Slurm of testdata/sacctmgr.txt had in its database.
const accountingSpec = `{
	"slurm": {"cluster_name": "ref"},
	"rights": {"operators": ["bin"]},
	"qos": [{"name": "normal"}, {
		"name": "high", "priority": 10, "preempts": ["normal"], "preempt": "requeue", "usage_factor_percent": 200,
		"limits": {
			"group": {"cpus": 100}, "per_job": {"wall": "1h", "nodes": 2},
			"per_user": {"cpus": 4, "memory_mib": 8192, "gpus": 2, "jobs": 3, "submitted": 0}
		}
	}],
	"accounts": [
		{"name": "sci", "shares": 10, "qos": ["normal"], "coordinators": ["bin"], "limits": {"per_user": {"jobs": 5}}},
		{
			"name": "phys", "parent": "sci", "qos": ["high", "normal"], "default_qos": "high",
			"limits": {"group": {"cpus": 64}, "per_job": {"wall": "48h"}}
		}
	],
	"users": [
		{"name": "bin", "accounts": [{"account": "sci", "limits": {"per_user": {"jobs": 2}}}]},
		{"name": "daemon", "accounts": [{"account": "phys", "shares": 3}, {"account": "sci"}]}
	]
}`

// The file has command lines, each after "$ ", and what they printed on Slurm 22.05.8.
func TestSacctmgrPrintsWhatSlurmPrinted(t *testing.T) {
	recording, err := os.ReadFile("testdata/sacctmgr.txt")
	if err != nil {
		t.Fatal(err)
	}
	f := rowel.Populated(t)
	f.Spec = []byte(accountingSpec)
	for _, entry := range strings.Split(string(recording), "$ ")[1:] {
		line, want, _ := strings.Cut(entry, "\n")
		f.WantOutput(t, line, want)
	}
}

func TestSacctmgrShowsTheCluster(t *testing.T) {
	f := rowel.Populated(t)
	f.Spec, f.Nodes[0].Capacity.Gres = []byte(accountingSpec), "gpu:a100:4"
	f.ClusterStatus.Members = []*wire.MemberStatus{{Name: "ctl-1", ApiAddress: "10.0.0.9:6817"}}
	f.WantOutput(t, "sacctmgr -nP show cluster format=cluster,controlhost,controlport,nodecount,qos",
		"ref|10.0.0.9|6817|2|high,normal\n")
	f.WantOutput(t, "sacctmgr -nP show tres type=gres", "gres|gpu|1001\ngres|gpu:a100|1002\n")
	if out := f.Run(t, "sacctmgr", "show", "config").OK(t); !strings.Contains(out, "\nDbdHost                = 10.0.0.9\n") {
		t.Error(out)
	}
	f.WantJSON(t, "sacctmgr --json show user daemon withassoc", map[string]any{
		"users.0.default.account": "phys", "users.0.associations.1.account": "phys", "users.1": nil,
	})
	f.WantJSON(t, "sacctmgr show qos high --json", map[string]any{
		"qos.0.limits.max.wall_clock.per.job.number": 60.0, "qos.0.limits.max.tres.per.user.2.count": 8192.0,
	})
	f.WantJSON(t, "sacctmgr --json show assoc user=bin", map[string]any{"associations.0.max.jobs.active.number": 2.0})
	f.WantJSON(t, "sacctmgr --json show account sci", map[string]any{"accounts.0.coordinators.0.name": "bin"})
	f.WantJSON(t, "sacctmgr --json show cluster", map[string]any{"clusters.0.controller.port": 6817.0})
	f.WantJSON(t, "sacctmgr --json show tres", map[string]any{"TRES.1.type": "mem"})
}

func TestExactNameSelectsNoUserWhoDiffersInCase(t *testing.T) {
	f := rowel.Populated(t)
	f.Spec = []byte(`{"accounts": [{"name": "a"}], "users": [
		{"name": "Solo", "accounts": [{"account": "a"}]},
		{"name": "Twin", "accounts": [{"account": "a"}]},
		{"name": "twin", "accounts": [{"account": "a"}]}
	]}`)
	for typed, want := range map[string]string{"Twin": "Twin\n", "twin": "twin\n", "solo": "Solo\n"} {
		f.WantOutput(t, "sacctmgr -nP show user "+typed+" format=user", want)
	}
}

func TestSacctmgrRefusesByName(t *testing.T) {
	for line, message := range map[string]string{
		"-r add user ann account=a": "not allowed with --readonly",
		"add user ann":              "missing user or account",
		"add wckey k":               "unsupported entity",
		"mod qos high prio=1":       "nothing to set",
		"mod user ann set colour=1": `unknown option "colour=1"`,
		"mod job 7 set cluster=a":   "set AdminComment=TEXT",
		"delete user":               "delete takes conditions",
		"dump":                      "dump CLUSTER",
		"rollup":                    "Rowel has no slurmdbd",
		"paint":                     "invalid keyword",
		"show":                      "unsupported entity",
		"show event colour=red":     "unknown condition",
		"show user colour=red":      `unknown condition "colour=red"`,
		"show assoc ann":            `invalid condition "ann"`,
		"show user format=colour":   `Invalid field requested: "colour"`,
	} {
		rowel.Run(t, strings.Fields("sacctmgr "+line)...).Fails(t, core.ExitFailure, message)
	}
}
