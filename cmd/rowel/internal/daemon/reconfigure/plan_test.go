package reconfigure

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	specs "github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/config"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/spectree"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/wire"
)

// site is a cluster without jobs.
type site struct {
	t    testing.TB
	dir  string
	spec *core.ClusterSpec
	last memory
}

func newSite(t testing.TB) *site {
	s := &site{t: t, dir: t.TempDir(), spec: &core.ClusterSpec{}}
	s.spec.Normalize()
	return s
}

func (s *site) write(name, text string) string {
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		s.t.Fatal(err)
	}
	return path
}

// reconfigure applies a slurm.conf with these lines and the nodes n1 and n2, and returns the notes.
func (s *site) reconfigure(lines ...string) string {
	s.t.Helper()
	s.write("slurm.conf", "ClusterName=a\nSlurmctldHost=ctl\nNodeName=n[1-2] CPUs=2\n"+strings.Join(lines, "\n")+"\n")
	notes, err := s.apply()
	if err != nil {
		s.t.Fatal(err)
	}
	return notes
}

// apply applies the files as they are, and returns the notes.
func (s *site) apply() (string, error) {
	own := &wire.SlurmConfCopy{Path: filepath.Join(s.dir, "slurm.conf"), Commands: []string{"suspend", "resume", "export"}}
	_, own.Digest, _ = read(own.Path, &core.ClusterSpec{})
	p := &pass{copies: []*wire.SlurmConfCopy{own}, copy: own, own: config.Default(), last: s.last}
	if err := p.read(s.spec); err != nil {
		return "", err
	}
	next, err := p.plan(s.spec, []*core.Plugin{{Name: "fifo", Kind: core.PluginPolicy}, {Name: "backfill", Kind: core.PluginPolicy}})
	if err != nil {
		return "", err
	}
	if err := next.Validate(); err != nil {
		return "", err
	}
	s.spec, s.last = next, p.remember()
	return strings.Join(p.report(&s.last, hclog.NewNullLogger()), "\n"), nil
}

func (s *site) want(got any, want string) {
	s.t.Helper()
	if text := fmt.Sprint(got); text != want {
		s.t.Errorf("\n got %s\nwant %s", text, want)
	}
}

func (s *site) partitions() (all []string) {
	for _, p := range s.spec.Partitions {
		all = append(all, fmt.Sprintf("%s/%s/%v%s", p.Name, p.State, p.MaxTime, map[bool]string{true: "*"}[p.Default]))
	}
	return all
}

// The results are those of Slurm 24.11.5.
func TestReconfigFlagsKeepPartitionsAsInSlurm(t *testing.T) {
	for flags, want := range map[string]string{
		"":                           "[deleted//0s main//2h* new//0s quiet/drain/2h]",
		"KeepPartState":              "[deleted//0s main/down/2h* new//0s quiet//2h]",
		"KeepPartInfo":               "[deleted//0s made//3m main/down/7m* new//0s old//0s quiet//1h]",
		"keeppartstate,keeppartinfo": "[deleted//0s made//3m main/down/7m* new//0s old//0s quiet//1h]",
	} {
		s := newSite(t)
		s.reconfigure("ReconfigFlags="+flags, "PartitionName=main Nodes=ALL Default=YES MaxTime=60", "PartitionName=quiet Nodes=n1 MaxTime=60",
			"PartitionName=deleted Nodes=n1", "PartitionName=old Nodes=n1")
		s.want(s.partitions(), "[deleted//0s main//1h* old//0s quiet//1h]")
		s.spec.Partitions[0] = core.Partition{Name: "made", MaxTime: 180e9}
		s.spec.Partitions[1].State, s.spec.Partitions[1].MaxTime = core.PartitionDown, 420e9
		s.reconfigure("ReconfigFlags="+flags, "PartitionName=main Nodes=ALL Default=YES MaxTime=120",
			"PartitionName=quiet Nodes=n1 MaxTime=120 State=DRAIN", "PartitionName=deleted Nodes=n1", "PartitionName=new Nodes=n1")
		s.want(s.partitions(), want)
	}
}

func TestKeepPartStateNeitherOpensNorKeepsClosedAPartitionWithUnknownAccounts(t *testing.T) {
	s := newSite(t)
	s.reconfigure("PartitionName=p Nodes=ALL")
	const restricted = "ReconfigFlags=KeepPartState\nPartitionName=p Nodes=ALL AllowAccounts=lab"
	if notes := s.reconfigure(restricted); !strings.Contains(notes, "add them with sacctmgr") {
		t.Errorf("notes: %s", notes)
	}
	s.want(s.partitions(), "[p/inactive/0s*]")
	s.spec.Accounts = []core.Account{{Name: "lab"}}
	s.reconfigure(restricted)
	s.want(s.partitions(), "[p//0s*]")
	s.want(s.spec.Partitions[0].Allow.Accounts, "[lab]")
}

