//go:build install

package systemd

import (
	"flag"
	"slices"
	"strings"
	"testing"
)

var slurmArchive = flag.String("slurm-root", "", "the archive that testdata/debian.sh builds with Slurm and Ansible")

const cutOver = "cut-over.md"

// recordingJob notes where and how it runs, and then waits while its node has a file with the job's name.
const recordingJob = `system=${ROWEL_JOB_ID:+rowel}
srun printf '%s|' "$SLURM_JOB_NAME" "${system:-slurm}" "$GREETING" "$@" >>runs
echo >>runs
while [ -e "$SLURM_JOB_NAME" ]; do sleep 0.2; done`

// TestJourneyMove follows cut-over.md from Debian's Slurm to three controllers, and back.
func TestJourneyMove(t *testing.T) {
	s := newSite(t, unpackRoot(t, *slurmArchive))
	defer s.logOnFailure(t)
	s.startSlurm(t)
	s.moveToRowel(t)
	s.moveBack(t)

	var runs []string
	for _, name := range nodes {
		runs = slices.AppendSeq(runs, strings.Lines(s.machines[name].output(t, "cat /home/ada/runs")))
	}
	slices.Sort(runs)
	const want = `after|slurm||
arguments|rowel|hello, world|a b|c|
array|rowel||
array|rowel||
dependent|rowel||
during|rowel||
held|slurm||
last|rowel||
long|slurm||
short|slurm||
`
	if got := strings.Join(runs, ""); got != want {
		t.Errorf("these jobs ran:\n%swant:\n%s", got, want)
	}
}

// startSlurm starts a Slurm whose two nodes are busy, with jobs pending.
func (s site) startSlurm(t *testing.T) {
	s.each(t, []string{"ctl-1", "n001", "n002", "login1"}, readFile(t, "testdata/slurm.sh"))
	s.login.until(t, "sinfo --version; sinfo -h -t idle -o %N", " 24.11.", "n[001-002]")
	s.each(t, nodes, "cd /home/ada; touch long short last")
	s.login.program(t, "/home/ada/job", recordingJob)
	s.login.sh(t, asUser("sbatch -J long -w n001 job; sbatch -J short -w n002 job"))
	s.login.until(t, "squeue -h -o %T", "RUNNING\nRUNNING\n")
	s.login.sh(t, asUser(`GREETING='hello, world' sbatch -J arguments job 'a b' c
		sbatch -J dependent -d afterok:1 job
		sbatch -J held --hold job
		sbatch -J cancelled -d afterok:1 job
		sbatch -J array -a 1-2 job`))
}

func (s site) moveToRowel(t *testing.T) {
	controller := s.machines["ctl-1"]
	for _, m := range s.machines {
		m.copyPackages(t)
	}
	s.each(t, siteHosts, "apt-get install ./bin/rowel_*.deb")
	t.Log(controller.output(t, block(t, cutOver, "--only files")))
	s.join(t, controller.invite(t, block(t, cutOver, "rowel init")), "ctl-2", "ctl-3", "n001", "n002", "login1")
	t.Log(controller.output(t, block(t, cutOver, "--cut-over --dry-run")))
	s.login.sh(t, "cd bin\n"+block(t, cutOver, "rowel-slurm_"), "Removing slurm-client", "Removing slurmctld")
	s.login.sh(t, "dpkg --search /etc/slurm /usr/sbin/slurmdbd; test -e /etc/slurm/slurm.conf\n"+asUser("/usr/bin/sbatch -J during job"))

	moving := controller.start(t, block(t, cutOver, "--cut-over --yes"))
	s.login.until(t, "squeue -h -o '%i %j %T'", "3 arguments PENDING", "4 dependent PENDING", "6 cancelled PENDING", "during PENDING")
	controller.sh(t, asUser("/usr/bin/scancel 6")) // Slurm's
	s.login.sh(t, asUser("squeue -h -j 1 -o '%j %T %N'; sacct -XnP -j 2 -o jobname,state; scontrol show job 1"),
		"long RUNNING n001", "short|RUNNING", "JobName=long")
	controller.sh(t, asUser("/usr/bin/sbatch -J waiting --wait --hold --wrap true >/dev/null 2>&1 &"))
	s.login.until(t, "squeue -h -n waiting -o %k", "still in Slurm")
	s.login.sh(t, asUser("scancel -n waiting"))
	controller.until(t, "/usr/bin/squeue -h -t all -n waiting -o %T", "CANCELLED")
	s.machines["n002"].sh(t, "rm /home/ada/short")
	s.login.until(t, asUser("sacct -X -P -o jobname,state -j 3,4,6"), "arguments|COMPLETED", "dependent|PENDING", "cancelled|CANCELLED")
	s.machines["n001"].sh(t, "rm /home/ada/long")
	t.Log(moving(0))

	controller.sh(t, block(t, cutOver, "disable --now slurmctld"))
	s.each(t, nodes, "systemctl disable --now slurmd")
	s.runJobs(t)
	s.awaitHealthy(t)
}

// moveBack returns to Slurm while a job runs in Rowel. The machines have no mirror from which login1 could reinstall
// Slurm's commands, so the user works on ctl-1.
func (s site) moveBack(t *testing.T) {
	controller := s.machines["ctl-1"]
	s.login.sh(t, asUser("sbatch -J last -w n001 job"))
	s.login.until(t, "squeue -h -n last -o %T", "RUNNING")
	controller.sh(t, "systemctl enable --now slurmdbd slurmctld")
	s.each(t, nodes, "systemctl enable --now slurmd")
	controller.until(t, "sacctmgr show cluster; squeue")

	returning := controller.start(t, block(t, cutOver, "--back"))
	controller.until(t, "sinfo -h -N -o '%N %t'", "n001 drain\n", "n002 idle\n")
	s.machines["n001"].sh(t, "rm /home/ada/last")
	t.Log(returning(0))
	controller.sh(t, "squeue -h -o '%j %r' | diff - <(echo held JobHeldUser)")
	controller.program(t, "/home/ada/job", recordingJob)
	controller.sh(t, asUser("scontrol release 5; sbatch --wait -J after -w n001 -d afterok:5 job"))
}
