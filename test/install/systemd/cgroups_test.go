//go:build install

package systemd

import (
	"strings"
	"testing"
)

const jobCgroups = "/system.slice/rowel-jobs.service/rowel/"

// startJob starts a job that writes its cgroup to NAME.txt, and runs until finishJob.
func (m *machine) startJob(t *testing.T, name, cgroups string) {
	t.Helper()
	m.sh(t, asUser("sbatch --mem 100M -J "+name+" -o "+name+".txt --wrap 'cat /proc/self/cgroup; until [ -e "+name+".end ]; do sleep 0.2; done'"))
	m.until(t, "grep 0:: /home/ada/"+name+".txt")
	m.sh(t, "cat /home/ada/"+name+".txt", "0::"+cgroups+"rowel-")
}

func (m *machine) finishJob(t *testing.T, name string) {
	t.Helper()
	m.sh(t, `grep -q . "/sys/fs/cgroup$(sed -n s/^0:://p /home/ada/`+name+`.txt)/cgroup.procs"; touch /home/ada/`+name+".end")
	m.until(t, "sacct -a -X -o state --name "+name, "COMPLETED")
}

// cgroups starts with the unit of a release that had no rowel-jobs.service.
func cgroups(t *testing.T, m *machine) {
	const unit = "/etc/systemd/system/rowel-agent.service"
	m.write(t, unit, strings.ReplaceAll(readFile(t, "../../../deploy/systemd/rowel-agent.service"), " rowel-jobs.service", ""))
	m.sh(t, "systemctl daemon-reload; systemctl stop rowel-jobs; systemctl restart rowel-agent")
	m.startJob(t, "undelegated", "/rowel/")
	m.sh(t, "rm "+unit+"; systemctl daemon-reload; systemctl restart rowel-agent")
	m.finishJob(t, "undelegated")

	m.startJob(t, "delegated", jobCgroups)
	m.sh(t, `systemctl stop rowel-agent; systemctl daemon-reload; systemctl start rowel-agent
		systemctl daemon-reexec; systemctl restart rowel-jobs rowel-agent`)
	m.finishJob(t, "delegated")
	m.until(t, "test ! -e /sys/fs/cgroup/rowel")
	m.sh(t, "systemctl show --property Delegate --property ActiveState rowel-jobs", "Delegate=yes", "ActiveState=active")
	m.startJob(t, "later", jobCgroups)
	m.finishJob(t, "later")
}
