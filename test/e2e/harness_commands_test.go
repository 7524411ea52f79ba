package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testguest"
)

// cli runs rowel to its end against the cluster and returns what it printed and its
// exit code.
func cli(t testing.TB, c *cluster, stdin string, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), rowel, args...)
	cmd.Env = append(os.Environ(), "ROWEL_ADDR="+strings.Join(c.addresses(), ","), "ROWEL_CODE_CACHE="+testguest.CodeCache(t))
	cmd.Env = append(cmd.Env, c.variables...)
	cmd.Dir = c.dir
	if stdin != "" { // else it is /dev/null, which nobody reads for a job
		cmd.Stdin = strings.NewReader(stdin)
	}
	var out, errors bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errors
	err := cmd.Run()
	if err != nil && cmd.ProcessState == nil {
		t.Fatalf("rowel %s: %v", strings.Join(args, " "), err)
	}
	return out.String(), errors.String(), cmd.ProcessState.ExitCode()
}

// rowel runs a command that must succeed and returns what it printed.
func (c *cluster) rowel(args ...string) string {
	c.t.Helper()
	stdout, stderr, code := cli(c.t, c, "", args...)
	if code != 0 {
		c.t.Fatalf("rowel %s ended with %d: %s", strings.Join(args, " "), code, stderr)
	}
	return stdout
}

// admin runs a command on the leader's socket.
func (c *cluster) admin(args ...string) string {
	c.t.Helper()
	leader := c.leader()
	sockets := "unix:" + filepath.Join(leader.data, "rowel.sock")
	for _, other := range c.replicas { // a busy machine can cause an election
		if other != leader {
			sockets += ",unix:" + filepath.Join(other.data, "rowel.sock")
		}
	}
	out, problem, code := cli(c.t, c, "", append([]string{"--address", sockets}, args...)...)
	if code != 0 {
		c.t.Fatalf("rowel %s: %s", args, problem)
	}
	return out
}

// onSocket runs a command on a controller's socket, without retrying.
func (c *cluster) onSocket(r *replica, args ...string) (output string, code int) {
	out, problem, code := cli(c.t, c, "", append([]string{"--address", "unix:" + filepath.Join(r.data, "rowel.sock"), "--retry-timeout=1ms"}, args...)...)
	return out + problem, code
}

// onNode returns the cluster as root on a compute node reaches it.
func (c *cluster) onNode(name string) *cluster {
	local := *c
	local.variables = []string{"ROWEL_ADDR=unix:" + filepath.Join(c.dir, name+".sock")}
	return &local
}

// wantDenied runs a command, given as words, that must be refused with a message.
func (c *cluster) wantDenied(command, message string) {
	c.t.Helper()
	if _, stderr, code := cli(c.t, c, "", strings.Fields(command)...); code == 0 || !strings.Contains(stderr, message) {
		c.t.Errorf("%s: exit %d with %q, want %q", command, code, stderr, message)
	}
}

// member runs `rowel member ARGS...` and returns what it printed; it must exit with the
// code.
func (c *cluster) member(code int, args ...string) string {
	c.t.Helper()
	stdout, stderr, got := cli(c.t, c, "", append([]string{"member"}, args...)...)
	if got != code {
		c.t.Fatalf("rowel member %s exits with %d, not %d: %s%s", strings.Join(args, " "), got, code, stdout, stderr)
	}
	return stdout + stderr
}

// Blocks of a specification.
const (
	queueInfeasible = "jobs { refuse_infeasible = false }\n" // a job that no node can run waits
	noRequeue       = "jobs { requeue = false }\n"           // a job ends when its node fails
)

// applySpec replaces the specification with a default partition and further blocks.
func (c *cluster) applySpec(blocks string) {
	c.t.Helper()
	c.rowel("apply", "--yes", writeFile(c.t, c.dir, "spec.hcl", "partition \"main\" { default = true }\n"+blocks, 0o644))
}

// sbatch submits a shell command, whose output goes to JOB.out.
func (c *cluster) sbatch(command string, options ...string) (id core.JobID) {
	c.t.Helper()
	printed := c.rowel(slices.Concat([]string{"sbatch", "--parsable", "-t60", "-o%j.out", "--wrap", command}, options)...)
	if _, err := fmt.Sscan(printed, &id); err != nil {
		c.t.Fatalf("sbatch printed %q: %v", printed, err)
	}
	return id
}

// wantLines compares the output of a command, given as words, with lines given as words.
func (c *cluster) wantLines(command, lines string) {
	c.t.Helper()
	if got := strings.Join(strings.Fields(c.rowel(strings.Fields(command)...)), " "); got != lines {
		c.t.Errorf("%s:\n got %s\nwant %s", command, got, lines)
	}
}

// wantInOrder requires that a text has these parts, in this order.
func wantInOrder(t testing.TB, source, text string, parts ...string) {
	t.Helper()
	rest := text
	for _, part := range parts {
		_, after, found := strings.Cut(rest, part)
		if !found {
			t.Errorf("%s lacks %q, or has it too early:\n%s", source, part, text)
			return
		}
		rest = after
	}
}

func sortedLines(text string) []string {
	lines := strings.Split(strings.TrimSpace(text), "\n")
	slices.Sort(lines)
	return lines
}

func command(t testing.TB, name string, args ...string) {
	t.Helper()
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		t.Fatalf("%s %s: %v\n%s", name, strings.Join(args, " "), err, out)
	}
}
