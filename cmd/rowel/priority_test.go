package main

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core/wire"
)

func TestPrioritiesAreShownByFactor(t *testing.T) {
	for words, want := range map[string]string{
		"priority": "     JOBID USER PARTITION PRIORITY    BASE AGE FAIRSHARE SIZE PARTITION QOS NICE\n" +
			"12_[4-7%2] bob  main       1053826 1048576 250      5000    0         0   0    0\n",
		"sprio": "          JOBID PARTITION   PRIORITY       SITE        AGE  FAIRSHARE\n" +
			"     12_[4-7%2] main            5250          0        250       5000\n",
		"sprio -n -h -u bob": "     12_[4-7%2] main           bob       5250          0  0.2500000  0.5000000\n",
		"sprio -w": "          JOBID PARTITION   PRIORITY       SITE        AGE  FAIRSHARE\n" +
			"        Weights                               1       1000      10000\n",
		"sprio -h -o %i|%Y|%N": "12_[4-7%2]|5250|0\n",
		"sprio -h -u alice":    "",

		"sprio -h -M rowel -S -Y -o %c|%B|%T|%y": "rowel|0||0.00000122236088\n",
	} {
		if diff := cmp.Diff(want, rowel.Populated(t).Run(t, strings.Fields(words)...).OK(t)); diff != "" {
			t.Errorf("%s: %s", words, diff)
		}
	}
}

func TestSharesAreShownByAccount(t *testing.T) {
	for words, want := range map[string]string{
		"shares": `ACCOUNT   USER SHARES     PART HOURS PART USED   FACTOR
root                1 1.000000   2.0  1.000000
 physics            3 0.750000   2.0  1.000000
  physics ann       1 0.500000   2.0  1.000000 0.500000
  physics bob       1 0.500000   0.0  0.000000 1.000000
`,
		"sshare -P -n -a -o account,user,rawusage,fairshare,levelfs": `root||7200||1.000000
 physics||7200||0.750000
  physics|ann|7200|0.500000|0.500000
  physics|bob|0|1.000000|inf
`,
		"sshare -n -P -U -u ann -lm":                "physics|ann||1|0.500000|7200|1.000000|1.000000|0.500000|0.500000||cpu=0,mem=0,energy=0,node=0,billing=0,fs/disk=0,vmem=0,pages=0\n",
		"sshare -h -P -U -u bob -o user,normshares": "bob|0.500000\n",
		"sshare -n -u ann -A physics": "physics                                  3    0.750000        7200      1.000000            \n" +
			" physics                    ann          1    0.500000        7200      1.000000   0.500000 \n",
	} {
		if diff := cmp.Diff(want, rowel.Populated(t).Run(t, strings.Fields(words)...).OK(t)); diff != "" {
			t.Errorf("%s: %s", words, diff)
		}
	}
}

// Snakemake refuses an account that is missing from the first list or, if that is empty, from the second.
func TestAccountListsFollowWhoMaySubmit(t *testing.T) {
	f := rowel.Populated(t)
	f.WantOutput(t, "sacctmgr -n -s list user alice format=account%256", "")
	f.FairShares = []*wire.FairShare{{}, {User: "alice", Depth: 1}}
	f.WantOutput(t, "sshare -U -u alice --format Account%256 --noheader", "")

	f = rowel.Populated(t)
	f.Spec = []byte(`{"accounts": [{"name": "root"}, {"name": "sci", "parent": "root"}]}`)
	f.WantOutput(t, "sacctmgr -nP -s list user alice format=account", "root\nsci\n")
}
