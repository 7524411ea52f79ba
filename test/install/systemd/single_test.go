//go:build install

package systemd

import (
	"strings"
	"testing"
)

// Each part leaves the node idle, and can run alone.
func TestSingleMachine(t *testing.T) {
	m := newMachine(t, unpackDebian(t), "n1")
	m.sh(t, "echo 127.0.0.1 n1 nfs1 portal.example.org >>/etc/hosts")
	m.install(t)
	for _, part := range []struct {
		name string
		run  func(*testing.T, *machine)
	}{
		{"quickstart", quickstart}, // it expects the first job IDs
		{"export to a file", exportToFile},
		{"export to a webhook", exportToWebhook},
		{"sandbox errors", sandboxErrors},
		{"background processes", backgroundProcesses},
		{"power", power},
		{"power through sudo", powerThroughSudo},
		{"budget", budget},
		{"idle and mail", idleAndMail},
		{"hooks", hooks},
		{"cgroups", cgroups},
		{"containers", containers},
		{"health checks", healthChecks},
		{"lua", luaScripts},
		{"operating plugins", operatingPlugins},
		{"backup", backup},
		{"daily backup", dailyBackup},
		{"tmpfiles", tmpfilesCleaning},
		{"packages", packages}, // it removes them
	} {
		t.Run(part.name, func(t *testing.T) {
			defer m.logOnFailure(t)
			part.run(t, m)
		})
	}
}

// quickstart types the page's jobs as an ordinary user, on the packaged daemons in place of rowel dev.
func quickstart(t *testing.T, m *machine) {
	const page = "quickstart.md"
	m.write(t, "/home/ada/primes.sh", block(t, page, "#SBATCH"))
	// The installation has run job 1.
	m.sh(t, asUser(block(t, page, "rowel submit primes.sh")+block(t, page, "rowel explain")), "550 primes up to 4000", "must not start before")
	submit, _, _ := strings.Cut(block(t, page, "survivor.txt"), "\n")
	m.sh(t, asUser(submit))
	m.until(t, "test -e /home/ada/survivor.txt")
	m.sh(t, "kill -9 $(systemctl show --property MainPID --value rowel-controller rowel-agent)")
	m.sh(t, asUser("rowel wait 7 --retry-timeout=2m; cat survivor.txt; rowel history; rowel report"), "still here", "COMPLETED")
	m.sh(t, "systemctl reload rowel-controller rowel-agent; rowel config check --role controller /etc/rowel/config.hcl")
}

func hooks(t *testing.T, m *machine) {
	_, example, _ := strings.Cut(readFile(t, "../../../config.hcl.example"), "\nhooks {")
	example, _, _ = strings.Cut(example, "\n}")
	m.sh(t, "install -m 666 /dev/null /var/log/hooks")
	const record = `echo "$SLURM_SCRIPT_CONTEXT $(id -un) $ROWEL_HINT_GPU_MODE" >>/var/log/hooks`
	m.program(t, "/etc/rowel/prolog", `scontrol show job "$SLURM_JOB_ID"; `+record)
	m.program(t, "/etc/rowel/task-prolog", "echo export GREETING=hello; "+record)
	m.program(t, "/etc/rowel/task-epilog", record)
	m.program(t, "/etc/rowel/epilog", record)
	m.configure(t, "hooks {"+strings.ReplaceAll(example, "\n  # ", "\n")+"\n}")
	m.sh(t, asUser("sbatch --wait -o hooks.txt "+span(t, "nodes.md", "--policy-hint gpu")+" --wrap 'echo $GREETING'; cat hooks.txt"), "hello")
	m.until(t, "cat /var/log/hooks",
		"prolog_slurmd root exclusive", "prolog_task ada exclusive", "epilog_task ada exclusive", "epilog_slurmd root exclusive")
}

func backup(t *testing.T, m *machine) {
	const page = "backup.md"
	m.configure(t)
	m.sh(t, asUser("sbatch --hold -J kept-job --wrap true"))
	m.sh(t, block(t, page, "backup inspect")+"scancel -n kept-job")
	m.sh(t, block(t, page, "before.backup")+"squeue", "kept-job")

	m.sh(t, "systemctl stop rowel-controller\n"+block(t, "backup.md", "raft verify")+"systemctl start rowel-controller; squeue", "kept-job")

	m.sh(t, "systemctl stop rowel-controller; rm -r /var/lib/rowel; systemctl start rowel-controller")
	// Twice, because the lost cluster had restored this snapshot too (nodes.md, "Cluster ID").
	m.sh(t, strings.Repeat(block(t, page, "--foreign"), 2)+"squeue; scancel -n kept-job; systemctl restart rowel-agent", "kept-job")
	m.runJob(t, "")
}
