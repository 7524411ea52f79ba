package sacctmgr

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/acctedit"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/core"
)

func changeSpec(spec *core.ClusterSpec, change func(*transaction) error) error {
	spec.Normalize()
	t := &transaction{Editor: acctedit.New(spec, false), spec: spec, lines: map[string][]string{}}
	if err := t.run(change); err != nil {
		return err
	}
	return spec.Validate()
}

func loaded(t *testing.T, text string) (*core.ClusterSpec, error) {
	path, spec := filepath.Join(t.TempDir(), "dump.cfg"), &core.ClusterSpec{}
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	lines, err := readDump(path)
	if err != nil {
		return nil, err
	}
	return spec, changeSpec(spec, func(t *transaction) error {
		return (&loader{transaction: t, listed: map[acctedit.Association]bool{}}).load(lines)
	})
}

const smallDump = `QOS - 'high':Priority=3
Cluster - 'rowel':QOS='normal,high'
Account - 'lab':MaxTRES=cpu=4,gres/nic=2
Parent - 'lab'
User - 'ann':QOS='high'
`

func modifyAnn(t *testing.T, words string) (*core.ClusterSpec, error) {
	spec, err := loaded(t, smallDump)
	if err != nil {
		t.Fatal(err)
	}
	st, err := settingKeys().parse(strings.Fields("set " + words))
	if err != nil {
		return nil, err
	}
	return spec, changeSpec(spec, func(t *transaction) error {
		return Apply(acctedit.Association{Account: "lab", User: "ann"}, t.SetMember, st.set)
	})
}

func TestSettingsOfAnAssociation(t *testing.T) {
	for words, want := range map[string]string{
		"qos-=high":                        "|cpu=4,gres/nic=2", // not the account's again
		"qos-=high qos+=normal":            "normal|cpu=4,gres/nic=2",
		"qos=''":                           "high,normal|cpu=4,gres/nic=2",
		"maxcpus=1k maxtres=GRES/nic=3":    "high|cpu=1024,gres/nic=3",
		"maxcpus=9 maxtres=cpu=-1,mem=1T":  "high|cpu=4,gres/nic=2,mem=1T",
		"grpwall=-1 priority=0":            "high|cpu=4,gres/nic=2",
		"grpwall=x":                        "grpwall=x: invalid",
		"maxtres=billing=3":                "high|billing=3,cpu=4,gres/nic=2",
		"maxtres=gres/nic=0,license/x=1":   "high|cpu=4,gres/nic=0,license/x=1",
		"maxtres=energy=3":                 "maxtres=energy=3: a limit on energy",
		"maxtres=wall=3":                   "maxtres=wall=3: a limit on wall",
		"maxjobs+=1":                       "maxjobs+=1: only lists",
		"qos=high,+normal":                 "qos=high,+normal: invalid value",
		"qos='' qos-=high defaultqos=high": "user ann in account lab would have no access",
	} {
		spec, err := modifyAnn(t, words)
		if err != nil {
			if !strings.HasPrefix(err.Error(), want) {
				t.Errorf("%s: %v", words, err)
			}
			continue
		}
		ann := userRows(newDatabase(spec, nil, true))[0]
		if got := sortedList(ann.association.qos) + "|" + slurmcli.FindField(fields(false), "MaxTRES").Value(ann); got != want {
			t.Errorf("%s: got %q, want %q", words, got, want)
		}
	}
}

func TestLimitsAndFlagsSurviveLoadAndDump(t *testing.T) {
	for _, line := range []string{
		"QOS - 'a':Description='a':Flags='DenyOnLimit,PartitionMaxNodes,PartitionMinNodes,PartitionTimeLimit,RequiresReservation'",
		"QOS - 'a':Description='a':Flags='OverPartQOS,-DenyOnLimit':GrpJobsAccrue=5:GrpTRES=billing=8:GrpTRESRunMins=cpu=0",
		"QOS - 'a':Description='a':MaxJobsAccruePA=2:MaxJobsAccruePU=1:MaxTRESMinsPerJob=cpu=100:MaxTRESPerNode=gres/shard=2,mem=1G",
		"QOS - 'a':Description='a':MaxTRESRunMinsPerAccount=gres/gpu:a100=9999999:MaxTRESRunMinsPerUser=license/x=1",
		"Cluster - 'rowel':Fairshare=1:GrpTRESRunMins=cpu=600:GrpJobsAccrue=4:MaxTRESMinsPerJob=node=9:MaxTRESPerNode=cpu=4:MaxJobsAccrue=3",
	} {
		text := line + "\n"
		if strings.HasPrefix(line, "QOS") {
			text += "Cluster - 'rowel'\n"
		}
		spec, err := loaded(t, text)
		if err != nil {
			t.Fatalf("%s: %v", line, err)
		}
		spec.Jobs.DenyOnLimit = new(true) // otherwise a dump omits -DenyOnLimit
		if dump := string(formatDump(newDatabase(spec, nil, false))); !strings.Contains(dump, line) {
			t.Errorf("%s\nbecomes\n%s", line, dump)
		}
	}
}

func FuzzDumpOfAnyChangeLoads(f *testing.F) {
	f.Add("fairshare=parent maxwall=0 grptres=mem=1025,gres/gpu:A100=2 qos+=normal defaultqos=normal")
	f.Add("qos-=high")
	f.Add("grptresrunmins=cpu=0,mem=1G maxtresmins=billing=9 maxtrespernode=gres/gpu:a100=0 maxjobsaccrue=1 grpjobsaccrue=0")
	f.Fuzz(func(t *testing.T, words string) {
		spec, err := modifyAnn(t, words)
		if err != nil {
			return
		}
		first := string(formatDump(newDatabase(spec, nil, false)))
		if spec, err = loaded(t, first); err != nil {
			t.Fatalf("%v in\n%s", err, first)
		}
		if second := string(formatDump(newDatabase(spec, nil, false))); second != first {
			t.Errorf("%s\nbecomes\n%s", first, second)
		}
	})
}