func TestPartitionOfAReservationStaysUntilThatIsDeleted(t *testing.T) {
	s := newSite(t)
	const only = "ReconfigFlags=KeepPartState\nPartitionName=p Nodes=ALL"
	s.reconfigure(only, "PartitionName=q Nodes=ALL Default=YES")
	booked, err := config.ParseSpec("", []byte(`partition "q" {}
reservation "r" {
  partition = "q"
  nodes     = "n1"
  users     = ["ann"]
  start     = "2030-01-01T00:00:00Z"
  end       = "2030-01-02T00:00:00Z"
}`))
	if err != nil {
		t.Fatal(err)
	}
	s.spec.Reservations = booked.Reservations
	s.reconfigure(only)
	s.want(s.partitions(), "[p//0s* q/drain/0s]")
	s.reconfigure(only, "PartitionName=q Nodes=ALL")
	s.want(s.partitions(), "[p//0s* q//0s]")
	s.spec.Reservations = nil
	s.reconfigure(only)
	s.want(s.partitions(), "[p//0s*]")
}

func TestTopologyFollowsItsFile(t *testing.T) {
	s := newSite(t)
	const keeping = "ReconfigFlags=KeepPartInfo\nPartitionName=p Nodes=ALL"
	s.spec.Plugins = []core.PluginUse{{Name: "backfill", Version: "1.0.0"}}
	for _, name := range []string{"first", "second"} {
		s.write("topology.conf", "SwitchName="+name+" Nodes=n[1-2]\n")
		s.reconfigure(keeping+" Topology=default", "TopologyPlugin=topology/tree")
		s.want([]any{strings.Contains(fmt.Sprint(s.spec.Topologies), name), len(s.spec.Plugins), s.spec.Plugins[0].Name}, "[true 1 topology]")
	}
	if err := os.Remove(filepath.Join(s.dir, "topology.conf")); err != nil {
		t.Fatal(err)
	}
	s.reconfigure(keeping)
	s.want([]any{s.spec.Topologies, s.spec.Plugins}, "[[] []]")
}

const powerSaving = "PartitionName=p Nodes=ALL\nSuspendTime=60\nSuspendProgram=/s\nResumeProgram=/r"

func TestPowerExceptionsAreResetUnlessKept(t *testing.T) {
	for flags, want := range map[string]string{"": "[n1] <nil> 60 3", "KeepPowerSaveSettings": "[n[1-2]] [down] 60 3"} {
		s := newSite(t)
		settings := func() string {
			var c map[string]any
			_ = json.Unmarshal(specs.FindPlugin(s.spec, "power").Config, &c)
			return fmt.Sprint(c["exclude_nodes"], c["exclude_states"], c["idle_seconds"], c["native"])
		}
		s.reconfigure(powerSaving, "ReconfigFlags="+flags, "SuspendExcNodes=n1")
		specs.FindPlugin(s.spec, "power").Config = []byte(`{"exclude_nodes":["n[1-2]"],"exclude_states":["down"],"idle_seconds":1,"native":3}`)
		s.reconfigure(powerSaving, "ReconfigFlags="+flags, "SuspendExcNodes=n1")
		s.want(settings(), want)
		s.reconfigure(powerSaving, "ReconfigFlags="+flags, "SuspendExcNodes         = n2")
		s.want(settings()[:4], "[n2]")
	}
}

func TestOwnPluginsKeepTheirOrderGrantsAndVersion(t *testing.T) {
	s := newSite(t)
	names := func() (all []string) {
		for _, use := range s.spec.Plugins {
			all = append(all, use.Name)
		}
		return all
	}
	const lines = powerSaving + "\nMaxArraySize=5\nSchedulerType=sched/builtin"
	s.reconfigure(lines)
	s.spec.Plugins[0] = core.PluginUse{Name: "fifo", Version: "1.0.0"}
	s.spec.Plugins = slices.Insert(s.spec.Plugins, 1, core.PluginUse{Name: "lua", Version: "1.0.0"})
	power := specs.FindPlugin(s.spec, "power")
	power.Version, power.Grants = "9.0.0", append(power.Grants, "command:own")
	before := *s.spec
	if notes := s.reconfigure(lines); !strings.Contains(notes, "policy backfill have no effect") {
		t.Errorf("notes: %s", notes)
	}
	s.want(spectree.Compare(&before, s.spec), "[]")
	s.want(names(), "[fifo lua limits power]")
	s.reconfigure("PartitionName=p Nodes=ALL")
	s.want(names(), "[fifo lua]")
}

