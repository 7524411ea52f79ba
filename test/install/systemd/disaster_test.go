//go:build install

package systemd

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const (
	backupPage = "backup.md"
	database   = "host=login1 user=rowel dbname=rowel"
)

// drillJob notes its end and its run time, once a file is on its node.
const drillJob = `began=$(date +%s)
until [ -e "$1" ]; do sleep 0.2; done; sleep 1
echo "$SLURM_JOB_NAME${SLURM_ARRAY_TASK_ID:+_$SLURM_ARRAY_TASK_ID} $(($(date +%s) - began))" >>ended`

// TestJourneyDisaster follows deployment.md and backup.md: it loses all controllers and one of two nodes after a backup
// and further work, and rebuilds the cluster from the backup and the recovery key.
func TestJourneyDisaster(t *testing.T) {
	s := newSite(t, unpackRoot(t, *slurmArchive))
	defer s.logOnFailure(t)
	key := s.installWithDatabase(t)
	notes := s.workAndLose(t)

	first := s.machines["ctl-1"]
	first.sh(t, "scp -q login1:/backup/daily-* last.backup")
	rebuild := strings.TrimSpace(block(t, backupPage, "login1 --restore"))
	first.fails(t, 65, "echo wrong | "+rebuild, "invalid recovery key")
	s.login.sh(t, "cp /backup/daily-* /tmp/last.backup; chmod 644 /tmp/last.backup")
	s.login.sh(t, asUser("cd /tmp; echo "+key+" | "+block(t, backupPage, "--dry-run --restore")))
	commands := first.invite(t, "echo "+key+" | "+rebuild)
	first.sh(t, block(t, backupPage, "take-over-archive")+"systemctl cat rowel-backup.timer | grep -q OnActiveSec")
	s.join(t, commands, "ctl-2", "ctl-3", "n002")
	first.fails(t, 1, rebuild, "in use")
	s.each(t, controllers, "rowel config show | grep -q 'host=login1'; rowel config show | grep -q 'ssh login1'")
	s.each(t, nodes, "touch /home/ada/rebuilt /home/ada/evening /home/ada/outage")
	s.login.until(t, "test -z \"$(squeue -h)\"")
	s.awaitHealthy(t)
	s.compare(t, notes+s.machines["n001"].output(t, "cat /home/ada/ended")+s.machines["n002"].output(t, "cat /home/ada/ended"))
}

// installWithDatabase sets up a cluster that has its archive and its backups on login1, and returns the recovery key.
func (s site) installWithDatabase(t *testing.T) string {
	s.login.sh(t, `cd /etc/postgresql/*/main; echo "listen_addresses = '*'" >>postgresql.conf; echo host all all 192.0.2.0/24 trust >>pg_hba.conf
		systemctl restart postgresql; cd /; sudo -u postgres createuser rowel; sudo -u postgres createdb -O rowel rowel; mkdir /backup`)
	s.removeSlurm(t, siteHosts...)
	s.installPackages(t, siteHosts...)
	first := s.machines["ctl-1"]
	archive := regexp.MustCompile(`dsn = ".*"`).ReplaceAllString(block(t, "accounting.md", "postgres {"), `dsn = "`+database+`"`)
	s.each(t, controllers, "cat >>/etc/rowel/config.hcl <<'END'\n"+archive+"\nEND")
	commands := first.invite(t, strings.TrimSpace(block(t, "deployment.md", "rowel init"))+" | tee init.out")
	s.join(t, commands, "ctl-2", "ctl-3", "n001", "n002", "login1")
	first.sh(t, "sacctmgr -i add account lab GrpTRESMins=cpu=100000; sacctmgr -i add user ada account=lab")
	s.giveSSHKey(t, first)
	pipe := strings.Replace(block(t, backupPage, "pipe ="), "vault", "login1", 1)
	first.sh(t, "cat >>/etc/rowel/config.hcl <<'END'\n"+pipe+"\nEND")
	s.login.program(t, "/home/ada/job", drillJob)
	return strings.TrimSpace(first.output(t, "grep ^AGE-SECRET-KEY init.out"))
}

func (s site) removeSlurm(t *testing.T, names ...string) {
	s.each(t, names, "dpkg --remove slurmctld slurm-client")
}

