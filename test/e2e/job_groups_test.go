package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testguest"
)

func TestJobGetsTheGroupsOfItsSubmissionAndOfItsNode(t *testing.T) {
	t.Parallel()
	s := newAccountSite(t, passwdLine("ann", annUID), "")
	s.setGroups("lab:x:500:ann\n")
	s.nodes[1].setGroups("video:x:600:ann\n")
	const tasks, want = "rowel srun -l id -G | sort", "0: 100 500 1: 100 500 600"
	if got := s.output(annUID, "-N2", "id -G; "+tasks); got != "100 500 "+want {
		t.Errorf("the script and its step have %q", got)
	}
	s.prints(annUID, "rowel srun -N2 --mem=64 -l id -G | sort", want)
	s.prints(annUID, "rowel srun --mem=64 -l -w n1 id -G : --mem=64 -w n2 id -G 2>/dev/null | sort", want)

	id := s.shell(annUID, s.sbatch("--hold -w n1", "id -G"))
	s.setGroups("lab:x:500:\n")
	s.prints(annUID, "rowel release "+id+" >/dev/null 2>&1; rowel wait "+id+" >/dev/null 2>&1; rowel logs "+id, "100 500")
	if got := s.output(annUID, "-w n1", "id -G"); got != "100" {
		t.Errorf("after leaving the group, a new job has %q", got)
	}
}

func TestGroupsReachNodesWithoutDirectLinks(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string]string{
		"with the first step": "direct_links = false",
		"with the allocation": "direct_links = false\n}\nhooks {\nprolog = \"/bin/true\"\nat_allocation = true",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newAccountSite(t, passwdLine("ann", annUID), "", settings)
			s.setGroups("lab:x:500:ann\n")
			if got := s.output(annUID, "-N2", "rowel srun id -G"); got != "100 500 100 500" {
				t.Errorf("the tasks have %q", got)
			}
		})
	}
}

func TestRecurringJobLosesAGroupThatItsUserHasLeft(t *testing.T) {
	t.Parallel()
	s := newAccountSite(t, passwdLine("ann", annUID), "")
	s.setGroups("lab:x:500:ann\n")
	s.activateScrontab(t)
	s.shell(annUID, fmt.Sprintf("printf '#SCRON --mem=64 -o /dev/null\n@yearly id -G >%s/groups\n' | rowel scrontab -", s.shared))
	runs := "rowel scontrol update JobId=1 StartTime=now || true; cat " + s.shared + "/groups | grep -x "
	s.await(runs + "'100 500'")
	s.setGroups("lab:x:500:\n")
	s.await(runs + "100")
}

func TestGroupOf100000MembersStopsNobody(t *testing.T) {
	t.Parallel()
	var groups strings.Builder
	groups.WriteString("students:x:500:ann")
	for i := range 100_000 {
		fmt.Fprintf(&groups, ",u%06d@ad.example.org", i)
	}
	groups.WriteString("\nstaff:x:501:bob\n")
	s := newAccountSite(t, passwdLine("ann", annUID)+passwdLine("bob", bobUID), groups.String())
	s.shell(0, "rowel scontrol create partition=class Nodes=n1,n2 AllowGroups=students,gone")
	s.shell(0, "rowel scontrol create partition=open Nodes=n1,n2")
	s.shell(bobUID, s.sbatch("--wait -p open", "true")+"; ! "+s.sbatch("-p class", "true"))

	script := writeFile(t, t.TempDir(), "job_submit.lua", "function slurm_job_submit() return slurm.SUCCESS end", 0o644)
	s.shell(0, "rowel plugin activate "+testguest.File(t, "plugins/admission/lua")+" --file "+script)
	if got := s.output(annUID, "-p class", "id -G"); got != "100 500" {
		t.Errorf("a member's job has the groups %q", got)
	}

	id := s.shell(0, s.sbatch("--hold -p class --uid=ann --gid=students", "true"))
	s.prints(bobUID, "rowel squeue -a -h -o %g -j "+id, "students")
	const asStudent = "setpriv --reuid=ann --regid=500 --clear-groups "
	s.prints(0, asStudent+"rowel srun -p class --mem=64 printenv SLURM_JOB_GROUP", "students")
}
