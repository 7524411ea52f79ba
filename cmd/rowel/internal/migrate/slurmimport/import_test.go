package slurmimport

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/config"
)

var update = flag.Bool("update", false, "rewrite testdata/site.want")

func must[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func importSite(t *testing.T, dir string) *Result {
	t.Helper()
	return must(Import(Input{
		SlurmConf: dir + "/slurm.conf", Dump: dir + "/cluster.cfg", QOS: dir + "/qos.txt", Port: 7817,
	}))(t)
}

const nodes = "SlurmctldHost=ctl\nNodeName=n[1-4] CPUs=8 RealMemory=8000\n"

// importText converts a slurm.conf and, if it is not empty, a dump.
func importText(t *testing.T, conf, dump string) (*Result, error) {
	t.Helper()
	dir := t.TempDir()
	in := Input{SlurmConf: filepath.Join(dir, "slurm.conf"), Port: 6817}
	must(0, os.WriteFile(in.SlurmConf, []byte(conf), 0o644))(t)
	if dump != "" {
		in.Dump = filepath.Join(dir, "dump")
		must(0, os.WriteFile(in.Dump, []byte(dump), 0o644))(t)
	}
	return Import(in)
}

func TestSite(t *testing.T) {
	result := importSite(t, "testdata/site")
	var got strings.Builder
	for _, file := range result.Files {
		fmt.Fprintf(&got, "-- %s --\n%s", file.Name, file.Contents)
		if file.Nodes != "" {
			must(0, must(config.Parse(file.Name, file.Contents))(t).CheckAgent())(t)
		} else if file.Name == ControllerFile {
			must(0, must(config.Parse(file.Name, file.Contents))(t).CheckController())(t)
		}
	}
	got.WriteString("-- notes --\n")
	for _, n := range result.Notes {
		fmt.Fprintf(&got, "%s %s:%d %s=%s: %s\n", n.Kind, filepath.Base(n.File), n.Line, n.Key, n.Value, n.Reason)
	}
	if *update {
		must(0, os.WriteFile("testdata/site.want", []byte(got.String()), 0o644))(t)
	}
	if diff := cmp.Diff(string(must(os.ReadFile("testdata/site.want"))(t)), got.String()); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestWindowsFilesGiveTheSameResult(t *testing.T) {
	dir := t.TempDir()
	must(0, os.CopyFS(dir, os.DirFS("testdata/site")))(t)
	for _, path := range slices.Concat(must(filepath.Glob(dir+"/*.[ct]*"))(t), must(filepath.Glob(dir+"/*/*"))(t)) {
		text := strings.ReplaceAll(string(must(os.ReadFile(path))(t)), "\n", " \r\n")
		must(0, os.WriteFile(path, []byte("\ufeff"+strings.TrimSpace(text)), 0o644))(t)
	}
	if diff := cmp.Diff(importSite(t, "testdata/site").Files, importSite(t, dir).Files); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestImportedRulesAdmitTheJobsThatSlurmDid(t *testing.T) {
	rules := cluster.New(importSite(t, "testdata/site").Spec)
	const day = 24 * time.Hour
	for _, test := range []struct {
		job     core.JobSpec
		refusal string
	}{
		{core.JobSpec{User: "ann"}, ""},
		{core.JobSpec{User: "dora"}, "has no account"},
		{core.JobSpec{User: "cy"}, "does not allow account guests"},
		{core.JobSpec{User: "cy", Partition: "lab", Nodes: 2}, ""},
		{core.JobSpec{User: "cy", Partition: "lab"}, "waits for QOSMinCpuNotSatisfied"},
		{core.JobSpec{User: "cy", Partition: "lab", QOS: "normal"}, "is not allowed to use QOS normal"},
		{core.JobSpec{User: "cy", Partition: "gpu"}, "allowed: physics"},
		{core.JobSpec{User: "ann", Partition: "lab", TimeLimit: 7 * day}, ""}, // her own limit replaces her account's
		{core.JobSpec{User: "ann", Partition: "lab", TimeLimit: 8 * day}, "waits for AssocMaxWallDurationPerJobLimit"},
		{core.JobSpec{User: "ann", Partition: "staff"}, "none of these groups: nobody-knows"},
		{core.JobSpec{User: "ann", Partition: "admin"}, "allowed: root"},
		{core.JobSpec{User: "ann", Nodes: 5}, "waits for AssocMaxNodePerJobLimit"},
		{core.JobSpec{User: "bob"}, ""},
		{core.JobSpec{User: "bob", Partition: "gpu"}, "cannot use account physics in partition gpu"},
		{core.JobSpec{User: "bob", QOS: "short"}, ""},
		{core.JobSpec{User: "ann", QOS: "short"}, "user ann is not allowed to use QOS short"},
	} {
		job := test.job
		job.Nodes, job.Tasks, job.CPUsPerTask = max(job.Nodes, 1), max(job.Nodes, 1), 1
		job.UID, job.Terms = 1000, &core.Terms{Groups: "lab"}
		rules.Assign(&job)
		class := rules.Class(cluster.KeyOf(&job))
		err := class.Admit(&job)
		if waits := class.Standing(&job, job.Nodes); err == nil && waits != (cluster.Verdict{}) {
			err = fmt.Errorf("waits for %s", waits.Reason)
		}
		if (err == nil) != (test.refusal == "") || err != nil && !strings.Contains(err.Error(), test.refusal) {
			t.Errorf("%s in %s: got %v, want %q", job.User, job.Partition, err, test.refusal)
		}
	}
	if rules.Has(must(rules.Partition("empty"))(t), &core.Node{Name: "n001"}) {
		t.Error("the partition without nodes has one")
	}
}

func TestPartitionIsClosedIfItsRuleCannotBeExpressed(t *testing.T) {
	const dump = "Cluster - c\nParent - root\nUser - ann"
	for _, test := range [][2]string{
		{"AllowAccounts=a"},
		{"DenyAccounts=a"},
		{"AllowQos=high"},
		{"DenyQos=normal"},
		{"MaxNodes=0"},
		{"MaxTime=0"},
		{"AllowAccounts=a", dump},
		{"RootOnly=YES", dump},
	} {
		result := must(importText(t, nodes+"PartitionName=p Nodes=ALL Default=YES "+test[0], test[1]))(t)
		reported := slices.ContainsFunc(result.Notes, func(n Note) bool {
			return n.Kind == Restriction && n.Line == 3 && n.Key+"="+n.Value == test[0] && strings.Contains(n.Reason, "inactive")
		})
		if state := result.Spec.Partitions[0].State; state != core.PartitionInactive || !reported {
			t.Errorf("%s: state %q, notes %+v", test[0], state, result.Notes)
		}
	}
}

func TestConversions(t *testing.T) {
	const partition = "\nPartitionName=p Nodes=ALL Default=YES"
	for _, test := range []struct{ conf, dump, want string }{
		{
			conf: "PreemptType=preempt/partition_prio\nPreemptMode=suspend,gang\nPartitionName=a Nodes=n1 Priority=5 PreemptMode=off" +
				partition,
			want: `partition "a" { nodes = "n1" tier = 5 priority = 5 } ` +
				`partition "p" { default = true tier = 1 priority = 1 preempt = "suspend" }`,
		},
		{conf: "SchedulerType=sched/builtin SelectTypeParameters=CR_LLN" + partition, want: `backfill = "none" placement = "worst-fit"`},
		{conf: "SelectTypeParameters=CR_Core,LL_SHARED_GRES" + partition, want: `shard_placement = "spread"`},
		{conf: "PriorityType=priority/basic\nPriorityWeightAge=5" + partition, want: "has no effect with PriorityType"},
		{conf: partition + " MaxTime=9999-0", want: `max_time = "87600h"`},
		{conf: partition + " TRESBillingWeights=mem=0.001", want: "gib = 1024"},
		{conf: partition, want: "jobs { requeue = true whole_cores = true count_memory = true"},
		{conf: "JobRequeue=0 PreemptExemptTime=1:30" + partition, want: `jobs { requeue = false whole_cores = true min_run_time = "1m30s"`},
		{conf: "PreemptParameters=youngest_first,reclaim_licenses" + partition, want: "reclaim_licenses = true"},
		{conf: "MaxBatchRequeue=7" + partition, want: "max_failed_starts = 7"},
		{conf: "SlurmdParameters=config_overrides" + partition, want: "changed SlurmdParameters: config_overrides is imported"},
		{conf: "MaxBatchRequeue=1000" + partition, want: "imported as 255"},
		{conf: "SlurmdParameters=l3cache_as_socket,Config_Overrides" + partition, want: "lost_hardware { drain = false }"},
		{conf: "SlurmctldParameters=idle_on_node_suspend,node_reg_mem_percent=75" + partition, want: "{ memory_percent = 25 }"},
		{conf: "SlurmctldParameters=node_reg_mem_percent=most" + partition, want: "write a percentage"},
		{conf: "SelectType=select/linear" + partition, want: "whole_nodes = true"},
		{conf: partition + " OverSubscribe=EXCLUSIVE DefCpuPerGPU=4", want: "jobs { whole_nodes = true cpus_per_gpu = 4 }"},
		{conf: partition + " OverSubscribe=FORCE", want: "oversubscribe { jobs = 4 force = true }"},
		{conf: partition + " Shared=yes:2", want: "oversubscribe { jobs = 2 }"},
		{conf: partition + " OverSubscribe=FORCE:x", want: "write NO, EXCLUSIVE"},
		{
			conf: "DefMemPerNode=500" + partition + " DefMemPerGPU=900 MaxMemPerCPU=100",
			want: "default_memory { per_node_mib = 500 per_gpu_mib = 900 } max_memory { per_cpu_mib = 100 }",
		},
		{conf: "DefMemPerNode=500" + partition + " MaxMemPerNode=100", want: "changed DefMemPerNode: exceeds MaxMemPerNode"},
		{conf: "SelectTypeParameters=CR_CPU_Memory" + partition, want: "exclusive_memory = false default_memory { all = true }"},
		{conf: "SelectTypeParameters=CR_CPU_Memory DefMemPerCPU=100" + partition, want: "exclusive_memory = false default_memory { per_cpu_mib = 100 }"},
		{conf: "EnforcePartLimits=ALL" + partition, want: "changed EnforcePartLimits: as with ANY"},
		{conf: "SelectTypeParameters=CR_CPU" + partition, want: "whole_cores = false count_memory = false"},
		{conf: partition + " QOS=long", want: "qos_overrides = true"},
		{
			conf: partition, dump: "QOS - own:Flags=OverPartQOS:PreemptExemptTime=300\nUser - ann",
			want: `qos "own" { overrides_partition = true overrides_accounts = true min_run_time = "5m" }`,
		},
		{conf: partition + " AllowAcounts=a", want: "restriction AllowAcounts: unknown key"},
		{conf: partition + "\nPartitionName=p AllowGroups=lab", want: "restriction AllowGroups: an earlier line defines"},
		{conf: partition, want: `jobs { retention = "5m" } health { down_after = "5m" } mail { program = "/bin/mail" }`},
		{conf: partition, want: `mpi_default = "none"`},
		{conf: "AccountingStoreFlags=job_comment,Job_Script" + partition, want: "store_scripts = true"},
		{conf: "AccountingStoreFlags=job_env" + partition, want: "store_environments = true"},
		{conf: "PriorityWeightAge=1" + partition, want: "changed PriorityType: the weights apply"},
		{conf: "NodeName=m" + partition, want: "changed RealMemory: m offer the memory"},
		{conf: "PrologFlags=X11" + partition, want: "pam_exec as in docs/ssh.md"},
		{conf: "PrologFlags=X11,NoHold" + partition, want: "unsupported PrologFlags: NoHold"},
		{conf: "NodeName=m Feature=GPU_MEM:32GB,a&b,c++" + partition, want: `features = ["GPU_MEM:32GB", "c++"]`},
		{conf: "NodeSet=a Feature=cpu\nNodeSet=b Feature=x:1\nPartitionName=p Nodes=a,b,n1", want: `nodes = "n1" select = "cpu|x:1"`},
		{conf: "NodeSet=a Feature=cpu\nPartitionName=p Nodes=a", want: `cpus = 0 labels = { cpu = "" }`},
		{conf: "MaxNodeCount=5" + partition, want: "start dynamic nodes with agent-dynamic.hcl"},
		{conf: "HealthCheckInterval=9 HealthCheckProgram=/check" + partition, want: `ignore_exit_code = ["health"]`},
		{conf: "HealthCheckInterval=9 HealthCheckProgram=/nhc-wrapper" + partition, want: `"--", "PATH=$ROWEL_CHECK_DIR:$PATH"]`},
		{conf: "HealthCheckInterval=9 HealthCheckProgram=/check HealthCheckNodeState=CYCLE,IDLE" + partition, want: `when = "idle"`},
		{conf: "HealthCheckInterval=9 HealthCheckProgram=/check HealthCheckNodeState=IDLE,MIXED" + partition, want: "whatever the node's state"},
		{conf: partition, dump: "QOS - a:GrpJobs=9\nUser - ann:GrpJobs=1", want: "jobs = 9 } } overrides_accounts = true"},
		{conf: "NodeName=m Gres=gpu:2,shard:8" + partition, want: `gres = "gpu:2,shard:8"`},
		{conf: "NodeName=m Gres=gpu:2,shard:9" + partition, want: "the node offers gpu:2,shard:8"},
		{conf: partition + " TRESBillingWeights=gres/shard=0.5", want: "shard = 500"},
		{conf: "NextYearsKey=1" + partition, want: "unsupported NextYearsKey: unknown key"},
		{conf: "AccountingStorageEnforce=limits" + partition, want: "restriction AccountingStorageEnforce: accounts, users"},
		{conf: "NodeName=m CPUs=5 Sockets=2 CoresPerSocket=3" + partition, want: "cpus = 6"},
		{conf: "NodeName=m Procs=4 ThreadsPerCore=2 CpuSpecList=0" + partition, want: `cpus = 2 reserved_cpus = "0"`},
		{
			conf: partition, dump: "Cluster - c:GrpJobs=9\nParent - root\nAccount - A\nParent - a\nUser - ann",
			want: `account "a" { parent = "root" } account "root" { limits { group { jobs = 9 } }`,
		},
		{
			conf: partition, dump: "QOS - fast:MaxTRESPerUser=gres/gpu=0:MaxWallDurationPerJob=90\nUser - ann",
			want: `qos "fast" { limits { per_user { gpus = 0 } per_job { wall = "1h30m" } } overrides_accounts = true }`,
		},
		{conf: partition, dump: "User - ann:GrpTRES=gres/gpu:a100=0", want: `group { tres = "gres/gpu:a100=0" }`},
		{conf: partition, dump: "User - ann:GrpTRES=energy=5", want: "restriction GrpTRES: energy=5 is not enforced"},
		{
			conf: partition, dump: "User - ann:GrpTRESRunMins=cpu=0,mem=1G:GrpJobsAccrue=3:MaxTRESMinsPerJob=license/x=9:MaxJobsAccrue=2",
			want: `group { minutes = "cpu=0,mem=1024" accruing = 3 } max { minutes = "license/x=9" accruing = 2 }`,
		},
		{conf: "PriorityFlags=MAX_TRES,FAIR_TREE" + partition, want: `billing_mode = "max"`},
		{
			conf: "SelectTypeParameters=CR_Core" + partition, dump: "User - ann:GrpTRES=mem=1G",
			want: "restriction PartitionName: does not count memory",
		},
		{conf: partition, dump: "User - ann:QOS='+owner':DefaultQOS=Owner", want: `qos = ["+owner"] default_qos = "owner"`},
		{conf: partition, dump: "User - ann:QOS='+a,b':Fairshare=parent", want: `qos = ["a", "b"] parent_shares = true`},
		{conf: partition, dump: "User - ann:QOS='$'", want: `account "root" { qos = ["-normal"] }`},
		{conf: partition, dump: "Cluster - c:QOS='+a'\nUser - ann", want: `qos = ["normal", "a"]`},
		{conf: partition, dump: "User - ann:QOS=a\nQOS - a:Description='Late'", want: `qos "a" { overrides_accounts = true description = "Late" }`},
		{conf: partition, dump: "User - ann\nUser - ann:MaxJobs=1", want: "restriction User: an earlier line defines the association"},
		{
			conf: "PartitionName=GPU Nodes=n1", dump: "User - ann\nUser - ann:Partition='gpu':MaxJobs=2",
			want: `account "root" { } account "root" { limits { max { jobs = 2 } } partition = "GPU" }`,
		},
		{
			conf: "NodeName=r[1-3] CPUs=10 RealMemory=1000 Gres=gpu:a100:4\nPartitionName=p Nodes=r[1-2] QOS=half Default=YES",
			dump: "QOS - half:Flags='Relative':GrpTRES=cpu=50,gres/gpu=25:MaxTRESPerUser=mem=25M:GrpJobs=7\nUser - ann",
			want: `group { jobs = 7 cpus = 10 gpus = 2 } per_user { memory_mib = 500 }`,
		},
		{conf: partition, dump: "QOS - half:Flags='Relative':GrpTRES=gres/nic=50\nUser - ann", want: "percentage of gres/nic is left out"},
		{conf: "PartitionName=p Nodes=ALL TRESBillingWeights=CPU=1,GRES/gpu:A100=2.5", want: `cpu = 1000 gres = "gpu:A100:2500"`},
		{conf: partition, dump: "User - ann\nUser - '${x}'", want: "restriction User: left out because its name"},
	} {
		result := must(importText(t, nodes+test.conf, test.dump))(t)
		var all strings.Builder
		for _, file := range result.Files {
			all.Write(file.Contents)
		}
		for _, n := range result.Notes {
			fmt.Fprintf(&all, "%s %s: %s\n", n.Kind, n.Key, n.Reason)
		}
		if got := strings.Join(strings.Fields(all.String()), " "); !strings.Contains(got, test.want) {
			t.Errorf("%q %q: want %s in\n%s", test.conf, test.dump, test.want, got)
		}
	}
}

func TestSpecificationDoesNotGrowWithUsersTimesPartitions(t *testing.T) {
	conf, dump := nodes, ""
	for i := range 100 {
		conf += fmt.Sprintf("PartitionName=p%d Nodes=ALL\n", i)
		dump += fmt.Sprintf("User - u%d:Partition=p%[1]d\n", i)
	}
	if n := strings.Count(string(must(importText(t, conf, dump))(t).Files[0].Contents), `"u7"`); n != 1 {
		t.Errorf("a user is named %d times", n)
	}
}

func TestErrorsNameTheLine(t *testing.T) {
	const partition = "PartitionName=p Nodes=ALL"
	for _, test := range []struct{ conf, dump, want string }{
		{conf: partition + " \\\nMaxTime=2d", want: `slurm.conf:4: invalid MaxTime "2d": expected minutes`},
		{conf: partition + "\nAllowGroups=lab", want: "slurm.conf:4: AllowGroups is outside a NodeName or PartitionName line"},
		{conf: partition + " RootOnly=maybe", want: `slurm.conf:3: invalid RootOnly "maybe"`},
		{conf: "NodeName=m[3-1]\n" + partition, want: "slurm.conf:3: invalid NodeName"},
		{want: "slurm.conf: no partition"},
		{conf: partition, dump: "Parent - x\nUser - ann", want: `dump:1: invalid Parent "x"`},
		{conf: partition, dump: "User - ann:MaxJobs=many", want: `dump:1: invalid MaxJobs "many"`},
		{conf: partition, dump: "Cluster - c", want: "dump: no user"},
	} {
		if _, err := importText(t, nodes+test.conf, test.dump); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%q %q: got %v, want %q", test.conf, test.dump, err, test.want)
		}
	}
}

func TestTopologyIsCheckedAndMayBeLarge(t *testing.T) {
	in := Input{SlurmConf: "testdata/site/slurm.conf", TopologyConf: t.TempDir() + "/t.conf", Port: 1}
	must(0, os.WriteFile(in.TopologyConf, []byte("# top\n\nSwitchName=a Nodes=n1\nSwitchName=a Nodes=n2"), 0o644))(t)
	if _, err := Import(in); err == nil || !strings.Contains(err.Error(), "t.conf:4: invalid topology") {
		t.Errorf("got %v, want an error in line 4", err)
	}
	var large strings.Builder
	for i := range 2000 {
		fmt.Fprintf(&large, "SwitchName=switch%d Nodes=node%d\n", i, i)
	}
	must(0, os.WriteFile(in.TopologyConf, []byte(large.String()), 0o644))(t)
	if got := len(must(Import(in))(t).Spec.TopologyOf("").Switches); got != 2000 {
		t.Errorf("got %d switches, want 2000", got)
	}
}

func TestPluginVersionsAreTheShippedOnes(t *testing.T) {
	for dir, version := range map[string]string{
		"policy/backfill": backfillVersion, "policy/topology": topologyVersion, "admission/limits": limitsVersion,
		"automation/prolog": prologVersion, "automation/epilog": epilogVersion,
		"check/command": commandVersion, "automation/budget": budgetVersion, "automation/export": exportVersion,
		"automation/power": powerVersion, "automation/scrontab": scrontabVersion,
	} {
		source := must(os.ReadFile("../../../../../plugins/" + dir + "/main.go"))(t)
		if !strings.Contains(string(source), fmt.Sprintf("Version: %q", version)) {
			t.Errorf("plugins/%s does not have version %s", dir, version)
		}
	}
}

func FuzzImport(f *testing.F) {
	read := func(name string) string { return string(must(os.ReadFile("testdata/site/" + name))(f)) }
	settings, _, _ := strings.Cut(read("slurm.conf"), "Include")
	f.Add(settings+read("alps-nodes.conf")+read("conf.d/partitions.conf"), read("cluster.cfg"))
	f.Fuzz(func(t *testing.T, conf, dump string) {
		// An Include line could read any file of this machine.
		conf = strings.ReplaceAll(strings.ToLower(strings.ReplaceAll(conf, `\`, "")), "include", "")
		if result, err := importText(t, conf, dump); err == nil {
			must(0, result.Spec.Validate())(t)
		}
	})
}
