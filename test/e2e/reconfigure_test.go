package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
)

// kit is a site's generator of slurm.conf, with a directory on each controller.
type kit struct {
	*cluster
	settings, nodes string
	partitions      map[string]string // the rest of each one's line, which has a file of its own
}

func newKit(t *testing.T, controllers int) *kit {
	k := &kit{
		cluster:    newCluster(t, controllers, ""),
		nodes:      "NodeName=n[1-2] CPUs=2 Features=old Weight=5",
		partitions: map[string]string{"batch": "Nodes=ALL Default=YES MaxTime=60", "short": "Nodes=n2 MaxTime=60"},
	}
	for _, r := range k.replicas { // the key needs no restart
		text := k.contents(filepath.Base(r.config)) + fmt.Sprintf("\nreconfigure { slurm_conf = %q }\n", k.dirOf(r)+"/slurm.conf")
		writeFile(t, k.dir, filepath.Base(r.config), text, 0o644)
	}
	k.generate(k.replicas...)
	return k
}

func (k *kit) dirOf(r *replica) string { return filepath.Join(k.dir, r.name+"-etc") }

func (k *kit) generate(on ...*replica) {
	for _, r := range on {
		dir := k.dirOf(r)
		if err := os.RemoveAll(dir); err != nil {
			k.t.Fatal(err)
		}
		if err := os.MkdirAll(dir+"/partitions.d", 0o755); err != nil {
			k.t.Fatal(err)
		}
		writeFile(k.t, dir, "slurm.conf", "ClusterName=kit\nSlurmctldHost=ctl-1\nSelectTypeParameters=CR_CPU\n"+k.settings+
			"\nInclude nodes.conf\nInclude partitions.d/*.conf\n", 0o644)
		writeFile(k.t, dir, "nodes.conf", k.nodes+"\n", 0o644)
		for name, rest := range k.partitions {
			writeFile(k.t, dir, "partitions.d/"+name+".conf", "PartitionName="+name+" "+rest+"\n", 0o644)
		}
	}
}

// reconfigure expects an exit code, and texts on standard error.
func (k *kit) reconfigure(code int, wanted ...string) (stderr string) {
	k.t.Helper()
	_, stderr, got := cli(k.t, k.cluster, "", "scontrol", "reconfigure")
	if got != code {
		k.t.Fatalf("reconfigure exits %d, want %d: %s", got, code, stderr)
	}
	for _, text := range wanted {
		if !strings.Contains(stderr, text) {
			k.t.Errorf("reconfigure does not say %q:\n%s", text, stderr)
		}
	}
	return stderr
}

func (k *kit) spec() (*core.ClusterSpec, uint64) {
	spec, index, err := k.client.Spec(k.t.Context())
	if err != nil {
		k.t.Fatal(err)
	}
	return spec, index
}

// wantMaxTime checks the limit of the partition batch.
func (k *kit) wantMaxTime(minutes int) {
	k.t.Helper()
	if spec, _ := k.spec(); time.Duration(spec.Partitions[0].MaxTime) != time.Duration(minutes)*time.Minute {
		k.t.Errorf("MaxTime is %v, want %d minutes", spec.Partitions[0].MaxTime, minutes)
	}
}

func (k *kit) run(commands ...string) {
	k.t.Helper()
	for _, command := range commands {
		k.rowel(strings.Fields(command)...)
	}
}

func configsOf(spec *core.ClusterSpec) string {
	var all []string
	for _, use := range spec.Plugins {
		all = append(all, use.Name, string(use.Config))
	}
	return fmt.Sprint(all)
}

const kitPartitions, kitNodes = "sinfo -h -S P -o %P,%a,%l,%N", "sinfo -hN -p batch -o %N,%f,%w,%E"

