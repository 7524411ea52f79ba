package ecosystem

import (
	"fmt"
	"os"
	"testing"
)

func TestDiskIOAndEnergy(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	must(t, os.MkdirAll(root+"/sys/class/powercap", 0o755))
	must(t, os.Symlink("/sys/devices", root+"/sys/devices"))
	for zone, name := range map[string]string{":0": "package-0", ":0:0": "core", ":0:1": "dram", ":1": "psys", "-mmio:0": "package-0"} {
		dir := root + "/sys/class/powercap/intel-rapl" + zone
		must(t, os.Mkdir(dir, 0o755))
		for file, text := range map[string]string{"name": name, "energy_uj": "9000000000", "max_energy_range_uj": "10000000000"} {
			must(t, os.WriteFile(dir+"/"+file, []byte(text+"\n"), 0o644))
		}
	}
	c := startCluster(t, defaultSpec, []string{"n0", "n1"}, "ZONES="+root+"/sys/class/powercap",
		"SHARED_DIR="+root, fmt.Sprintf("AGENT_n0=hardware_root = %q\ngpu_usage_interval = \"1s\"\ncontrol_groups = \"off\"", root))
	// Each counter gains 3000 J and wraps. Two of them count, and the job has a quarter of the node.
	c.want(t, `cat >job <<-'E'
		#!/bin/bash
		head -c 30M /dev/zero >/dev/null
		srun sh -c 'head -c $((SLURM_PROCID * 10 + 10))M /dev/zero >/dev/null; touch up$SLURM_PROCID; until [ -e gate ]; do sleep 1; done'
		srun -N1 -n1 sh -c 'head -c 5M /dev/zero >/dev/null'
		E
		whole() { sed -E 's/\.[0-9]+M/M/g'; }
		setpriv --reuid=nobody --regid=nogroup --clear-groups sbatch -Q -N2 -c4 -n2 job; appears up0; appears up1
		for zone in $ZONES/*; do echo 2000000000 >$zone/new; mv $zone/{new,energy_uj}; done
		sampled() { [[ $(sstat -anP -j1 --noconvert -o consumedenergyraw,maxdiskwrite | xargs) == '1500|314'?????' 1500|2097'???? ]]; }
		eventually sampled; touch gate; over 1
		recorded() { sacct -nP -j1.batch -o maxdiskwrite | grep -q ^30; }; eventually recorded
		sacct -nP -j1 -o jobid,maxdiskwrite,maxdiskwritenode,maxdiskreadtask,avediskwrite,consumedenergy | whole
		sacct -nP -j1.0 -o maxdiskread | whole
		sacct --json -j1 | jq -c '.jobs[0].steps[1] | [.statistics.energy.consumed.number, .tres.consumed.max[0].node]'
		sbatch -QW -wn1 --wrap true; sacct -nP -j2.batch --noconvert -o consumedenergy,maxrss | awk -F'|' '{ print $1, $2 < 5e6 }'`,
		`1|||||1.50K
1.batch|30M|n0|0|30M|1.50K
1.0|20M|n1|1|15M|1.50K
1.1|5M|n0|0|5M|0
20M
[1500,"n1"]
0 1
`)
}
