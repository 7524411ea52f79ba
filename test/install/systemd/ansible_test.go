//go:build install

package systemd

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// preparePlaybook returns a function that runs the playbook with the command and the inventory of its own comment.
func (s site) preparePlaybook(t *testing.T) func(options string, status int) string {
	const dir, path = "deploy/ansible", "deploy/ansible/rowel.yaml"
	s.giveSSHKey(t, s.login)
	s.login.copyPackages(t)
	must(t, fs.WalkDir(os.DirFS("../../.."), dir, func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			s.login.write(t, name, readFile(t, "../../../"+name))
		}
		return err
	}))
	command, inventory, _ := strings.Cut(s.login.output(t, "sed -n 's/^#   //p' "+path), "\n")
	s.login.write(t, "hosts", inventory)
	return func(options string, status int) string {
		t.Helper()
		return s.login.start(t, "LC_ALL=C.UTF-8 ANSIBLE_PIPELINING=1 "+command+" -vvv "+options)(status)
	}
}

// wantNoChange repeats a play, and returns its output.
func (s site) wantNoChange(t *testing.T, play func() string) string {
	t.Helper()
	s.each(t, siteHosts, "("+setupState+") >before")
	repeated := play()
	if strings.Count(repeated, " changed=0 ") != len(siteHosts) {
		t.Errorf("a repetition reports changes:\n%s", s.login.output(t, "grep -E '^(TASK|changed)' background.log"))
	}
	s.each(t, siteHosts, "("+setupState+") | diff before -")
	return repeated
}

func TestJourneyAnsible(t *testing.T) {
	s := newSite(t, unpackRoot(t, *slurmArchive))
	defer s.logOnFailure(t)
	play := s.preparePlaybook(t)

	play("--limit n001", 2)
	s.each(t, siteHosts, "dpkg --search /usr/bin/sbatch; dpkg --remove slurmctld slurm-client", "slurm-client: ")

	// No cluster is founded while its recovery key cannot be saved.
	play("--extra-vars rowel_recovery_key_file=/proc/prod.key", 2)
	s.machines["ctl-1"].sh(t, "test ! -e /etc/rowel/tls/own.pem")
	// A key that is lost after its creation is replaced in the next run.
	play("--extra-vars rowel_recovery_key_file=/tmp/"+strings.Repeat("x", 300), 2)
	s.machines["ctl-1"].sh(t, "test -e /etc/rowel/join/recovery.pub")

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

	repeated := s.wantNoChange(t, func() string { return play("", 0) })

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
	key := strings.TrimSpace(s.login.output(t, "cat prod-recovery.key"))
	s.machines["ctl-3"].sh(t, "rowel backup save last.backup; echo "+key+" | rowel init --dry-run --restore last.backup")
	if found := token.FindString(logs + repeated); found != "" {
		t.Errorf("a log has the token %s", found)
	}
}

func TestJourneyAnsibleFollowsSlurmConf(t *testing.T) {
	s := newSite(t, unpackRoot(t, *slurmArchive))
	defer s.logOnFailure(t)
	playbook, controller := s.preparePlaybook(t), s.machines["ctl-2"]
	play := func(status int) string { return playbook("-e rowel_slurm_files=slurm", status) }
	const conf = "ClusterName=prod\nSlurmctldHost=ctl-1\nSelectTypeParameters=CR_CPU\nInclude parts/*.conf\n"
	s.each(t, siteHosts, "dpkg --remove slurmctld slurm-client")
	s.login.write(t, "slurm/slurm.conf", conf+"NodeName=n[001-002] CPUs=1\nEpilog=/bin/true\n")
	s.login.write(t, "slurm/parts/batch.conf", "PartitionName=batch Nodes=ALL Default=YES\n")
	s.login.write(t, "slurm/parts/old.conf", "PartitionName=old Nodes=n001\n")
	play(0)
	s.runJobs(t)
	s.login.sh(t, "sinfo -h -o '%P %c'", "batch* 1\n", "old 1\n")

	controller.sh(t, "scontrol update PartitionName=batch MaxTime=7")
	s.wantNoChange(t, func() string { return play(0) })
	s.login.sh(t, "sinfo -h -p batch -o =%l", "=7:00")

	s.login.write(t, "slurm/slurm.conf", conf+"NodeName=n[001-002] CPUs=2\nMinJobAg=900\n")
	if !strings.Contains(play(2), "slurm.conf:6: unknown key MinJobAg") {
		t.Error("the playbook does not name the faulty line")
	}
	s.each(t, siteHosts, "("+setupState+") | diff before -")

	s.login.sh(t, "sed -i s/MinJobAg=/MinJobAge=/ slurm/slurm.conf; rm slurm/parts/old.conf")
	play(0)
	s.login.sh(t, `test "$(sinfo -h -o '%P %c %l')" = 'batch* 2 infinite'`)
	s.each(t, controllers, "! grep retention /etc/rowel/config.hcl; rowel config show | grep retention", "15m")
	s.each(t, nodes, "! rowel config show | grep epilog")
	s.awaitHealthy(t)

	// A generator on one controller, inside the packaged unit's sandbox.
	controller.write(t, "/etc/slurm/parts/new.conf", "PartitionName=new Nodes=n002\n")
	controller.sh(t, "systemctl reload rowel-controller")
	s.login.until(t, "sinfo -h -o %P", "new\n")
}
