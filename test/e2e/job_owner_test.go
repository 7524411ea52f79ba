package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testguest"
)

// awaitOwnerHold waits until a job is held for a change, and checks that nothing has run and no node has suffered.
func (s *accountSite) awaitOwnerHold(id, change string) {
	s.t.Helper()
	s.await("rowel squeue -h -o %r -j " + id + " | grep JobHeldAdmin")
	if why := s.shell(0, "rowel explain "+id); !strings.Contains(why, change) || !strings.Contains(why, "user_aliases") {
		s.t.Errorf("job %s is not held for %q, with the remedy: %s", id, change, why)
	}
	s.prints(0, "ls "+s.shared+" | grep -c ^ran || true", "0")
	s.await("rowel sinfo -h -o %T | grep -x idle")
	s.prints(0, "rowel sinfo -h -o %T", "idle")
}

func (s *accountSite) refuses(uid uint32, command string) {
	s.t.Helper()
	words, _ := s.try(uid, "timeout 20 "+command)
	isDenied := strings.Contains(words, "denied") || strings.Contains(words, "belongs to another user")
	if !isDenied || strings.Contains(words, "secret") {
		s.t.Errorf("%s is not denied: %s", command, words)
	}
}

func (s *accountSite) activateScrontab(t *testing.T) {
	const grants = " --grant action:hold --grant action:requeue_finished --grant action:update"
	s.shell(0, "rowel plugin activate "+testguest.File(t, "plugins/automation/scrontab")+grants)
}

func TestReusedUIDInheritsNoJob(t *testing.T) {
	t.Parallel()
	s := newAccountSite(t, passwdLine("ann", annUID), "")
	finished := s.shell(annUID, s.sbatch("--wait", "echo secret"))
	running := s.shell(annUID, s.sbatch("-w n1", "echo secret; sleep 60"))
	s.await("test -s " + s.shared + "/" + running + ".out")
	login := "rowel pam-adopt -f " + s.nodes[0].config + " --check "
	s.nodes[0].shell(0, login+"ann")
	released := s.shell(annUID, s.sbatch("--hold", "touch ran # secret"))
	waiting := s.shell(annUID, s.sbatch("--begin=now+1hour --no-requeue", "touch ran"))

	s.setUsersEverywhere(passwdLine("bob", annUID))
	s.refuses(annUID, "rowel scontrol write batch_script "+released+" -")
	s.refuses(annUID, "rowel logs "+finished)
	s.refuses(annUID, "rowel requeue "+finished)
	s.refuses(annUID, "rowel release "+released)
	s.refuses(annUID, "rowel srun --overlap --jobid="+running+" echo secret")
	s.refuses(annUID, "rowel cancel "+running)
	if words, _ := s.nodes[0].try(0, login+"bob"); !strings.Contains(words, "no running job") {
		t.Errorf("the login is not refused: %s", words)
	}

	s.shell(0, "rowel cancel "+running+"; rowel release "+released)
	for _, id := range []string{released, waiting} {
		s.awaitOwnerHold(id, "UID 71001 is now bob, not ann")
	}
	if got := s.output(annUID, "-N2", "id -un"); got != "bob" {
		t.Errorf("the new user's job prints %q", got)
	}
}

func TestNodeRefusesTheJobOfAnotherAccount(t *testing.T) {
	t.Parallel()
	s := newAccountSite(t, passwdLine("ann", annUID), "")
	s.nodes[1].setUsers(passwdLine("bob", annUID))
	const change = "on n2: UID 71001 is now bob, not ann"
	s.awaitOwnerHold(s.shell(annUID, s.sbatch("-w n2", "touch ran")), change)
	s.awaitOwnerHold(s.shell(annUID, s.sbatch("-w n2 --array=3", "touch ran"))+"_3", change)
	s.awaitOwnerHold(s.shell(annUID, s.sbatch("-N2", "rowel srun -N1 -n1 -w n2 touch ran")), change)

	s.nodes[1].setUsers(passwdLine("ann", bobUID))
	s.awaitOwnerHold(s.shell(annUID, s.sbatch("-w n2", "touch ran")), "on n2: user ann now has UID 71002, not 71001")

	s.nodes[1].setUsers(passwdLine(`AD\Ann`, annUID))
	if got := s.output(annUID, "-w n2", "id -u"); got != fmt.Sprint(annUID) {
		t.Errorf("under another spelling, the job prints %q", got)
	}
}

func TestReusedNameInheritsNoJob(t *testing.T) {
	t.Parallel()
	s := newAccountSite(t, passwdLine("ann", annUID)+passwdLine("cy", cyUID), "")
	s.activateScrontab(t)
	s.shell(annUID, "echo '@yearly echo secret' | rowel scrontab -")
	id := s.shell(annUID, s.sbatch("--begin=now+1hour --mail-type=ALL", "touch ran # secret"))
	token := s.shell(annUID, "rowel token create 2>/dev/null")
	login := "export ROWEL_LOGIN=" + s.shared + "/cy/login.json; "
	s.shell(cyUID, login+"echo "+token+" | rowel login 127.0.0.1:6817")
	withToken := login + "rowel queue --address 127.0.0.1:6817"
	s.shell(cyUID, withToken)

	s.setUsersEverywhere(passwdLine("ann", bobUID) + passwdLine("cy", cyUID))
	s.refuses(bobUID, "rowel scontrol write batch_script "+id+" -")
	if words, _ := s.try(bobUID, "rowel scrontab -l"); strings.Contains(words, "secret") {
		t.Errorf("the new user has the table %q", words)
	}
	if words, _ := s.try(cyUID, withToken); !strings.Contains(words, "create a new token") {
		t.Errorf("the former user's token gets %q", words)
	}
	s.awaitOwnerHold(id, "user ann now has UID 71002, not 71001")
	s.shell(0, "rowel cancel "+id)
	s.controller.awaitLogged("the name ann is another user's now")
	s.shell(0, "test ! -e /run/recipients")
}

func TestRenamedUserKeepsJobsWithAnAlias(t *testing.T) {
	t.Parallel()
	s := newAccountSite(t, passwdLine("ann", annUID), "")
	id := s.shell(annUID, s.sbatch("--hold -N2", "rowel srun id -un"))
	s.setUsersEverywhere(passwdLine("anna", annUID))
	s.awaitOwnerHold(id, "UID 71001 is now anna, not ann")

	s.shell(0, `echo 'user_aliases = { "ann" = "anna" }' >/run/a.hcl; rowel apply --yes --only=user_aliases /run/a.hcl`)
	s.prints(annUID, "rowel squeue --me -h -o %i", id)
	s.shell(0, "rowel release "+id+"; rowel wait "+id)
	s.prints(annUID, "rowel logs "+id, "anna anna")
}
