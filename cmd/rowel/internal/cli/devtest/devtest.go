// Package devtest runs "rowel dev" for the tests of a command's package. The command itself runs in the test's process,
// where planted faults and coverage reach it.
package devtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// Cluster is a controller and the node n1, which run until the test ends.
type Cluster struct {
	Dir     string // has the daemon's output in the file "log"
	Address string

	t      *testing.T
	binary string
}

// Start returns once the controller listens. The text is the content of the configuration's agent block.
func Start(t *testing.T, agent string) *Cluster {
	t.Helper()
	testenv.Slow(t)
	return StartBinary(t, testenv.Binary(t), agent)
}

// StartBinary is Start with another binary, such as a release's.
func StartBinary(t *testing.T, binary, agent string) *Cluster {
	t.Helper()
	dir, err := os.MkdirTemp("", "dev") // t.TempDir can be too long for a socket's path
	c := &Cluster{Dir: dir, t: t, binary: binary}
	c.check(err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })

	config := c.WriteFile("config.hcl", "name = \"n1\"\nagent {\nkill_wait = \"1s\"\n"+agent+"\n}\n")
	dev := c.Command("dev", "--port=0", "--config="+config, "--data="+filepath.Join(dir, "d"))
	dev.Env = append(dev.Env, "ROWEL_CODE_CACHE="+testguest.CodeCache(t))
	dev.Cancel = func() error { return dev.Process.Signal(os.Interrupt) }
	log, err := os.Create(filepath.Join(dir, "log"))
	c.check(err)
	defer log.Close()
	dev.Stdout = log
	dev.Stderr = log
	c.check(dev.Start())
	t.Cleanup(func() { _ = dev.Wait() })

	socket := regexp.MustCompile(`unix:\S+\n`)
	c.Await("the controller's socket", func() bool {
		c.Address = strings.TrimSpace(socket.FindString(c.ReadFile("log")))
		return c.Address != ""
	})
	return c
}

// Command returns a call of the binary.
func (c *Cluster) Command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(c.t.Context(), c.binary, args...)
	cmd.Dir = c.Dir
	cmd.Env = []string{"PATH=/usr/bin:/bin", "HOME=" + c.Dir, "ROWEL_ADDR=" + c.Address}
	return cmd
}

// Rowel runs the binary, which must succeed, and returns its standard output.
func (c *Cluster) Rowel(args ...string) string {
	c.t.Helper()
	var stderr strings.Builder
	cmd := c.Command(args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		c.t.Fatalf("%v: %v\n%s", args, err, &stderr)
	}
	return string(out)
}

// Result is what a command printed and returned.
type Result struct {
	Stdout, Stderr string
	Err            error
}

// Execute runs a command in this process. It sets environment variables, so the test must not be parallel.
func (c *Cluster) Execute(run *cli.Command, stdin string, args ...string) Result {
	c.t.Setenv("ROWEL_ADDR", c.Address)
	c.t.Setenv("HOME", c.Dir)
	c.t.Setenv("XDG_CONFIG_HOME", "")
	c.t.Setenv("XDG_STATE_HOME", "")
	var stdout, stderr strings.Builder
	app := command.NewApp("test", nil, []*cli.Command{run})
	app.Reader = strings.NewReader(stdin)
	app.Writer = &stdout
	app.ErrWriter = &stderr
	err := command.Execute(app, append([]string{run.Name}, args...))
	return Result{Stdout: stdout.String(), Stderr: stderr.String(), Err: err}
}

// Await waits until a condition holds. The subject names it in the failure.
func (c *Cluster) Await(subject string, holds func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(testenv.Patience); !holds(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			c.t.Fatalf("timed out waiting for %s\n%s", subject, c.ReadFile("log"))
		}
	}
}

// WriteFile writes a file in Dir, and returns its path.
func (c *Cluster) WriteFile(name, content string) string {
	path := filepath.Join(c.Dir, name)
	c.check(os.WriteFile(path, []byte(content), 0o600))
	return path
}

// ReadFile returns the content of a file in Dir, or "" if it does not exist.
func (c *Cluster) ReadFile(name string) string {
	content, _ := os.ReadFile(filepath.Join(c.Dir, name))
	return string(content)
}

func (c *Cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}
