package slurmrest

import (
	"cmp"
	"fmt"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmjob"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testguest"
)

// TestEveryAttribute sets each row of package slurmattr with a command, and copies its record through REST. The dump and
// the import of that copy must have the value.
func TestEveryAttribute(t *testing.T) {
	s := newSite(t)
	s.write("cluster.hcl", specification+"topology \"main\" {\n  default = true\n  block \"b\" { nodes = \"n1\" }\n}\n")
	s.write("topology.yaml", "- {topology: main, block: {blocks: [{block: b, nodes: n1}]}}\n")
	s.run("apply", "--yes", "cluster.hcl")
	submitLine(s)
	everyLimit(s)
	everyAccountingKey(s)
	everyPartitionKey(s)
	alternates(s)
	everyReservationFlag(s)
	everyReservationKey(s)
	everyJobText(s)
	everyJobNumber(s)
}

func (s site) imported(partition string) *core.ClusterSpec {
	s.Helper()
	s.write("slurm.conf", "ClusterName=rowel\nSlurmctldHost=n1\nNodeName=n1 CPUs=8\nPartitionName=main Nodes=n1 Default=YES\n"+partition)
	result, err := slurmimport.Import(slurmimport.Input{SlurmConf: filepath.Join(s.dir, "slurm.conf"), Dump: filepath.Join(s.dir, "dump"), Port: 1})
	s.check(err)
	return result.Spec
}

func everyLimit(s site) {
	s.run("plugin", "install", testguest.File(s.T, "plugins/automation/budget"))
	s.run("plugin", "activate", "budget", "--grant=action:allow")
	valueOf := func(l slurmattr.Limit) (given, dumped string) {
		if l.Resource == "" {
			return "cpu=1.5K,mem=2GB", "cpu=1536,mem=2G"
		}
		return "7", "7"
	}
	for i, l := range slurmattr.Limits {
		given, _ := valueOf(l)
		name, names := fmt.Sprint("l", i), l.Names()
		s.run("sacctmgr", "-i", "add", "qos", name, names[len(names)-1]+"="+given)
		s.post(newestDB+"qos", "%s", s.get(newestDB+"qos/"+name).edited("", `qos.0.name="copy`+name+`"`)).want(200)
		if slurmattr.Association.Takes(l) {
			s.run("sacctmgr", "-i", "add", "account", name, l.Name()+"="+given)
			s.run("sacctmgr", "-i", "add", "account", "copy"+name)
			record := s.get(newestDB+"associations?account="+name).edited("", `associations.0.account="copy`+name+`"`)
			s.post(newestDB+"associations", "%s", record).want(200)
		}
	}
	flags, _ := slurmattr.FlagsOf(nil)
	s.run("sacctmgr", "-i", "add", "qos", "flags", "flags="+strings.Join(flags, ","))
	s.post(newestDB+"qos", "%s", s.get(newestDB+"qos/flags").edited("", `qos.0.name="copyflags"`)).want(200)

	me, err := user.Current()
	s.check(err)
	s.run("sacctmgr", "-i", "add", "user", me.Username, "account=physics")
	s.run("sacctmgr", "dump", "rowel", "file=dump")
	spec := s.imported("")
	qos := func(name string) *core.QOS {
		return &spec.Blocks(core.BlockKey{Kind: core.BlockQOS, Name: name}).QOS[0]
	}
	if got, _ := slurmattr.FlagsOf(qos("copyflags")); !slices.Equal(got, flags) {
		s.Errorf("the flags %v became %v", flags, got)
	}
	for i, l := range slurmattr.Limits {
		_, want := valueOf(l)
		name := fmt.Sprint("copyl", i)
		shown := strings.TrimSpace(s.run("sacctmgr", "-nP", "show", "qos", name, "format="+l.Name()))
		if got := qos(name).Limits; l.Dumped(got) != want || l.Shown(got) != shown {
			s.Errorf("a QOS's %s=%s is shown as %q, and imported as %q", l.Name(), want, shown, l.Dumped(got))
		}
		if slurmattr.Association.Takes(l) {
			got := spec.Blocks(core.BlockKey{Kind: core.BlockAccount, Name: name}).Accounts[0].Limits
			got.PerUser, got.PerJob = got.Max, got.Max
			if l.Dumped(got) != want {
				s.Errorf("an account's %s=%s is imported as %q", l.Name(), want, l.Dumped(got))
			}
		}
	}
}

