//go:build install

package systemd

import (
	"fmt"
	"strings"
	"testing"
)

const dropIns = "/etc/systemd/system/rowel-controller.service.d"

func shellCommand(name, script string) string {
	return fmt.Sprintf("command %q { argv = [\"/bin/sh\", \"-c\", %q] }", name, script)
}

// sandboxErrors checks that the default sandbox is strict, and that troubleshooting.md quotes the errors that it causes.
func sandboxErrors(t *testing.T, m *machine) {
	m.sh(t, "install -d -o rowel /var/log/other; chmod 755 /home/ada")
	m.program(t, "/home/ada/export", "true")
	m.program(t, "/tmp/export", "true")
	m.configure(t, shellCommand("export", "false"))
	activateExport(t, m)
	m.runJob(t, "")
	for _, failure := range []struct{ text, command string }{
		{"Read-only", shellCommand("export", "cat >/var/log/other/jobs")},
		{"permission denied", `command "export" { argv = ["/home/ada/export"] }`},
		{"If sudo", shellCommand("export", "sudo true")},
		{"runs as root", "command \"export\" {\nargv = [\"/bin/true\"]\nuser = \"ada\"\n}"},
		{"scontrol: not", shellCommand("export", "PATH=/usr/bin; scontrol ping")},
		{"no such file", `command "export" { argv = ["/tmp/export"] }`},
	} {
		m.configure(t, failure.command)
		m.until(t, "rowel plugin runs export --state retrying", span(t, "troubleshooting.md", failure.text))
	}
}

// backgroundProcesses checks that one which ignores SIGTERM neither survives nor delays a restart.
func backgroundProcesses(t *testing.T, m *machine) {
	m.configure(t, shellCommand("export", "trap '' TERM; setsid sleep 600 >/dev/null 2>&1 & sleep 1; touch /var/log/rowel/exited"))
	activateExport(t, m)
	m.runJob(t, "")
	m.until(t, "test -e /var/log/rowel/exited && pgrep -u rowel -x sleep")
	m.sh(t, `systemctl stop rowel-controller; systemctl show --property Result rowel-controller
		pgrep -u rowel || echo none; systemctl start rowel-controller`, "Result=success", "none")
}

// resumeScript logs its user and the nodes of SLURM_RESUME_FILE. Both of its calls require the operator role.
const resumeScript = `scontrol update JobId="$(jq '.jobs[0].job_id' "$SLURM_RESUME_FILE")" Comment="by-$(id -un)"
rowel plugin runs >/dev/null
echo "$(id -un) resumes $1 for $(jq -r '.jobs[0].nodes_resume' "$SLURM_RESUME_FILE")" >>`

const jobComments = "sacct -a -X -P -o jobname,state,comment"

// powerDown activates power until the test ends, and waits until the node is powered down.
func powerDown(t *testing.T, m *machine) {
	m.activate(t, "power", `{"idle_seconds": -1, "suspend_seconds": 1}`, grantsOf(t, "power")...)
	m.sh(t, "scontrol update NodeName=n1 State=POWER_DOWN")
	m.until(t, "scontrol show node n1", "POWERED_DOWN")
}

// power runs in the default sandbox. The test stands in for the machines' power switches.
func power(t *testing.T, m *machine) {
	m.program(t, "/opt/site/suspend", `echo "suspends $1" >>/var/log/rowel/power`)
	m.program(t, "/opt/site/resume", "if mkdir /var/log/rowel/first; then sleep 600; fi\n"+resumeScript+"/var/log/rowel/power")
	m.configure(t, `command "suspend" { argv = ["/opt/site/suspend"] }`, `command "resume" { argv = ["/opt/site/resume"] }`)
	powerDown(t, m)
	m.sh(t, "cat /var/log/rowel/power; systemctl stop rowel-agent", "suspends n1")
	m.sh(t, asUser("sbatch -J woken --wrap true"))

	// A restart must not turn the running command into a failed one.
	m.until(t, "test -e /var/log/rowel/first")
	m.sh(t, "systemctl restart rowel-controller")
	m.until(t, "cat /var/log/rowel/power", "rowel resumes n1 for n1")
	m.sh(t, "systemctl start rowel-agent")
	m.until(t, jobComments, "woken|COMPLETED|by-rowel")
}

// powerThroughSudo uses the drop-ins of deployment.md, with scripts of root and of another user.
func powerThroughSudo(t *testing.T, m *machine) {
	const page = "deployment.md"
	m.sh(t, `useradd --create-home cloud; chmod 700 /home/cloud; install -D -o cloud /dev/null /var/log/cloud/power
		echo 'cloud ALL=(root) NOPASSWD: /usr/bin/systemctl' >/etc/sudoers.d/cloud
		rowel export >before.hcl; { cat before.hcl; echo 'rights { operators = ["cloud"] }'; } >spec.hcl; rowel apply spec.hcl --yes`)
	t.Cleanup(func() { m.sh(t, "rm -r "+dropIns+" /etc/sudoers.d/rowel; rowel apply before.hcl --yes") })
	m.program(t, "/opt/cloud/suspend", "test ! -w /etc\nsystemctl stop rowel-agent")
	for _, path := range []string{"/opt/cloud/resume", "/home/cloud/resume"} {
		m.program(t, path, resumeScript+"/var/log/cloud/power\nsudo systemctl start rowel-agent")
	}
	m.write(t, span(t, page, "paths.conf"), block(t, page, "ReadWritePaths"))
	m.sh(t, block(t, page, "sudoers.d"))
	asRoot := block(t, page, `"/usr/bin/sudo"`)
	suspend, _, _ := strings.Cut(asRoot, "\n")
	for user, commands := range map[string]string{"root": asRoot, "cloud": suspend + "\n" + block(t, page, "sudo -u cloud")} {
		t.Run(user, func(t *testing.T) {
			m.configure(t, commands)
			powerDown(t, m)
			m.sh(t, "! systemctl is-active rowel-agent")
			m.runJob(t, "")
			m.until(t, "cat /var/log/cloud/power; "+jobComments, user+" resumes n1 for n1", "COMPLETED|by-"+user)
		})
	}

	// A script of root that hangs must end, with its children.
	m.sh(t, "sed -i 's/timeout 60/timeout 2/g' /etc/sudoers.d/rowel")
	m.program(t, "/opt/cloud/suspend", "touch /var/log/cloud/hung\nsleep 600")
	m.configure(t, strings.NewReplacer(`"60"`, `"2"`, `"suspend" {`, `"export" {`, `"] }`, `", "n1"] }`).Replace(suspend))
	m.sh(t, block(t, automations, "rowel plugin activate export"))
	m.runJob(t, "")
	m.until(t, "test -e /var/log/cloud/hung")
	m.sh(t, "rowel plugin deactivate export")
	m.until(t, "! pgrep -ax suspend && ! pgrep -axf 'sleep 600'")
}
