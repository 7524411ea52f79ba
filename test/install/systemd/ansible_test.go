//go:build install

package systemd

import (
	"regexp"
	"strings"
	"testing"
)

// TestJourneyAnsible runs the playbook with the command and the inventory of its own comment.
func TestJourneyAnsible(t *testing.T) {
	const path = "deploy/ansible/rowel.yaml"
	s, playbook := newSite(t, unpackRoot(t, *slurmArchive)), readFile(t, "../../../"+path)
	defer s.logOnFailure(t)
	s.giveSSHKey(t, s.login)
	s.login.copyPackages(t)
	s.login.write(t, path, playbook)
	command, inventory, _ := strings.Cut(s.login.output(t, "sed -n 's/^#   //p' "+path), "\n")
	s.login.write(t, "hosts", inventory)
	play := func(options string, status int) string {
		t.Helper()
		return s.login.start(t, "LC_ALL=C.UTF-8 ANSIBLE_PIPELINING=1 "+command+" -vvv "+options)(status)
	}

	play("--limit n001", 2)
	s.each(t, siteHosts, "dpkg --search /usr/bin/sbatch; dpkg --remove slurmctld slurm-client", "slurm-client: ")

	s.machines["n002"].sh(t, "ip rule add ipproto tcp dport 6817 prohibit")
	logs := play("", 2)
	if !strings.Contains(logs, "cannot reach ctl-1:6817") {
		t.Error("the playbook does not say why n002 failed")
	}
	s.machines["n002"].sh(t, "ip rule delete ipproto tcp dport 6817 prohibit")

	// A reinstalled first controller must join the others.
	s.awaitHealthy(t)
	s.machines["ctl-1"].sh(t, "dpkg --purge rowel-slurm rowel; rm -r /etc/rowel /var/lib/rowel")
	logs += play("--limit ctl-1,n002", 0)
	s.runJobs(t)
	s.awaitHealthy(t)

	s.each(t, siteHosts, "("+setupState+") >before")
	repeated := play("", 0)
	if strings.Count(repeated, " changed=0 ") != len(siteHosts) {
		t.Errorf("a repetition reports changes:\n%s", s.login.output(t, "grep -E '^(TASK|changed)' background.log"))
	}
	s.each(t, siteHosts, "("+setupState+") | diff before -")

	for _, m := range s.machines {
		logs += m.output(t, "journalctl --output export")
	}
	token := regexp.MustCompile(`rowel_[\w.-]{60,}`)
	if !token.MatchString(s.machines["ctl-1"].output(t, "rowel init --nodes n003")) {
		t.Errorf("%s matches no token", token)
	}
	if key := s.login.output(t, "cat prod-recovery.key"); strings.Contains(logs, strings.TrimSpace(key)) {
		t.Errorf("a log has the recovery key %q", key)
	}
	if found := token.FindString(logs + repeated); found != "" {
		t.Errorf("a log has the token %s", found)
	}
}
