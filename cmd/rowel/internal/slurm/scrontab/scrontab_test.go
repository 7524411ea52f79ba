package scrontab

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/devtest"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testguest"
)

// later is a schedule that no test sees.
var later = fmt.Sprintf("0 0 1 %d * ", time.Now().AddDate(0, 6, 0).Month())

type site struct {
	*devtest.Cluster
	t *testing.T
}

func newSite(t *testing.T) site { return site{Cluster: devtest.Start(t, "cpus = 2"), t: t} }

func (s site) activate(options ...string) site {
	s.Rowel("plugin", "install", testguest.File(s.t, "plugins/automation/scrontab"))
	s.Rowel(append(strings.Fields("plugin activate scrontab --grant action:hold --grant action:requeue_finished --grant action:update"), options...)...)
	return s
}

// run requires success, and returns the standard output.
func (s site) run(stdin string, args ...string) string {
	s.t.Helper()
	result := s.Execute(Command(), stdin, args...)
	if result.Err != nil {
		s.t.Fatalf("scrontab %q: %v", args, result.Err)
	}
	return result.Stdout
}

// fails requires an error with a text.
func (s site) fails(want, stdin string, args ...string) devtest.Result {
	s.t.Helper()
	result := s.Execute(Command(), stdin, args...)
	if result.Err == nil || !strings.Contains(result.Err.Error(), want) {
		s.t.Fatalf("scrontab %q: got %v, want %q", args, result.Err, want)
	}
	return result
}

func (s site) has(table, queue string) {
	s.t.Helper()
	if got := s.Execute(Command(), "", "-l").Stdout; got != table {
		s.t.Fatalf("the table is %q, want %q", got, table)
	}
	if got := s.Rowel("squeue", "-h", "-Si", "-o%i %j %t"); got != queue {
		s.t.Fatalf("the queue is %q, want %q", got, queue)
	}
}

func TestTableIsInstalledReplacedAndRemoved(t *testing.T) {
	s := newSite(t)
	first, second := later+"one\n"+later+"two\n", "# empty\n"
	s.fails("scrontab is disabled", first)
	s.fails("scrontab is disabled", "", "-e")
	s.fails("no crontab for", "", "-l")
	s.activate()
	s.Rowel("submit", "--hold", "--job-name=other", "--wrap=true")
	s.run(first, "-")
	s.has(first, "1 other PD\n2 one PD\n3 two PD\n")

	for _, args := range []string{"-l -r", "-e -l", "-r file", "a b", "--user="} {
		s.fails("invalid arguments", first, strings.Fields(args)...)
	}
	s.fails("empty input", "", "-")
	s.fails("missing", first, "missing")
	s.fails("line 1: invalid entry", "nonsense", "-")
	s.fails("line 2: ", "\n61 * * * * x", "-")
	s.fails("line 3: ", later+"x\n#SCRON -p unknown\n"+later+"x", "-")
	s.has(first, "1 other PD\n2 one PD\n3 two PD\n")
	if job := s.Rowel("scontrol", "show", "job", "2"); !strings.Contains(job, `CronJob=Yes CrontabSpec="`+strings.TrimSpace(later)+`"`) {
		t.Errorf("the job is shown as\n%s", job)
	}

	s.run("", s.WriteFile("table", second))
	s.has(second, "1 other PD\n")
	s.run("ignored", "-r")
	s.has("", "1 other PD\n")
	s.fails("no crontab for", "", "-l")

	s.run(first, "-u", "nobody", "-")
	if got := s.run("", "-l", "-u", "nobody"); got != first {
		t.Errorf("another user's table is %q", got)
	}
}

func TestStoppedEntriesAreCommentedOut(t *testing.T) {
	s := newSite(t).activate()
	lines := []string{"#SCRON -t5", "A=b", "# kept", "#SCRON -n1", later + "first", later + "active", "#SCRON -t5", later + "cancelled", ""}
	s.run(strings.Join(lines, "\n"), "-")
	s.Rowel("cancel", "1")
	s.Rowel("plugin", "deactivate", "scrontab")
	s.Rowel("cancel", "3")
	for _, i := range []int{0, 3, 4, 6, 7} {
		lines[i] = "#DISABLED: " + lines[i]
	}
	s.has(strings.Join(lines, "\n"), "2 active PD\n")
	s.fails("scrontab is disabled", later+"x", "-")
	s.run("", "-r")
	s.has("", "")
}

