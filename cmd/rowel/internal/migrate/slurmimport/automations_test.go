package slurmimport

import (
	"fmt"
	"strings"
	"testing"
)

func TestAutomationsAreSetUp(t *testing.T) {
	const (
		partition = "\nPartitionName=p Nodes=ALL Default=YES"
		programs  = "SuspendProgram=/s/off\nResumeProgram=/s/on\n"
		lab       = "Cluster - c\nParent - root\nAccount - lab:GrpTRESMins=cpu=90,gres/gpu=60,mem=5,energy=5\nParent - lab\nUser - ann"
	)
	var large strings.Builder
	for i := range 3000 {
		fmt.Fprintf(&large, "Account - account%d:GrpCPUMins=60\n", i)
	}
	for _, test := range []struct {
		conf, dump string
		want       []string
		without    string
	}{
		{
			conf: programs + "SuspendTime=300 SlurmUser=slurm ResumeFailProgram=/s/fail" + partition,
			want: []string{
				`failure_command = "resume-fail" idle_seconds = 300 resume_per_minute = 300 resume_seconds = 60 suspend_per_minute = 60 suspend_seconds = 30`, `"command:resume-fail"`,
				`command "suspend" { argv = ["/s/off"] timeout = "1h" }`, `command "resume-fail"`,
			},
		},
		{
			conf: programs + "SuspendExcParts=p SuspendExcNodes=n[1-2]:1,n3 ResumeTimeout=90" + partition +
				"\nPartitionName=q Nodes=n4 SuspendTime=0 ResumeTimeout=7200",
			want: []string{
				`exclude_nodes = ["n3"] exclude_partitions = ["p"] idle_seconds = -1 partition_idle_seconds = { q = 0 }`,
				`resume_seconds = 7200 spare_nodes = 1`,
				`timeout = "2h"`, `reboot_timeout = "2h"`, "changed ResumeTimeout: the longest",
			},
		},
		{
			conf: programs + "SuspendTime=9 SuspendExcNodes=n[1-3] SuspendExcStates=DRAIN,down,PLANNED " +
				"SlurmctldParameters=idle_on_node_suspend,node_reg_mem_percent=75" + partition,
			want: []string{
				`exclude_nodes = ["n[1-3]"] exclude_states = ["down", "drained"] idle_on_suspend = true`, "planned is left out",
				"memory_percent = 25",
			},
			without: "SLURM_RESUME_FILE",
		},
		{
			conf: programs + "SuspendTime=9 ResumeRate=0 SuspendRate=7" + partition +
				"\nPartitionName=q Nodes=n4 PowerDownOnIdle=YES\nPartitionName=r Nodes=n4 PowerDownOnIdle=NO",
			want:    []string{`power_down_on_idle = ["q"] resume_seconds = 60 suspend_per_minute = 7`},
			without: "PowerDownOnIdle",
		},
		{
			conf: "PrologSlurmctld=/a\nPrologSlurmctld=/b\nEpilogSlurmctld=/c PrologTimeout=20" + partition,
			want: []string{
				`plugin "prolog"`, `"action:hold_start"`, `"slurmctld-hook", "prolog", "/a", "/b"] timeout = "20s"`,
				`plugin "epilog"`, `"slurmctld-hook", "epilog", "/c"] timeout = "1h"`,
			},
		},
		{conf: "PrologSlurmctld=/etc/prolog.d/*" + partition, want: []string{"restriction PrologSlurmctld"}, without: `plugin "prolog"`},
		{conf: programs + partition, want: []string{"unneeded SuspendProgram: has no effect"}, without: "plugin"},
		{conf: programs + "SuspendTime=soon" + partition, want: []string{"unsupported SuspendTime: left out"}, without: "plugin"},
		{conf: "SuspendProgram=off ResumeProgram=/on SuspendTime=1" + partition, want: []string{"absolute path"}, without: "plugin"},
		{
			conf: "NodeName=c[1-2] CPUs=4 ThreadsPerCore=2 RealMemory=900 Gres=gpu:1 Feature=spot State=CLOUD\nNodeName=d State=cloud" + partition,
			want: []string{
				`node "c[1-2]" { features = ["spot"] cloud { cpus = 4 memory_mib = 900 gres = "gpu:1" threads_per_core = 2 } }`,
				"changed NodeName: has no RealMemory",
			},
			without: "restriction State",
		},
		{
			conf:    `RebootProgram="/sbin/shutdown -r now" HealthCheckProgram=/nhc HealthCheckInterval=60` + partition,
			want:    []string{`command "reboot" { argv = ["/sbin/shutdown", "-r", "now"] }`, `reboot_timeout = "1m"`, "plugin activate heal"},
			without: `plugin "heal"`,
		},
		{conf: `RebootProgram="/bin/sync; reboot"` + partition, want: []string{`["/bin/sh", "-c", "/bin/sync; reboot"]`}},
		{
			conf: "RebootProgram=/s/ipmi SlurmctldParameters=reboot_from_controller" + partition,
			want: []string{`command "reboot" { argv = ["/s/ipmi"] timeout`}, without: `["/s/ipmi"] }`,
		},
		{
			conf: "PriorityUsageResetPeriod=QUARTERLY PriorityDecayHalfLife=0" + partition, dump: lab,
			want: []string{`budget_minutes = "cpu=90,gres/gpu=60,mem=5"`, `period = "quarter"`, "restriction GrpTRESMins: energy=5 is not enforced"},
		},
		{
			conf: partition,
			dump: "QOS - q:GrpTRESMins=mem=1G,gres/gpu:A100=1K:Flags=NoDecay\nCluster - c:GrpWall=90\nParent - root\nUser - ann:GrpCPUMins=5",
			want: []string{`"gres/gpu:A100=1024,mem=1024"`, "no_decay = true", `"wall=90"`, `"cpu=5"`, `period = "never"`},
		},
		{conf: partition, dump: large.String() + "User - ann", want: []string{`plugin "budget"`}, without: "restriction GrpCPUMins"},
		{conf: "ScronParameters=enable" + partition, want: []string{`plugin "scrontab"`, "explicit_scancel = false"}, without: "ScronParameters"},
		{conf: "ScronParameters=Enable,explicit_scancel" + partition, want: []string{"explicit_scancel = true"}},
		{conf: "ScronParameters=explicit_scancel" + partition, without: `plugin "scrontab"`},
		{conf: "JobCompType=jobcomp/script JobCompLoc=/done" + partition, want: []string{"max_batch = 1 "}},
		{conf: "JobCompType=jobcomp/filetxt" + partition, want: []string{"plugin activate export"}, without: `plugin "export"`},
	} {
		result := must(importText(t, nodes+test.conf, test.dump))(t)
		var all strings.Builder
		for _, file := range result.Files {
			all.Write(file.Contents)
		}
		for _, n := range result.Notes {
			fmt.Fprintf(&all, "%s %s: %s\n", n.Kind, n.Key, n.Reason)
		}
		got := strings.Join(strings.Fields(all.String()), " ")
		for _, want := range test.want {
			if !strings.Contains(got, want) {
				t.Errorf("%q: want %s in\n%.3000s", test.conf, want, got)
			}
		}
		if test.without != "" && strings.Contains(got, test.without) {
			t.Errorf("%q: unwanted %s in\n%.3000s", test.conf, test.without, got)
		}
	}
}