func TestGeneratorRewritesSlurmConfWhileJobsRun(t *testing.T) {
	t.Parallel()
	k := newKit(t, 1)
	k.addAgent("n1", 2)
	k.addAgent("n2", 2)
	k.addAgent("dynamic", 2)
	k.reconfigure(0)
	k.wantLines(kitPartitions, "batch*,up,1:00:00,n[1-2],dynamic short,up,1:00:00,n2")
	const gated = "touch %s; until [ -e go ]; do sleep 0.05; done"
	jobs := []core.JobID{k.sbatch(fmt.Sprintf(gated, "a"), "-wn1"), k.sbatch(fmt.Sprintf(gated, "b"), "-pshort", "-n2")}
	jobs = append(jobs, k.sbatch("true", "-pshort"))
	k.waitForFile("a")
	k.waitForFile("b")

	k.run("scontrol update PartitionName=batch MaxTime=70 State=DOWN", "scontrol create PartitionName=made Nodes=n1",
		"scontrol update NodeName=n1,dynamic Features=own Weight=9", "scontrol update NodeName=n1 State=DRAIN Reason=disk",
		"scontrol create reservation ReservationName=later Nodes=n2 Users=root StartTime=now+2days Duration=10",
		"sacctmgr -i add account lab", "sacctmgr -i add qos fast set Priority=7",
		"plugin activate limits --config "+writeFile(t, k.dir, "limits.json", `{"max":{"nodes":7}}`, 0o644))
	k.settings = "MaxArraySize=50\nLicenses=ansys:2\nEpilogMsgTime=5\nSrunProlog=/bin/true\nKillWait=7"
	k.nodes = "NodeName=n[1-2] CPUs=4 Features=new Weight=5\nNodeName=c[1-2] CPUs=8 RealMemory=100 State=CLOUD"
	k.partitions = map[string]string{"batch": "Nodes=n[1-2],dynamic Default=YES MaxTime=90", "cloud": "Nodes=c[1-2] AllowAccounts=lab QOS=fast"}
	k.generate(k.replicas...)
	first := k.reconfigure(0, "partition short is not in slurm.conf", "slurm.conf:7: SrunProlog=/bin/true",
		"update agent.cpus, agent.kill_wait in the agents' files on n[1-2]")
	k.wantLines(kitPartitions, "batch*,up,1:30:00,n[1-2],dynamic cloud,up,infinite,c[1-2] short,drain,1:00:00,n2")
	k.wantLines(kitNodes, "dynamic,own,9,none n1,new,5,disk n2,new,5,none")
	spec, index := k.spec()
	kept := fmt.Sprintf("%d %s %s %s", len(spec.Reservations), spec.Partitions[1].Allow.Accounts, spec.Licenses, configsOf(spec))
	if want := `1 [lab] ansys:2 [limits {"max":{"array_elements":50,"nodes":7}}]`; kept != want || strings.Contains(first, "EpilogMsgTime") {
		t.Errorf("got %s, want %s, after:\n%s", kept, want, first)
	}
	k.wantLines("sacctmgr -nP show qos fast format=name,priority", "fast|7")
	if again := k.reconfigure(0, "partition short"); strings.Count(again, "\n") != 1 {
		t.Errorf("a repetition says:\n%s", again)
	}

	good := k.settings
	for fault, message := range map[string]string{
		"MaxTme=5":                           "slurm.conf:4: unknown key MaxTme",
		"Include /nowhere/nodes.conf":        "file not found: /nowhere/nodes.conf",
		"PartitionName=x Nodes=n9":           "unknown nodes n9",
		"PartitionName=x Nodes=n1 MaxTime=?": "slurm.conf:4: invalid MaxTime",
		"ClusterName=other":                  "this cluster is kit",
	} {
		k.settings = fault
		k.generate(k.replicas...)
		k.reconfigure(1, message, "nothing has changed")
	}
	if _, now := k.spec(); now != index {
		t.Errorf("the specification has changed at %d", now)
	}

	// A node that the file drops keeps its job.
	k.settings, k.nodes = strings.Replace(good, "MaxArraySize=50", "", 1), "NodeName=n1 CPUs=4"
	k.partitions = map[string]string{"batch": "Nodes=ALL Default=YES"}
	k.generate(k.replicas...)
	k.reconfigure(0, "n2: drained")
	k.wantLines(kitNodes, "dynamic,own,9,none n1,(null),1,disk n2,(null),1,removed from slurm.conf")
	k.nodes = "NodeName=n[1-2] CPUs=4"
	k.generate(k.replicas...)
	k.reconfigure(0)
	k.touch("go")
	for _, id := range jobs {
		if job := k.finish(id, hangTimeout); job.State != core.JobCompleted {
			t.Errorf("job %d is %s", id, job.State)
		}
	}
	k.replicas[0].signal(syscall.SIGHUP)
	eventually(t, hangTimeout, "SIGHUP has removed the unused partition", func() bool {
		spec, _ = k.spec()
		return len(spec.Partitions) == 1
	})
	if got := configsOf(spec); got != `[limits {"max":{"nodes":7}}]` {
		t.Errorf("without MaxArraySize, the plugins are %s", got)
	}
}

