package test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/rowelhq/rowel/test/testguest"
)

// TestPluginTutorialsCanBeFollowed does what the pages say, to the letter: it types what
// stands in each block of commands and saves each file under the name that the text before it gives,
// in an empty directory where nothing can be fetched.
func TestPluginTutorialsCanBeFollowed(t *testing.T) {
	t.Parallel()
	dev := start(t, "dev", "dev", "--port", "0")
	var address string
	eventually(t, hangTimeout, "dev prints an address", func() bool {
		_, rest, found := strings.Cut(dev.log.String(), "export ROWEL_ADDR=")
		address, _, _ = strings.Cut(rest, "\n")
		return found
	})
	for page, wanted := range map[string][]string{
		"rules.md":        {"ok    wfp: a short job", `wfp +backfill@`, "Activated wfp@", "\nhello\n"},
		"first-policy.md": {"Built strict.wasm", "does not preempt", "\nhello\n", `(?m)^.*strict.*active`},
	} {
		said := follow(t, "../docs/plugins/"+page, t.TempDir(),
			"PATH="+filepath.Dir(rowel)+":"+os.Getenv("PATH"), "ROWEL_ADDR="+address, "GOPROXY=off", "GOFLAGS=-trimpath")
		for _, want := range wanted {
			if !regexp.MustCompile(want).MatchString(said) {
				t.Errorf("%s: nothing says %q:\n%s", page, want, said)
			}
		}
	}
}

// TestQuickstartCanBeFollowed types docs/quickstart.md, with the binary under test in place of the one that make builds.
func TestQuickstartCanBeFollowed(t *testing.T) {
	t.Parallel()
	checkout := t.TempDir()
	if err := os.Symlink(filepath.Dir(rowel), filepath.Join(checkout, "bin")); err != nil {
		t.Fatal(err)
	}
	said := follow(t, "../docs/quickstart.md", checkout, "TMPDIR="+t.TempDir(), "ROWEL_ADDR=")
	for _, want := range []string{
		"Submitted batch job 2", "168 primes up to 1000", "550 primes up to 4000", "must not start before", "still here",
	} {
		if !strings.Contains(said, want) {
			t.Errorf("nothing says %q:\n%s", want, said)
		}
	}
}

// besideOtherRuns changes a page's commands so that several test runs can follow it at once, without building.
var besideOtherRuns = strings.NewReplacer("rowel dev ", "rowel dev --port 0 ", "make\n", "")

// follow does what a page says in a directory, and returns what that printed.
func follow(t *testing.T, page, directory string, environment ...string) string {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	typing := exec.Command("bash", "-euo", "pipefail", "-c", besideOtherRuns.Replace(typed(string(text))))
	typing.Dir, typing.Env = directory, append(os.Environ(), environment...)
	typing.Env = append(typing.Env, "ROWEL_CODE_CACHE="+testguest.CodeCache(t))
	typing.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	said, err := typing.CombinedOutput()
	_ = syscall.Kill(-typing.Process.Pid, syscall.SIGKILL) // what a page that failed has left
	if err != nil {
		t.Fatalf("%v\n%s", err, said)
	}
	return string(said)
}

// typed turns a page into one script. A block in another language than sh is a file, named last before it.
func typed(page string) string {
	blocks := regexp.MustCompile("(?s)```(\\w+)\n(.*?)```")
	name := regexp.MustCompile("`([a-z_]+\\.(?:go|json|lua|sh))`")
	var script strings.Builder
	at := 0
	for _, found := range blocks.FindAllStringSubmatchIndex(page, -1) {
		language, text := page[found[2]:found[3]], page[found[4]:found[5]]
		if language == "sh" {
			script.WriteString(text)
		} else {
			names := name.FindAllStringSubmatch(page[at:found[0]], -1)
			script.WriteString("cat > " + names[len(names)-1][1] + " <<'END OF FILE'\n" + text + "END OF FILE\n")
		}
		at = found[1]
	}
	return script.String()
}