func everyPartitionKey(s site) {
	// A key that stands for one field needs no entry.
	values := map[string]string{
		"AllowGroups": "root", "AllowAccounts": "physics", "DenyAccounts": "physics", "AllowQos": "l0", "DenyQos": "l0", "QoS": "l0",
		"ExclusiveUser": "YES", "ExclusiveTopo": "YES", "Nodes": "n1", "OverSubscribe": "FORCE:2", "OverTimeLimit": "3", "State": "DRAIN",
		"DefMemPerCPU": "5", "DefMemPerNode": "5", "MaxMemPerCPU": "5", "MaxMemPerNode": "5",
		"AllocNodes": "ALL", "LLN": "NO", "DenyGroups": "daemon", "AllowUsers": "root", "DenyUsers": "root", "DisableRootJobs": "YES",
		"JobDefaults": "DefCpuPerGPU=2", "TRESBillingWeights": "CPU=2,Mem=1G,GRES/gpu=3", "Default": "YES", "RootOnly": "YES", "GraceTime": "7", "PreemptMode": "CANCEL",
	}
	const (
		derived    = "PartitionName TotalCPUs TotalNodes SelectTypeParameters TRES"
		notInSlurm = "DenyGroups AllowUsers DenyUsers"
		notInJSON  = notInSlurm + " DisableRootJobs"
	)
	plain := map[string]string{"*bool": "YES", "*uint32": "7", "*core.Duration": "00:07:00", "*string": "main"}
	blank := slurmattr.PartitionOf(&core.ClusterSpec{}, &core.Partition{}, nil)
	for i, key := range slurmattr.PartitionKeys {
		in := func(list string) bool { return slices.Contains(strings.Fields(list), key.Name) }
		if in(derived) {
			continue
		}
		name, want := fmt.Sprint("p", i), cmp.Or(values[key.Name], plain[fmt.Sprintf("%T", key.Of(blank))])
		pair := key.Name + "=" + want
		s.run("scontrol", "create", "PartitionName="+name, pair)
		if !in(notInJSON) {
			record := s.get(newest+"partition/"+name).edited("partitions.0", `name="copy`+name+`"`)
			s.post(newest+"partitions", `{"partitions": [%s]}`, record).want(200)
			name = "copy" + name
		}
		if in("TRESBillingWeights") { // scontrol does not show it
			s.get(newest+"partition/"+name).want(200, "partitions.0.tres.billing_weights="+want)
		} else if shown := s.run("scontrol", "show", "partition", name); !slices.Contains(strings.Fields(shown), pair) {
			s.Errorf("%s is missing from\n%s", pair, shown)
		}
		if in(notInSlurm) {
			continue
		}
		spec := s.imported("PreemptType=preempt/partition_prio\nPreemptMode=requeue\nPartitionName=p " + strings.TrimPrefix(pair, "JobDefaults=") + "\n")
		p := &spec.Blocks(core.BlockKey{Kind: core.BlockPartition, Name: "p"}).Partitions[0]
		if got := slurmattr.PartitionOf(spec, p, []*core.Node{{Name: p.Nodes}}).Shown(key); got != want {
			s.Errorf("%s is imported as %q", pair, got)
		}
	}
	s.run("scontrol", "update", "PartitionName=main", "Default=YES")
}

func (s site) held(options string) (id string) {
	s.Helper()
	return strings.TrimSpace(s.run(append(strings.Fields("sbatch --parsable --hold --account=physics "+options), "--wrap=echo a")...))
}

func (s site) prints(want string, args ...string) {
	s.Helper()
	if got := strings.TrimSpace(s.run(args...)); got != want {
		s.Errorf("%v printed %q, want %q", args, got, want)
	}
}

func submitLine(s site) {
	const line = "sbatch --account=physics --hold --wrap='echo a' --parsable"
	id := s.held("")
	s.get(newest+"job/"+id).want(200, "jobs.0.submit_line="+line)
	s.run("scancel", id)
	s.prints(line, "sacct", "-nPX", "-j", id, "-o", "SubmitLine")
	s.get(newestDB+"job/"+id).want(200, "jobs.0.submit_line="+line)
}

