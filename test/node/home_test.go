//go:build node

package node

import (
	"path"
	"strings"
	"testing"
)

const privateDirs = `private_dirs = ["/tmp", "/dev/shm"]`

func TestHomeServesAJobUnderRootSquash(t *testing.T) {
	n := useNode(t)
	n.shell("test ! -e /home/ann/.ssh && test -e /srv/home/ann/.ssh")
	j := n.submit(ann, "pwd; srun --output=step-%j pwd; sbcast /data/input copy-$SLURM_JOB_ID", inHome(ann))
	j.awaitEnd("COMPLETED")

	if out := n.run("rowel", "logs", j.id); out != ann.home() {
		t.Errorf("rowel logs prints %q", out)
	}
	if out := n.shell("cd /srv/home/ann; cat step-" + j.id + " copy-" + j.id); out != "/home/ann\ninput" {
		t.Errorf("the step's output and the copy have %q", out)
	}
}

// NFS accepts a write over the quota, and reports the error only when the file is closed.
func TestHomeOverItsQuotaFailsACommandThatLosesOutput(t *testing.T) {
	for name, script := range map[string]string{
		"output of srun":   "srun echo x >out-$SLURM_JOB_ID",
		"output of a step": "srun --output=out-%j echo x",
		"output of a task": "srun --output=out-%j%t echo x",
	} {
		t.Run(name, func(t *testing.T) {
			n := useNode(t)
			t.Cleanup(func() { n.shell("setquota -u eve 0 0 0 0 /srv") })
			n.shell("setquota -u eve 1 1 0 0 /srv")
			j := n.submit(eve, script+"; tell status $?", inHome(eve), "--output=/dev/null")
			status := j.awaitMessage("status")
			if size := n.shell("stat -c %s /srv/home/eve/out-" + j.id + "*"); size != "0" {
				t.Fatalf("the quota has let %s bytes pass", size)
			}
			if status == "0" {
				t.Errorf("%s exits 0, although its file is empty", script)
			}
			j.awaitEnd("COMPLETED")
		})
	}
}

func TestSSHSessionJoinsItsJob(t *testing.T) {
	n := useNode(t)
	n.configureAgent(privateDirs)
	t.Cleanup(func() { n.shell("sed -i /rowel-ssh/d /etc/pam.d/sshd") })
	n.shell(`sed -i -e 's/ user_readenv=1//' -e '/^@include common-session$/a @include rowel-ssh' /etc/pam.d/sshd
		sed -i /pam_systemd/d /etc/pam.d/common-session
		echo '/run/rowel-ssh-mounts none tmpfs:create=0700,root,root:noinit root' >/etc/security/namespace.d/rowel.conf
		grep -q pam_namespace /etc/pam.d/rowel-ssh ||
			sed -i -e '/^session/ { s/success=4/success=5/; s/success=3/success=4/ }' \
				-e '/^session requisite/i session required pam_namespace.so' /etc/pam.d/rowel-ssh`)
	ssh := func(as user, command string) (string, error) {
		return inGuest("ssh -i /srv" + as.home() + "/.ssh/id_ed25519 " + as.String() + "@n1 '" + command + "'")
	}

	j := n.start(ann, "echo private >/tmp/file; "+tellCgroup("script")+"; pause")
	out, err := ssh(ann, "cat /tmp/file /proc/self/cgroup; setsid sleep 777 >/dev/null 2>&1 &")
	n.check(err)
	cgroup := strings.TrimPrefix(path.Dir(j.awaitMessage("script")), "/sys/fs/cgroup")
	if want := "private\n0::" + cgroup + "/ssh"; out != want {
		t.Errorf("the session prints %q, want %q", out, want)
	}
	if _, err := ssh(bob, "true"); err == nil {
		t.Error("bob can log in without a job")
	}
	j.finish()
	n.expectNoProcess(ann, "sleep")
}
