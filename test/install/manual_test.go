//go:build install

package install

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// checkManualPages compares the unpacked package's pages with the help of every command.
func checkManualPages(t *testing.T, m machine) {
	mandoc := testenv.Program(t, "mandoc", "mandoc")
	dir := filepath.Join(m.binary, "../../share/man/man1")
	pages, err := filepath.Glob(filepath.Join(dir, "*"))
	must(t, err)
	for _, page := range pages {
		m.run(mandoc, "-T", "lint", "-W", "warning", page)
		if name := filepath.Base(page); !strings.HasPrefix(name, "rowel") && !strings.HasSuffix(name, ".1rowel.gz") {
			t.Errorf("%s could collide with a page of Slurm", name)
		}
	}

	reference, err := os.ReadFile("../../docs/reference/commands.md")
	must(t, err)
	commands := map[string]string{"sbatch.1rowel.gz": "submit"}
	for _, match := range regexp.MustCompile(`(?m)^## rowel (.*)`).FindAllStringSubmatch(string(reference), -1) {
		commands["rowel-"+strings.ReplaceAll(match[1], " ", "-")+".1.gz"] = match[1]
	}
	overstrike := regexp.MustCompile(".\b")
	oneLine := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	for page, command := range commands {
		shown := m.run(mandoc, "-T", "utf8", "-O", "width=1000", filepath.Join(dir, page))
		shown = oneLine(overstrike.ReplaceAllString(shown, ""))
		_, help, _ := strings.Cut(m.run(append([]string{m.binary, "--help"}, strings.Fields(command)...)...), "USAGE")
		for line := range strings.Lines(help) {
			if !strings.Contains(shown, oneLine(line)) {
				t.Errorf("%s lacks %q", page, line)
			}
		}
	}
}

func checkBashCompletion(t *testing.T, m machine) {
	const complete = `. "$1"; COMP_WORDS=("$2" plugin inst) COMP_CWORD=2; _rowel; echo "${COMPREPLY[*]}"`
	script := filepath.Join(m.binary, "../../share/bash-completion/completions/rowel")
	if got := m.run("bash", "-c", complete, "-", script, m.binary); got != "install" {
		t.Errorf("bash completes %q", got)
	}
}