func everyJobText(s site) {
	first := s.held("")
	cases := map[string]map[string]string{
		"CpusPerTres": {"-G1 --cpus-per-gpu=2": "gres/gpu:2"}, "MemPerTres": {"-G1 --mem-per-gpu=9": "gres/gpu:9"},
		"TresPerJob": {"-G2": "gres/gpu:2"}, "TresPerNode": {"--gres=gpu:2": "gres/gpu:2"}, "TresPerTask": {"-c2": "cpu=2"},
		"JobName": {"-Jx": "x"}, "Account": {"": "physics"}, "QOS": {"-qkeys": "keys"}, "WCKey": {"--wckey=x": "x"},
		"Reservation": {"--reservation=r -t1": "r"}, "Licenses": {"-Lmatlab:1": "matlab:1"}, "Features": {"-Cx": "x"}, "Prefer": {"--prefer=x": "x"},
		"ReqNodeList": {"-wn1": "n1"}, "ExcNodeList": {"-xn1": "n1"}, "WorkDir": {"-D/x": "/x"}, "Comment": {"--comment=x": "x"},
		"Dependency": {"-dafterok:" + first: "afterok:" + first + "(unfulfilled)"},
		"Command":    {"": ""}, "AdminComment": {"": ""}, "SchedNodeList": {"": ""}, "BatchHost": {"": ""}, "HetJobIdSet": {"": ""},
		"TresBind": {
			"-G2 --gpu-bind=verbose,map_gpu:0,1": "gres/gpu:verbose,map_gpu:0,1", "-n1 --gpus-per-task=2": "gres/gpu:per_task:2",
			"-n1 --gpus-per-task=2 --tres-bind=gres/gpu:none": "gres/gpu:none", "-G2": "",
		},
	}
	for _, text := range slurmjob.Texts {
		if cases[text.Key] == nil {
			s.Errorf("%s has no case", text.Key)
		}
		for options, want := range cases[text.Key] {
			id := s.held(options)
			s.prints(cmp.Or(want, text.Empty), "squeue", "-hj", id, "-O", text.Column.Name+":50")
			s.get(newest+"job/"+id).want(200, fmt.Sprint("jobs.0.", text.Member, "=", want))
			if shown := s.run("scontrol", "show", "job", id); strings.Contains(strings.ReplaceAll(shown, "=(null)", ""), " "+text.Key+"="+want) != (want != "") {
				s.Errorf("%s: want %s=%s in\n%s", options, text.Key, want, shown)
			}
			s.run("scancel", id)
			for _, field := range text.Fields {
				s.prints(want, "sacct", "-nPX", "-j", id, "-o", field.Name)
			}
		}
	}
}

func alternates(s site) {
	s.run("scontrol", "create", "PartitionName=c", "Nodes=n1", "MaxTime=7")
	s.run("scontrol", "create", "PartitionName=a", "Nodes=n1", "MaxTime=5", "Alternate=c", "State=DRAIN")
	s.prints("c 7:00", "squeue", "-hj", s.held("-p a"), "-o", "%P %l")
	id := s.held("-t 6")
	s.run("scontrol", "update", "job", id, "Partition=a")
	s.prints("c", "squeue", "-hj", id, "-o", "%P")
	s.run("scancel", "-p", "c")
	for _, refused := range []string{"update PartitionName=a Alternate=nope", "delete PartitionName=c"} {
		if out, err := s.command(strings.Fields("scontrol " + refused)...).CombinedOutput(); err == nil || !strings.Contains(string(out), "alternate") {
			s.Errorf("%s: %s, %v", refused, out, err)
		}
	}
	s.run("scontrol", "update", "PartitionName=a", "Alternate=NONE")
	s.run("scontrol", "delete", "PartitionName=c")
	if p := s.imported("PartitionName=p Alternate=nope\n").Partitions[1]; p.Alternate != "" {
		s.Errorf("an unknown alternate is imported: %+v", p)
	}
}

func everyReservationFlag(s site) {
	for _, flag := range slurmattr.ReservationFlags {
		s.run("scontrol", "create", "ReservationName=r", "StartTime=now+10days", "Duration=5", "Nodes=n1", "Accounts=physics", "Flags="+flag.Name)
		s.get(newest+"reservation/r").want(200, "reservations.0.flags=["+flag.Name+" SPEC_NODES]")
		s.post(newest+"reservation", `{"name": "r", "flags": ["NO_%s"]}`, flag.Name).want(200, "reservations.0.flags=[SPEC_NODES]")
		s.run("scontrol", "delete", "ReservationName=r")
	}
}

// shownValues returns the pairs that scontrol shows.
func (s site) shownValues(kind, name string) slurmlive.Record {
	text := s.run("scontrol", "show", kind, name)
	return slurmlive.ParseRecords(text, text[:strings.Index(text, "=")])[0]
}