func TestReconfigureFindsTheEditedCopyAmongThreeControllers(t *testing.T) {
	t.Parallel()
	k := newKit(t, 3)
	leader := k.leader()
	edited, other := k.replicas[(k.indexOf(leader)+1)%3], k.replicas[(k.indexOf(leader)+2)%3]
	edit := func(minutes int, on ...*replica) {
		k.partitions = map[string]string{"batch": fmt.Sprint("Nodes=ALL MaxTime=", minutes)}
		k.generate(on...)
	}
	edit(1, edited)
	k.reconfigure(1, "different copies", "one on "+edited.name)
	edit(1, leader, other)
	k.reconfigure(0)

	edit(2, edited)
	k.reconfigure(0, "slurm.conf of "+edited.name, "outdated or missing on")
	k.reconfigure(0, "slurm.conf of "+edited.name)
	k.wantMaxTime(2)
	edit(3, leader)
	edit(4, other)
	k.reconfigure(1, "different copies")
	edit(1, leader, other)
	edited.kill()
	k.reconfigure(1, "only outdated copies")
	k.wantMaxTime(2)
	edit(5, leader, other)
	k.reconfigure(0, "without an answer from "+edited.name)
	k.wantMaxTime(5)
}

func TestReconfigureLosesNoConcurrentEdit(t *testing.T) {
	t.Parallel()
	k := newKit(t, 1)
	k.reconfigure(0)
	done, added := make(chan struct{}), 0
	var adding sync.WaitGroup
	adding.Go(func() {
		for ; ; added++ {
			select {
			case <-done:
				return
			default:
			}
			if _, stderr, code := cli(t, k.cluster, "", "sacctmgr", "-i", "add", "qos", fmt.Sprint("q", added)); code != 0 {
				t.Errorf("sacctmgr exits %d: %s", code, stderr)
			}
		}
	})
	stop := sync.OnceFunc(func() {
		close(done)
		adding.Wait()
	})
	defer stop()
	for minutes := 1; minutes <= 20; minutes++ {
		k.partitions["batch"] = fmt.Sprint("Nodes=ALL MaxTime=", minutes)
		k.generate(k.replicas...)
		k.reconfigure(0)
	}
	stop()
	k.wantMaxTime(20)
	if got := strings.Count(k.rowel("sacctmgr", "-nP", "show", "qos", "format=name"), "q"); got != added {
		t.Errorf("%d QOS are left of %d", got, added)
	}
}

func TestReconfigureActivatesPowerSavingOnceTheControllerHasItsCommands(t *testing.T) {
	t.Parallel()
	k := newKit(t, 1)
	k.settings = "SuspendTime=600\nSuspendProgram=/bin/true\nResumeProgram=/bin/true"
	k.generate(k.replicas...)
	k.reconfigure(0, "the automation power is not activated", `command "suspend", command "resume" in the controllers' files`)
	if spec, _ := k.spec(); len(spec.Plugins) > 0 {
		t.Errorf("active: %+v", spec.Plugins)
	}

	r := k.replicas[0]
	k.rowel("import", "slurm", k.dirOf(r), "--keep-source", "--output", "imported")
	_, blocks, _ := strings.Cut(k.contents("imported/controller.hcl"), "reconfigure {")
	own, _, _ := strings.Cut(k.contents(filepath.Base(r.config)), "reconfigure {")
	writeFile(t, k.dir, filepath.Base(r.config), own+"reconfigure {"+blocks, 0o644)
	r.stop()
	r.start()
	eventually(t, hangTimeout, "the controller is ready", r.ready)
	if stderr := k.reconfigure(0); stderr != "" {
		t.Errorf("reconfigure says: %s", stderr)
	}
	if spec, _ := k.spec(); len(spec.Plugins) != 1 || spec.Plugins[0].Name != "power" {
		t.Errorf("active: %+v", spec.Plugins)
	}
}