func TestNativeKeysSurviveAndTheOthersFollowWithoutAMemory(t *testing.T) {
	s := newSite(t)
	const preempting = "PreemptType=preempt/partition_prio PreemptMode=CANCEL"
	const native = `partition "p" {
  preempt = "cancel"
  preempt_peers = true
  allow { users = ["ann", "root"] }
  deny { users = ["bob"] }
  jobs { requeue = false }
  %s
}
rights {
  admins      = ["ann"]
  others_jobs = "hidden"
}
jobs { exclusive_memory = true }
slurm { root_tokens_act_for_others = false }
first_job_id = 500
%s`
	var err error
	if s.spec, err = config.ParseSpec("", fmt.Appendf(nil, native, "max_nodes = 3", `licenses = "x:1"`)); err != nil {
		t.Fatal(err)
	}
	s.reconfigure("PartitionName=p Nodes=ALL DisableRootJobs=YES", preempting)
	p := s.spec.Partitions[0]
	s.want([]any{p.PreemptPeers, p.Allow.Users, p.Deny.Users, *p.Jobs.Requeue, p.MaxNodes}, "[true [ann root] [bob root] false 0]")
	s.want([]any{s.spec.Rights.Admins, s.spec.Rights.OthersJobs, *s.spec.Jobs.ExclusiveMemory, s.spec.Slurm.ImpliesActsFor()}, "[[ann] hidden true false]")
	s.want([]any{s.spec.FirstJobID, s.spec.Licenses}, "[500 ]")
	s.reconfigure("PartitionName=p Nodes=ALL", "PrivateData=usage", preempting)
	s.want([]any{s.spec.Partitions[0].Deny.Users, s.spec.Rights.OthersJobs}, "[[bob] redacted]")
	s.reconfigure("PartitionName=p Nodes=ALL", preempting)
	s.want(s.spec.Rights.OthersJobs, "")
}

func TestQOSKeepWhatSacctmgrHasSet(t *testing.T) {
	s := newSite(t)
	s.spec.QOS = []core.QOS{{Name: "high", Preempts: []string{"low", "own"}}, {Name: "low"}, {Name: "own", Preempt: core.PreemptCancel}}
	notes := s.reconfigure("PartitionName=p Nodes=ALL QOS=part", "PreemptType=preempt/qos", "PreemptMode=REQUEUE")
	notes += s.reconfigure("PartitionName=p Nodes=ALL")
	var got []string
	for _, q := range s.spec.QOS {
		got = append(got, fmt.Sprint(q.Name, q.Preempts, q.Preempt))
	}
	s.want(got, "[high[low own] low[]requeue own[]cancel part[]]")
	if !strings.Contains(notes, "QOS own keeps its PreemptMode cancel") || !strings.Contains(notes, "QOS high preempts others") {
		t.Errorf("notes: %s", notes)
	}
}

// everySetting sets each key of the specification that slurm.conf can express, in one of its variants.
var everySetting = []string{`Licenses=x:1
FirstJobId=9
PrivateData=jobs
PriorityWeightAge=1 PriorityWeightFairshare=1 PriorityWeightJobSize=1 PriorityWeightPartition=1 PriorityWeightQOS=1
PriorityFavorSmall=YES PriorityMaxAge=5 PriorityDecayHalfLife=5 PriorityFlags=MAX_TRES
DefCpuPerGPU=1 DefMemPerGPU=1 DefMemPerCPU=1 MaxMemPerCPU=2 OverTimeLimit=1 SelectType=select/linear
PreemptType=preempt/partition_prio PreemptMode=CANCEL PreemptExemptTime=1 PreemptParameters=reclaim_licenses
AccountingStoreFlags=job_script,job_env MpiDefault=pmix LaunchParameters=use_interactive_step InteractiveStepOptions=--pty
SlurmdParameters=config_overrides SlurmctldParameters=node_reg_mem_percent=90 Prolog=/p MaxArraySize=5
KillOnBadExit=1 WaitTime=1 JobFileAppend=1 MailDomain=example.org DependencyParameters=kill_invalid_depend
TaskPluginParam=cores,OOMKillStep SelectTypeParameters=CR_Core,CR_ONE_TASK_PER_CORE
TopologyPlugin=topology/tree
NodeName=m Weight=2
PartitionName=DEFAULT Nodes=n1 State=DOWN MaxTime=9 DefaultTime=1 MinNodes=1 MaxNodes=2 PriorityTier=2 PriorityJobFactor=2 QOS=q
PartitionName=DEFAULT Hidden=YES ReqResv=YES MaxCPUsPerNode=1 GraceTime=1 ExclusiveUser=YES ExclusiveTopo=YES Topology=default OverTimeLimit=2 Alternate=z
PartitionName=DEFAULT DefCpuPerGPU=1 DefMemPerGPU=1 TRESBillingWeights=CPU=1,Mem=1G,GRES/gpu=1,GRES/shard=1,GRES/gpu:a=1
PartitionName=a AllowAccounts=lab AllowQos=q AllowGroups=g RootOnly=YES MaxMemPerCPU=2
PartitionName=b DenyAccounts=lab DenyQos=q DisableRootJobs=YES OverSubscribe=EXCLUSIVE DefMemPerNode=1 MaxMemPerNode=2
PartitionName=z Nodes="" Alternate=a`, `DefMemPerNode=1 MaxMemPerNode=2 PreemptType=preempt/qos
PartitionName=b Nodes=ALL
PartitionName=a Nodes=ALL`, `PartitionName=a Nodes=ALL OverSubscribe=FORCE:2
NodeName=s1 CPUs=2 ThreadsPerCore=2 Gres=gpu:1 State=DRAIN Reason=new`}

