package reconfigure

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/spectree"
	"github.com/rowelhq/rowel/core"
)

// copySite returns a new cluster with the files of a directory in testdata.
func copySite(t *testing.T, name string) (s *site, files map[string]string) {
	s, files = newSite(t), map[string]string{}
	paths, _ := filepath.Glob(filepath.Join("testdata", name, "*"))
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		files[filepath.Base(path)] = string(text)
		s.write(filepath.Base(path), string(text))
	}
	if _, err := s.apply(); err != nil {
		t.Fatal(err)
	}
	return s, files
}

// changes applies the files to a copy of the cluster, and reports whether they change it or any daemon's configuration.
func (s *site) changes() (bool, error) {
	trial := *s
	if _, err := trial.apply(); err != nil {
		return false, err
	}
	for nodes, text := range trial.last.Files {
		if s.last.Files[nodes] != text {
			return true, nil
		}
	}
	return len(spectree.Compare(s.spec, trial.spec)) > 0, nil
}

// siteNames are the words that the sites have chosen. With a typo they are other names, in Slurm too.
const siteNames = "always ctl DEFAULT first gpu other owned second small spot static top train tray"

func TestNoMisspelledWordChangesTheCluster(t *testing.T) {
	word, path := regexp.MustCompile(`[A-Za-z_]{2,}`), regexp.MustCompile(`[= ]/\S*$`)
	for _, name := range []string{"cloud", "blocks"} {
		s, files := copySite(t, name)
		for file, text := range files {
			for _, at := range word.FindAllStringIndex(text, -1) {
				right, middle := text[at[0]:at[1]], (at[0]+at[1])/2
				before := text[:at[0]]
				isName := slices.Contains(strings.Fields(siteNames), right) || strings.HasSuffix(before, "PartitionName=")
				if isName || path.MatchString(before) {
					continue
				}
				s.write(file, text[:middle]+"q"+text[middle:])
				if changed, _ := s.changes(); changed {
					t.Errorf("%s/%s:%d: a typo in %s is applied", name, file, 1+strings.Count(before, "\n"), right)
				}
			}
			s.write(file, text)
		}
	}
}

func TestFaultNamesTheFileLineWordAndRemedy(t *testing.T) {
	for _, c := range []struct{ file, right, wrong, want string }{
		{"slurm.conf", "SuspendExcNodes", "SuspendExcNode", "slurm.conf:26: unknown key SuspendExcNode: did you mean SuspendExcNodes?"},
		{"slurm.conf", "CR_Core_Memory", "CR_Core_Memroy", `slurm.conf:7: invalid SelectTypeParameters "CR_Core_Memroy": did you mean CR_Core_Memory?`},
		{"slurm.conf", "Parts=always", "Parts=alwyas", `slurm.conf:27: SuspendExcParts: unknown partition "alwyas": did you mean always?`},
		{"slurm.conf", "fixed,spot1", "fxied,spot1", `slurm.conf:26: SuspendExcNodes: unknown node or node set "fxied": did you mean fixed?`},
		{"slurm.conf", "Include nodes", "Include more.d/*.conf\nInclude nodes", "slurm.conf:35: Include: directory not found: more.d"},
		{"partitions.conf", "TRESBilling", "Cost", "partitions.conf:3: unknown key CostWeights: correct or remove it"},
		{"partitions.conf", "PartitionName", "PartitionNmae", "partitions.conf:1: unknown key PartitionNmae: did you mean PartitionName?"},
		{"partitions.conf", "burst Nodes", "burst\nNodes", "partitions.conf:3: Nodes is outside a NodeName or PartitionName line"},
		{"cgroup.conf", "ConstrainCores", "ConstrainCore", "cgroup.conf:2: unknown key ConstrainCore: did you mean ConstrainCores?"},
	} {
		s, files := copySite(t, "cloud")
		s.write(c.file, strings.Replace(files[c.file], c.right, c.wrong, 1))
		if _, err := s.apply(); core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s gives %v, want %s", c.wrong, err, c.want)
		}
	}
}

func TestLostFileIsRefused(t *testing.T) {
	for name, needed := range map[string]string{
		"cloud":  "slurm.conf nodes.conf partitions.conf topology.conf",
		"blocks": "slurm.conf topology.yaml",
	} {
		s, files := copySite(t, name)
		for file := range strings.FieldsSeq(needed) {
			path := s.write(file, "# generated\n")
			if _, err := s.changes(); core.KindOf(err) != core.Invalid {
				t.Errorf("%s: an empty %s gives %v", name, file, err)
			}
			if err := os.Remove(path); err != nil {
				t.Fatal(err)
			}
			if _, err := s.changes(); core.KindOf(err) != core.Invalid {
				t.Errorf("%s: a missing %s gives %v", name, file, err)
			}
			s.write(file, files[file])
		}
	}
}

// Slurm 24.11.5 starts with each of these lines, except for those of other releases and of a site's own plugins.
func TestUnusualLinesAreAccepted(t *testing.T) {
	for line := range strings.Lines(`SchedulerParameters=bf_contnue,defer,an_option_of_a_patch=3
PriorityFlags=FAIR_TREE,NO_NORMAL_ALL
PrivateData=job,users
ReconfigFlags=none
SlurmdParameters=config_override
SlurmdDebug=10
TopologyPlugin=none
TaskPlugin=affinity,cgroup
JobContainerType=(null)
JobSubmitPlugins=job_submit/site,pbs
MessageTimeout=0x10
SuspendTime=NONE
SuspendExcStates=CLOUD,MAINT
FastSchedule=1
MetricsType=metrics/openmetrics
PowerAction=off Location=slurmctld Program=/bin/true
FrontendName=front FrontendAddr=front Port=1
DownNodes=n1 State=FAILING Reason=fan
NodeName=n3 Procs=2 Feature=a State=drained
PartitionName=q Nodes=n1 Shared=YES:2 Exclusive=USER Priority=3 Topology=default
Include ./*.later
`) {
		newSite(t).reconfigure("PartitionName=p Nodes=ALL", line)
	}
	newSite(t).reconfigure(powerSaving, "SuspendExcNodes=n[1-9]")
	newSite(t).reconfigure(powerSaving, "SuspendExcNodes=dynamic", "MaxNodeCount=9")
}

func TestNamedPipeIsRefusedUnread(t *testing.T) {
	for _, file := range []string{"slurm.conf", "gres.conf", "included"} {
		s := newSite(t)
		if err := syscall.Mkfifo(filepath.Join(s.dir, file), 0o644); err != nil {
			t.Fatal(err)
		}
		if file != "slurm.conf" {
			s.write("slurm.conf", "PartitionName=p Nodes=ALL\nInclude include*\n")
		}
		if _, err := s.apply(); core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), file+" is a named pipe") {
			t.Errorf("%s gives %v", file, err)
		}
	}
}
