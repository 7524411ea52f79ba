package e2e

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// manualShell is the one bash into which a page's commands are typed, so that variables and the directory carry over.
type manualShell struct {
	t        *testing.T
	dir      string // holds the command being run and its output, out of the page's sight
	input    io.Writer
	statuses *bufio.Reader // a line for each command that has ended
	pipe     *os.File      // from which statuses reads

	ownPorts *strings.Replacer // lets several pages and test runs start servers at once
}

// commandTimeout allows for a command that compiles a plugin on a busy machine.
const commandTimeout = 10 * time.Minute

// consoleAddress is the default address of "rowel web". A page gets a free port in its place.
const consoleAddress = "127.0.0.1:6820"

// onlyReads matches the commands that can be repeated until the cluster has caught up with the page.
var onlyReads = regexp.MustCompile(`^(cat|grep|sacct|seff|sinfo|sprio|squeue|sreport|sshare|sstat|` +
	`(sacctmgr|scontrol)( -\S+)* (list|show)|` +
	`rowel (audit|events|explain|history|limits|logs|nodes|priority|queue|report|shares|status|\w+ (list|show)))\s`)

// manualVersions chooses the programs with which a page is followed.
type manualVersions struct {
	repository        string // the source tree that has the page
	commands, daemons string // rowel binaries
}

// newManualShell starts a cluster for a page, and a shell in an empty directory.
func newManualShell(t *testing.T, examples []manualExample, with manualVersions) *manualShell {
	repository, err := filepath.Abs(with.repository)
	if err != nil {
		t.Fatal(err)
	}
	s := &manualShell{t: t, dir: t.TempDir()}
	s.ownPorts = strings.NewReplacer("rowel dev ", "rowel dev --port 0 ", consoleAddress, freePorts(t, 1)[0])
	if slices.ContainsFunc(examples, func(e manualExample) bool { return e.runs() && strings.Contains(e.text, "curl ") }) {
		testenv.Program(t, "curl", "curl")
	}
	work, temporary, bin := t.TempDir(), t.TempDir(), filepath.Join(s.dir, "bin")
	command(t, with.commands, "slurm-links", bin)
	bash := exec.Command("bash", "-u", "-o", "pipefail")
	bash.Dir, bash.SysProcAttr = work, &syscall.SysProcAttr{Setpgid: true}
	bash.Env = append(os.Environ(), "PATH="+bin+":"+filepath.Dir(with.commands)+":"+os.Getenv("PATH"),
		"ROWEL_ADDR="+newManualCluster(t, examples, with.daemons, s.dir), "ROWEL_LOGIN="+filepath.Join(s.dir, "login.json"),
		"kernel_logs="+s.dir,
		"ROWEL_CODE_CACHE="+testguest.CodeCache(t), "GOPROXY=off", "GOFLAGS=-trimpath",
		"TMPDIR="+temporary, "TZ=UTC", "USER=root", "no_proxy=127.0.0.1", "repository="+repository,
		"build_flags="+os.Getenv("GOFLAGS")) // with which the repository's packages are already compiled
	if s.input, err = bash.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	bash.Stdout, s.pipe, s.statuses = writer, reader, bufio.NewReader(reader)
	if err := bash.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = syscall.Kill(-bash.Process.Pid, syscall.SIGKILL) // with what the page has left in the background
		_ = bash.Wait()
		_ = reader.Close()
	})
	_, _ = fmt.Fprintln(s.input, `exec 9>&1; trap 'echo exit >&9' EXIT`)
	return s
}

// newManualCluster starts a controller with TLS, and the nodes n1 to n4 with 8 CPUs, 8 GiB and 2 GPUs each.
// Their kernel logs are the files NODE.log in kernelLogs. It returns the address of the controller's socket.
func newManualCluster(t *testing.T, examples []manualExample, binary, kernelLogs string) string {
	settings := map[string]string{}
	for _, example := range examples {
		if example.daemon != "" && example.needs == nil {
			settings[example.daemon] += example.text
		}
	}
	c := &cluster{t: t, dir: t.TempDir(), secure: newAuthority(t), binary: binary}
	c.secure.signs = true
	if binary != rowel { // the last release's manual describes its strict mode
		settings["controller"] += "\nbootstrap { strict = true }\n"
	}
	c.form(1, "", settings["controller"])
	c.secure.signs = false
	settings["agent"] += fmt.Sprintf("\ncommand \"rowel-dmesg\" { argv = [%q] }\n", writeFile(t, kernelLogs, "dmesg", kernelLog, 0o755))
	for _, name := range []string{"n1", "n2", "n3", "n4"} {
		writeFile(t, kernelLogs, name+".log", "", 0o644)
		// addAgent closes the last block, so the page's blocks stand between "agent" and an empty one.
		c.addAgent(name, 8, `gres = "gpu:a100:2"`, `labels = { threads_per_core = "1" }`, "}", settings["agent"], "log {")
	}
	address := "unix:" + filepath.Join(c.replicas[0].data, "rowel.sock")
	t.Cleanup(func() { cancelAllJobs(t, address) })
	return address
}

