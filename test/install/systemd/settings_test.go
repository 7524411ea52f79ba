//go:build install

package systemd

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

const mailLog = "/var/log/rowel/mail"

// TestJourneySettings has controllers on two networks and a diskless node, n002. It changes an epilog while n001 is off,
// replaces a controller, and loses the first one. The archive and the mail must miss no job.
func TestJourneySettings(t *testing.T) {
	s := newSite(t, unpackRoot(t, *slurmArchive))
	defer s.logOnFailure(t)
	s.login.sh(t, `cd /etc/postgresql/*/main; echo "listen_addresses = '*'" >>postgresql.conf; echo host all all 192.0.2.0/24 md5 >>pg_hba.conf
		systemctl restart postgresql; cd /; sudo -u postgres psql -c "CREATE USER rowel PASSWORD 'se:cret'" -c 'CREATE DATABASE rowel OWNER rowel'`)
	for _, name := range siteHosts {
		s.prepareForTwoNetworks(t, name)
	}
	first, second, diskless := s.machines["ctl-1"], s.machines["ctl-2"], s.machines["n002"]
	first.sh(t, fmt.Sprintf("cat >>/etc/rowel/config.hcl <<'END'\nmail { program = \"/usr/local/bin/mailer\" }\n"+
		"backup { kept_elsewhere = [\"/usr/local/bin\"] }\n"+
		"accounting {\n  postgres { dsn = \"%s password=se:cret\" }\n}\nEND", database))
	const initialize = "rowel init prod --controllers 'ctl-[1-3]' --nodes n001 --login-nodes login1"
	s.join(t, first.invite(t, initialize+" --advertise "+addressOf("ctl-1")), "n001", "login1", "ctl-2", "ctl-3")
	first.sh(t, "! rowel config export | grep se:cret")

	first.sh(t, "mkdir -p /srv/images/compute\n"+strings.Replace(block(t, "deployment.md", "--image"), "n[001-500]", "n[002-500]", 1))
	diskless.write(t, "image", first.output(t, "tar -C /srv/images/compute -c etc | base64"))
	const boot = "systemctl stop rowel-agent; rm -rf /etc/rowel /var/lib/rowel-agent; base64 -d image | tar -C / -x\n" +
		"systemctl daemon-reload; systemctl start multi-user.target"
	diskless.sh(t, "hostname n002.cluster; "+boot)
	s.login.until(t, "sinfo -h -t idle -o %N", "n[001-002]")
	s.awaitHealthy(t)

	s.machines["n001"].sh(t, "ip rule add to "+addressOf("ctl-3")+" prohibit; systemctl restart rowel-agent")
	second.until(t, "rowel status || true", "the agent on n001 cannot reach controller ctl-3")
	s.machines["n001"].sh(t, "ip rule delete to "+addressOf("ctl-3")+" prohibit; systemctl stop rowel-agent")

	s.login.sh(t, asUser("sbatch --mail-type=END -w n002 --wrap 'until [ -e go ]; do sleep 0.2; done'"))
	s.login.until(t, "squeue -h -o %T", "RUNNING")
	const change = `nodes "ALL" {
		  hooks { epilog = "/usr/local/bin/epilog" }
		}
		controllers {
		  jobs { retention = "1h" }
		}`
	second.sh(t, "(rowel config export; echo '"+change+"') | rowel config apply -", "the agent on n001 has not confirmed")
	s.each(t, controllers, "rowel config show | grep jobs.retention", "1h")
	diskless.sh(t, "touch /home/ada/go")
	s.login.until(t, "sacct -nX -j 1 -o state", "COMPLETED")

	s.machines["n001"].sh(t, "systemctl start rowel-agent")
	diskless.sh(t, boot)
	const job = "sbatch --wait --mail-type=END -N 2 --wrap 'srun true'"
	s.login.sh(t, asUser(job))
	for _, name := range nodes {
		s.machines[name].until(t, "cat /tmp/epilog", "job 2")
	}

	s.awaitMails(t, "", 2, controllers...)
	mails := s.machines["ctl-3"].output(t, "cat "+mailLog+" 2>/dev/null || true")
	s.machines["ctl-3"].powerOff(t)
	s.replace(t, "ctl-3")
	s.prepareForTwoNetworks(t, "ctl-3")
	second.until(t, initialize, "On ctl-3:")
	s.join(t, second.invite(t, initialize), "ctl-3")
	s.awaitHealthy(t)

	mails += first.output(t, "cat "+mailLog+" 2>/dev/null || true")
	first.powerOff(t)
	for _, leader := range controllers[1:] {
		second.until(t, "rowel member transfer "+leader+" || rowel status | grep 'Leader *"+leader+"'")
		s.login.sh(t, asUser(job))
	}
	s.awaitMails(t, mails, 4, controllers[1:]...)
	s.login.until(t, "psql '"+database+" password=se:cret' -Atc 'SELECT count(*) || chr(46) FROM rowel_jobs'", "4.")
}

// prepareForTwoNetworks installs the packages and the site's programs. The controllers' names belong to TEST-NET-2, which
// only they have.
func (s site) prepareForTwoNetworks(t *testing.T, name string) {
	m := s.machines[name]
	m.sh(t, `sed -E '/ ctl-/s/^192.0.2/198.51.100/' /etc/hosts >hosts; cat hosts >/etc/hosts`)
	if slices.Contains(controllers, name) {
		m.sh(t, "ip address add "+strings.Replace(addressOf(name), "192.0.2", "198.51.100", 1)+"/24 dev eth0")
	}
	s.removeSlurm(t, name)
	s.installPackages(t, name)
	m.program(t, "/usr/local/bin/mailer", `echo "$*" >>`+mailLog)
	m.program(t, "/usr/local/bin/epilog", `echo "job $SLURM_JOB_ID" >>/tmp/epilog`)
}

// awaitMails waits until each of the first jobs has a mail among the earlier ones, or on one of some controllers.
func (s site) awaitMails(t *testing.T, earlier string, jobs int, senders ...string) {
	t.Helper()
	mails := earlier
	for id, deadline := 1, time.Now().Add(time.Minute); id <= jobs; {
		if strings.Contains(mails, fmt.Sprintf("Job_id=%d ", id)) {
			id++
			continue
		}
		if time.Now().After(deadline) {
			t.Fatalf("job %d has no mail:\n%s", id, mails)
		}
		mails = earlier
		for _, name := range senders {
			mails += s.machines[name].output(t, "sleep 0.2; cat "+mailLog+" 2>/dev/null || true")
		}
	}
}