// A key that is in neither group would be erased by each reconfiguration.
func TestEveryKeyIsImportedOrKept(t *testing.T) {
	kept := append(allKeptKeys(), "accounts", "users", "qos", "plugins", "partitions.*.plugins", "only_declared_nodes",
		"partitions.*.jobs.default_memory.per_cpu_mib") // the import writes it as mem_per_cpu_mib
	imported := map[string]bool{}
	for _, lines := range everySetting {
		s := newSite(t)
		s.spec.Accounts = []core.Account{{Name: "lab"}}
		s.write("topology.conf", "SwitchName=s Nodes=n[1-2]\n")
		s.reconfigure(lines)
		walkKeys("", reflect.ValueOf(*s.spec), func(key string, value reflect.Value) { imported[key] = imported[key] || !value.IsZero() })
	}
	for key, isImported := range imported {
		if !isImported && !slices.ContainsFunc(kept, func(k string) bool { return strings.HasPrefix(key+".", k+".") }) {
			t.Errorf("%s: add its setting to everySetting, or the key to kept.go", key)
		}
	}
	for _, key := range kept {
		found := false
		for known := range imported {
			found = found || strings.HasPrefix(known+".", key+".")
		}
		if !found {
			t.Errorf("the specification has no key %s", key)
		}
	}
}

func walkKeys(key string, value reflect.Value, visit func(string, reflect.Value)) {
	switch {
	case key == "partitions":
		for i := range value.Len() {
			walkKeys("partitions.*", value.Index(i), visit)
		}
	case value.Kind() == reflect.Struct:
		for field, member := range value.Fields() {
			if field.Tag.Get("hcl") == "-" { // a retired key
				continue
			}
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			walkKeys(strings.TrimPrefix(key+"."+name, "."), member, visit)
		}
	default:
		visit(key, value)
	}
}

func TestPartitionsHaveTheOrderOfTheFile(t *testing.T) {
	s := newSite(t)
	for _, c := range []struct{ file, want string }{
		{"z a m", "map[a:2 m:3 z:1]"},
		{"m a", "map[a:2 m:1 z:0]"},
		{"a m z", "map[a:0 m:0 z:0]"},
	} {
		lines := []string{"ReconfigFlags=KeepPartInfo"}
		for name := range strings.FieldsSeq(c.file) {
			lines = append(lines, "PartitionName="+name+" Nodes=ALL")
		}
		s.reconfigure(lines...)
		order := map[string]uint32{}
		for _, p := range s.spec.Partitions {
			order[p.Name] = p.Order
		}
		s.want(order, c.want)
	}
}

func TestEachReconfigurationNamesAScriptThatIsNotTheActiveOne(t *testing.T) {
	s := newSite(t)
	const lines, inactive, differs = "PartitionName=p Nodes=ALL\nJobSubmitPlugins=lua", "is not active", "keeps its script"
	said := func() []bool {
		notes := s.reconfigure(lines)
		return []bool{strings.Contains(notes, inactive), strings.Contains(notes, differs)}
	}
	path := s.write("job_submit.lua", "old")
	s.want(said(), "[true false]")
	s.last.Reported = nil
	s.spec.Plugins = []core.PluginUse{{Name: "lua", Version: "1.0.0", Config: []byte(`{"files":{"slurm/job_submit.lua":"old"}}`)}}
	s.want(said(), "[false false]")
	s.write("job_submit.lua", "new")
	s.want([]any{said(), said()}, "[[false true] [false true]]")
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	s.want(said(), "[false true]")
}