// cancelAllJobs ends the jobs that a page has left, because they would outlive their agents.
func cancelAllJobs(t *testing.T, address string) {
	for deadline := time.Now().Add(hangTimeout); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		jobs, err := exec.Command(rowel, "squeue", "--address", address, "--all", "--noheader", "--format=%F").Output()
		if err == nil && len(jobs) == 0 {
			return
		}
		_ = exec.Command(rowel, append([]string{"cancel", "--address", address}, strings.Fields(string(jobs))...)...).Run()
	}
	t.Error("the page's jobs do not end")
}

// follow does what a block says.
func (s *manualShell) follow(e manualExample) {
	s.runAll(e.line, e.setup)
	switch {
	case e.needs != nil:
	case e.language == "sh":
		printed := s.runAll(e.line, e.text)
		for _, want := range e.prints {
			if !showsOutput("...\n..."+want+"...\n...", printed) {
				s.t.Fatalf("line %d: the block does not print %q:\n%s", e.line, want, printed)
			}
		}
	case e.language == "console":
		for _, exchange := range strings.Split("\n"+e.text, "\n$ ")[1:] {
			typed, shown := cutCommand(exchange + "\n")
			s.compare(e.line, typed, shown)
		}
	case e.file != "":
		s.runAll(e.line, fmt.Sprintf("install %q %s\n", writeFile(s.t, s.dir, "file", e.text, 0o644), e.file))
	}
}

// runAll runs commands one at a time, since bash's errexit would miss a failure before "&&". It returns their output.
func (s *manualShell) runAll(line int, script string) (printed string) {
	for script != "" {
		var typed string
		typed, script = cutCommand(script)
		output, succeeded := s.run("set -e\n" + typed)
		if printed += output; !succeeded {
			s.t.Fatalf("line %d: this failed:\n%s%s", line, typed, output)
		}
	}
	return printed
}

// compare runs a command of a console block. It may fail only if the page shows some of its words.
func (s *manualShell) compare(line int, typed, shown string) {
	mayFail := strings.Trim(shown, ". \n") != ""
	deadline := time.Now().Add(hangTimeout)
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		printed, succeeded := s.run(typed)
		if (succeeded || mayFail) && showsOutput(shown, printed) {
			return
		}
		if !onlyReads.MatchString(typed) || time.Now().After(deadline) {
			s.t.Fatalf("line %d: $ %sthe page shows:\n%s\nit printed (success: %v):\n%s", line, typed, shown, succeeded, printed)
		}
		if pause == 640*time.Millisecond { // once, so that "go test -v" shows a mismatch long before the deadline
			s.t.Logf("line %d: waiting for $ %sit prints:\n%s", line, typed, printed)
		}
		time.Sleep(pause)
	}
}

// run types a command and waits for its end.
func (s *manualShell) run(typed string) (printed string, succeeded bool) {
	printed, status := s.runForStatus(typed)
	return printed, status == "0"
}

// runForStatus is run with the exit status, which is "exit" if the shell has ended.
func (s *manualShell) runForStatus(typed string) (printed, status string) {
	script, output := writeFile(s.t, s.dir, "command", s.ownPorts.Replace(typed), 0o644), filepath.Join(s.dir, "output")
	_ = os.Remove(output) // a command in the background keeps the old file
	_, _ = fmt.Fprintf(s.input, "source %q </dev/null >%q 2>&1; echo $? >&9; set +e\n", script, output)
	_ = s.pipe.SetReadDeadline(time.Now().Add(commandTimeout))
	status, err := s.statuses.ReadString('\n')
	text, _ := os.ReadFile(output)
	if err != nil {
		s.t.Fatalf("%s%s%v", typed, text, err)
	}
	return string(text), strings.TrimSpace(status)
}

// cutCommand cuts a script after the fewest lines that bash reads as a complete command.
func cutCommand(script string) (first, rest string) {
	for line := range strings.Lines(script) {
		first += line
		if strings.HasSuffix(line, "\\\n") {
			continue
		}
		// An open here-document is only a warning.
		if complaint, err := exec.Command("bash", "-n", "-c", first).CombinedOutput(); err == nil && len(complaint) == 0 {
			break
		}
	}
	return first, script[len(first):]
}