func everyJobNumber(s site) {
	id := s.held("-n3 -c2 --mincpus=5 -t1 --deadline=now+1day")
	s.run("scancel", id)
	shown, record := s.shownValues("job", id), s.get(newest+"job/"+id)
	check := func(key, column string, member, number any) {
		want := cmp.Or(strings.Replace(shown.Get(key), "Unknown", "", 1), "N/A")
		s.prints(want, "squeue", "-tall", "-hj", id, "-O", column)
		record.want(200, fmt.Sprint("jobs.0.", member, ".number=", number))
	}
	for _, a := range slurmjob.Counts {
		check(a.Key, a.Column.Name, a.Member, cmp.Or(map[string]string{"NumTasks": "3", "CPUs/Task": "2", "MinCPUsNode": "5"}[a.Key], shown.Get(a.Key)))
	}
	for _, a := range slurmjob.Times {
		at, _ := time.ParseInLocation("2006-01-02T15:04:05", shown.Get(a.Key), time.Local)
		check(a.Key, a.Column.Name, a.Member, max(at.Unix(), 0))
	}
}

func everyAccountingKey(s site) {
	values := map[string]string{
		"Share": "7", "QOS": "keys,normal", "DefaultQOS": "keys", "Priority": "7", "Preempt": "l0,l1", "PreemptMode": "requeue",
		"UsageFactor": "1.500000", "GraceTime": "00:00:07", "PreemptExemptTime": "00:07:00", "Flags": "NoDecay",
	}
	add := map[slurmattr.Holder][]string{}
	for _, key := range slurmattr.Keys {
		add[key.Holder] = append(add[key.Holder], key.Name+"="+cmp.Or(values[key.Name], "7"))
	}
	s.run(append(strings.Fields("sacctmgr -i add qos keys"), add[slurmattr.QOS]...)...)
	s.run(append(strings.Fields("sacctmgr -i add account keys"), add[slurmattr.Association]...)...)
	s.run("sacctmgr", "-i", "add", "account", "copy")
	s.run("sacctmgr", "-i", "modify", "account", "physics", "set", "qos+=keys")
	s.post(newestDB+"qos", "%s", s.get(newestDB+"qos/keys").edited("", `qos.0.name="copy"`)).want(200)
	s.post(newestDB+"associations", "%s", s.get(newestDB+"associations?account=keys").edited("", `associations.0.account="copy"`)).want(200)
	s.run("sacctmgr", "-i", "modify", "qos", "l2", "set", "preempt=copy") // else the import drops the mode
	s.run("sacctmgr", "dump", "rowel", "file=dump")
	spec := s.imported("PreemptType=preempt/qos\nPreemptMode=cancel\n").
		Blocks(core.BlockKey{Kind: core.BlockQOS, Name: "copy"}, core.BlockKey{Kind: core.BlockAccount, Name: "copy"})
	a := spec.Accounts[0]
	for _, key := range slurmattr.Keys {
		want, which := cmp.Or(values[key.Name], "7"), map[bool]string{true: "qos copy", false: "assoc account=copy"}[key.Holder == slurmattr.QOS]
		s.prints(want, strings.Fields("sacctmgr -nP show "+which+" format="+key.Name)...)
		if got, _ := key.Of(slurmattr.Record{QOS: &spec.QOS[0], Shares: a.Shares, AllowedQOS: a.QOS, DefaultQOS: a.DefaultQOS}); got != want {
			s.Errorf("%s=%s is imported as %q", key.Name, want, got)
		}
	}
}

// everyReservationKey creates a reservation again from what scontrol shows, and copies that one through REST.
func everyReservationKey(s site) {
	s.post(newest+"reservation", `{"name": "r", "start_time": %d, "duration": 5, "node_list": "n1", "accounts": "physics",
		"licenses": "matlab:2", "tres": "license/matlab=1"}`, time.Now().Unix()+3600).want(200, "reservations.0.licenses=[matlab:1]")
	s.run("scontrol", "delete", "ReservationName=r")
	s.run(strings.Fields("scontrol create ReservationName=r StartTime=now+10days Duration=5 Nodes=n1 Accounts=physics Licenses=matlab:1 " +
		"PartitionName=main Flags=FLEX")...)
	want, line := s.shownValues("reservation", "r"), s.run("scontrol", "-o", "show", "reservation", "r")
	s.run("scontrol", "delete", "ReservationName=r")
	s.run(strings.Fields("scontrol create " + line)...)
	record := s.get(newest + "reservation/r").edited("reservations.0")
	s.run("scontrol", "delete", "ReservationName=r")
	s.post(newest+"reservation", "%s", record).want(200)
	got := s.shownValues("reservation", "r")
	for i, key := range slurmattr.ReservationKeys {
		if got[i].Key != key.Name || got[i] != want[i] {
			s.Errorf("%s: %v became %v", key.Name, want[i], got[i])
		}
	}
}