// workAndLose returns the notes of the lost node's jobs.
func (s site) workAndLose(t *testing.T) string {
	first := s.machines["ctl-1"]
	submit := func(lines string) {
		s.login.sh(t, asUser(`submit() { name=$1 gate=$2; shift 2; sbatch -O -t 10 -J $name "$@" job $gate; }`+"\n"+lines))
	}
	awaitQueue := func(want string) { s.login.until(t, "echo \"<$(squeue -h -S j -o %j:%t | xargs)>\"", "<"+want+">") }
	s.each(t, nodes, "touch /home/ada/day")
	submit("submit day day -a 1-3")
	awaitQueue("")
	submit(`submit saved evening -w n002
		submit lost rebuilt -w n002 -d afterok:$(squeue -h -n saved -o %i)
		submit next evening -w n002 -a 1-2 -d afterok:$(squeue -h -n saved -o %i) --nice=0
		submit survivor outage -w n001
		submit unheard outage -w n001 -d afterok:$(squeue -h -n saved -o %i)`)
	awaitQueue("lost:PD next:PD saved:R survivor:R unheard:PD")

	first.write(t, "/etc/systemd/system/rowel-backup.timer.d/now.conf", "[Timer]\nOnActiveSec=1s\nRandomizedDelaySec=0\nAccuracySec=1s\n")
	first.sh(t, "systemctl daemon-reload; systemctl restart rowel-backup.timer")
	s.login.until(t, "rowel backup inspect /backup/daily-*", "encrypted")

	s.each(t, nodes, "touch /home/ada/evening")
	submit("submit later evening -w n001")
	awaitQueue("lost:R survivor:R unheard:R")
	s.login.until(t, "psql '"+database+"' -Atc 'SELECT count(*) || chr(46) FROM rowel_jobs'", "7.")
	notes := s.machines["n002"].output(t, "cat /home/ada/ended")

	lost := append(slices.Clone(controllers), "n002")
	for _, name := range lost {
		s.machines[name].powerOff(t)
	}
	s.machines["n001"].sh(t, "touch /home/ada/outage")
	s.machines["n001"].until(t, "cat /home/ada/ended", "survivor", "unheard")
	for _, name := range lost {
		s.replace(t, name)
	}
	s.removeSlurm(t, lost...)
	s.installPackages(t, lost...)
	s.giveSSHKey(t, s.machines["ctl-1"])
	return notes
}

// replace boots a new machine under the name of one that is off.
func (s site) replace(t *testing.T, name string) {
	must(t, inUserNamespace(s.dir, `mv "$1" "lost-$1"`, name).Run())
	s.add(t, name)
	s.login.sh(t, "ip neighbour flush all")
	s.machines["n001"].sh(t, "ip neighbour flush all")
}

// compare checks sacct, the archive, sshare and the budget against the notes of the jobs.
func (s site) compare(t *testing.T, notes string) {
	var names []string
	ran := map[string]float64{}
	for line := range strings.Lines(notes) {
		fields := strings.Fields(line)
		names = append(names, fields[0])
		ran[fields[0]], _ = strconv.ParseFloat(fields[1], 64)
	}
	slices.Sort(names)
	if got, want := strings.Join(names, " "), "day_1 day_2 day_3 later lost next_1 next_2 saved survivor unheard"; got != want {
		t.Errorf("these jobs have ended: %s\nwant: %s", got, want)
	}
	const listing = "sacct -aXDnP -S now-1day -o jobname,jobid,state,elapsedraw,alloccpus"
	records, total := s.login.output(t, listing), 0.0
	for line := range strings.Lines(records) {
		fields := strings.Split(strings.TrimSpace(line), "|")
		if _, index, isElement := strings.Cut(fields[1], "_"); isElement {
			fields[0] += "_" + index
		}
		seconds, _ := strconv.ParseFloat(fields[3], 64)
		noted, known := ran[fields[0]]
		if total += seconds; !known || fields[2] != "COMPLETED" || math.Abs(seconds-noted) > 2 {
			t.Errorf("sacct has %s, and the job has noted %v seconds", line, noted)
		}
		delete(ran, fields[0])
	}
	if len(ran) > 0 {
		t.Errorf("sacct lacks %v:\n%s", ran, records)
	}
	first := s.machines["ctl-1"]
	first.until(t, listing+" --archive | sort | diff - <("+listing+" | sort)")
	for _, query := range []string{
		"sshare -nP -A lab -o RawUsage | head -n 1",
		`rowel plugin state show --json budget | tr -d '\n' | grep -oP '"spent/account:lab".*?\bcpu=\K[\d.]+'`,
	} {
		first.until(t, fmt.Sprintf("%s | tee /dev/stderr | jq -e '. - %v | fabs <= 1'", query, total))
	}
}