func TestTableOutlivesItsAutomationAndItsJobs(t *testing.T) {
	s := newSite(t).activate()
	table := "#SCRON -D " + s.Dir + "\n" + later + "true\n"
	s.run(table, "-")
	applied := s.Rowel("apply", "--yes", "--json", s.WriteFile("site.hcl", `partition "main" {}`))
	if !strings.Contains(applied, `"plugin scrontab"`) {
		t.Errorf("apply does not name the activation that it undoes: %s", applied)
	}
	s.Rowel("scontrol", "update", "JobId=1", "StartTime=now")
	s.Rowel("wait", "1")
	s.has(table, "")
	const warning = "the automation scrontab is not active"
	if status := s.Rowel("status"); !strings.Contains(status, warning) {
		t.Errorf("the status is\n%s", status)
	}

	s.activate()
	year := fmt.Sprint(time.Now().AddDate(0, 6, 0).Year())
	s.Await("the next run", func() bool { return strings.HasPrefix(s.Rowel("squeue", "-h", "-o%i %S"), "2 "+year) })
	if status := s.Rowel("status"); strings.Contains(status, warning) {
		t.Errorf("with the automation, the status is\n%s", status)
	}
}

func TestLuaRuleRecognizesOnlyRealEntries(t *testing.T) {
	s := newSite(t).activate()
	s.Rowel("plugin", "install", testguest.File(t, "plugins/admission/lua"))
	s.Rowel("plugin", "activate", "lua", "--file", s.WriteFile("job_submit.lua", `
		function slurm_job_submit(job) job.name = tostring(job.cron_job) return slurm.SUCCESS end
		function slurm_job_modify() return slurm.SUCCESS end`))
	s.run(later+"x\n", "-")
	s.Rowel("submit", "--hold", "--policy-hint=scrontab="+later, "--wrap=true")
	if out, err := s.Command("submit", "--policy-hint=scrontab.line=1", "--wrap=true").CombinedOutput(); err == nil {
		t.Errorf("a user can give the hint of an entry: %s", out)
	}
	s.has(later+"x\n", "1 true PD\n2 false PD\n")
}

func TestRunningEntryOutlivesItsTable(t *testing.T) {
	s := newSite(t).activate()
	s.run("#SCRON -D "+s.Dir+"\n"+later+"sleep 600\n", "-")
	s.Rowel("scontrol", "update", "JobId=1", "StartTime=now")
	s.Await("the job", func() bool { return s.Rowel("squeue", "-h", "-o%t") == "R\n" })
	s.run("", "-r")
	s.has("", "1 sleep R\n")
}

func TestEditorRunsUntilTheTableIsAccepted(t *testing.T) {
	s := newSite(t).activate()
	t.Setenv("TMPDIR", t.TempDir())
	t.Setenv("EDITOR", "false")
	left := func() []string {
		files, _ := filepath.Glob(os.TempDir() + "/scrontab-*")
		return files
	}
	edit := func(script string) { t.Setenv("VISUAL", "sh "+s.WriteFile("editor", script)) }

	edit(`cp -p "$1" ` + s.Dir + "/seen")
	s.run("", "-e")
	if info, err := os.Stat(s.Dir + "/seen"); err != nil || info.Mode() != 0o600 || s.ReadFile("seen") != example {
		t.Errorf("the editor got %q: %v, %v", s.ReadFile("seen"), info, err)
	}
	s.has("", "")

	edit(`if grep -q wrong "$1"; then echo '` + later + `x'; else echo wrong; fi >"$1.new"; mv "$1.new" "$1"`)
	if result := s.Execute(Command(), "y\n", "-e"); result.Err != nil || !strings.Contains(result.Stderr, "line 1") || len(left()) > 0 {
		t.Errorf("got %+v, and the files %q", result, left())
	}
	s.has(later+"x\n", "1 x PD\n")

	edit("true")
	s.run("", "-e")
	s.has(later+"x\n", "1 x PD\n")

	edit(`echo wrong >>"$1"`)
	s.fails("edit abandoned", "n\n", "-e")
	if text, _ := os.ReadFile(left()[0]); string(text) != later+"x\nwrong\n" {
		t.Errorf("the abandoned text is %q", text)
	}
	t.Setenv("VISUAL", "")
	s.fails("run the editor", "", "-e")
	edit(`cp ` + s.Dir + `/seen "$1"`)
	s.run("", "-e")
	s.has(example, "")
}

func TestSettingsAreThoseOfTheActiveAutomation(t *testing.T) {
	s := newSite(t)
	from, err := client.New([]string{s.Address})
	if err != nil {
		t.Fatal(err)
	}
	defer from.Close()
	if _, err := Settings(t.Context(), from); core.KindOf(err) != core.Conflict {
		t.Errorf("without the automation: %v", err)
	}
	s.activate("--config", s.WriteFile("settings.json", `{"explicit_scancel": true}`))
	if settings, err := Settings(t.Context(), from); err != nil || !settings["explicit_scancel"] {
		t.Errorf("got %v, %v", settings, err)
	}
}
