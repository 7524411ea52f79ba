//go:build install

package systemd

import (
	"regexp"
	"strings"
	"testing"
)

var (
	codeBlocks = regexp.MustCompile("(?ms)^ *```\\w*\n(.*?)^ *```$")
	codeSpans  = regexp.MustCompile("`([^`\n]+)`")
)

// block returns the first code block of a page in docs that contains the text.
func block(t *testing.T, page, text string) string {
	t.Helper()
	return find(t, codeBlocks, page, text)
}

// span is block for code within a line.
func span(t *testing.T, page, text string) string {
	t.Helper()
	return find(t, codeSpans, page, text)
}

func find(t *testing.T, code *regexp.Regexp, page, text string) string {
	t.Helper()
	for _, match := range code.FindAllStringSubmatch(readPage(t, page), -1) {
		if strings.Contains(match[1], text) {
			return match[1]
		}
	}
	t.Fatalf("docs/%s has no example with %q", page, text)
	return ""
}

func readPage(t *testing.T, page string) string { return readFile(t, "../../../docs/"+page) }

// asUser returns a script that runs another in a login shell of ada.
func asUser(script string) string {
	return "runuser --login ada --command 'set -e\n" + strings.ReplaceAll(script, "'", `'\''`) + "'"
}

// install follows the installation of deployment.md on a single machine.
func (m *machine) install(t *testing.T) {
	m.copyPackages(t)
	m.sh(t, block(t, "deployment.md", "enable --now rowel-controller rowel-agent"), "\n"+m.name+"\n")
	m.sh(t, span(t, "deployment.md", "rowel slurm-links /"))
}

// configure restarts the daemons with the packaged configuration and these blocks.
func (m *machine) configure(t *testing.T, blocks ...string) {
	t.Helper()
	m.write(t, "/etc/rowel/config.hcl", readFile(t, "../../../deploy/package/config.hcl")+strings.Join(blocks, "\n")+"\n")
	m.sh(t, span(t, "deployment.md", "systemctl daemon-reload && ")+" rowel-agent")
}

// activate activates a plugin until the test ends.
func (m *machine) activate(t *testing.T, name, config string, grants ...string) {
	t.Helper()
	m.write(t, "config.json", config)
	command := "rowel plugin activate " + name + " --config config.json"
	for _, grant := range grants {
		command += " --grant " + grant
	}
	m.sh(t, command)
	m.deactivateLater(t, name)
}

func (m *machine) deactivateLater(t *testing.T, name string) {
	t.Cleanup(func() { m.sh(t, "rowel plugin deactivate "+name) })
}

// grantsOf returns the grants that automations.md lists for a shipped automation.
func grantsOf(t *testing.T, name string) (grants []string) {
	t.Helper()
	line := regexp.MustCompile(`(?ms)^### ` + name + `$.*?^Grants?: (.*?)\.\s`).FindStringSubmatch(readPage(t, "plugins/automations.md"))
	if line == nil {
		t.Fatalf("automations.md lists no grants of %s", name)
	}
	for _, match := range codeSpans.FindAllStringSubmatch(line[1], -1) {
		grants = append(grants, match[1])
	}
	return grants
}

// runJob runs a batch job of ada, which must succeed.
func (m *machine) runJob(t *testing.T, options string) {
	t.Helper()
	m.sh(t, asUser("sbatch --wait --wrap true "+options))
}
