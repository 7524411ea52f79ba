package compat

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
	"github.com/rowelhq/rowel/test/testguest"
)

// cluster is one controller and one agent in a temporary directory.
type cluster struct {
	t      *testing.T
	dir    string
	binary string // runs the daemons and commands started from now on

	raftKeys    string // further keys of the controller's raft block
	agentBlocks string // further blocks of the agent's configuration
}

// The backends of the Raft log.
const (
	bolt    = "bbolt"
	raftWAL = "raft-wal" // this version converts such a store when it opens
)

// logStoresOf returns the backends that a release can write.
func logStoresOf(release testenv.Version) []string {
	if release.Level <= 9 {
		return []string{bolt, raftWAL}
	}
	return []string{bolt}
}

// logStoreKey returns the key with which a site chose a backend. An upgrade leaves it in the file.
func logStoreKey(logStore string) string { return fmt.Sprintf("log_store = %q", logStore) }

const controllerConfig = `
name     = "ctl-1"
data_dir = %q
api     { listen = "127.0.0.1:0" }
probes  { enabled = false }
metrics { enabled = false }
jobs    { retention = %q }
raft {
  listen = "127.0.0.1:0"
  %s
}
%s
`

const agentConfig = `
name     = "n1"
data_dir = %q
probes  { enabled = false }
metrics { enabled = false }
agent {
  controllers    = [%q]
  cpus           = 4
  control_groups = "off"
  socket         = "none" # the default is one path for the whole machine
}
`

func newCluster(t *testing.T, binary string) *cluster {
	dir, err := os.MkdirTemp("", "compat") // t.TempDir is too long for socket paths
	check(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	c := &cluster{t: t, dir: dir, binary: binary}
	c.configure("1s", "")
	check(t, os.Symlink(testguest.CodeCache(t), c.codeCache()))
	return c
}

// codeCache is a link, because a fixture's jobs store their environment, and it should have no path of this machine.
func (c *cluster) codeCache() string { return filepath.Join(c.dir, "machine-code") }

// configure sets the retention of finished jobs, and further blocks, for the next start of the controller.
func (c *cluster) configure(retention, blocks string) {
	writeFile(c.t, c.dir, "controller.hcl", fmt.Sprintf(controllerConfig, filepath.Join(c.dir, "controller"), retention, c.raftKeys, blocks))
}

func (c *cluster) address() string { return "unix:" + filepath.Join(c.dir, "controller", "rowel.sock") }

func (c *cluster) command(ctx context.Context, args ...string) *exec.Cmd {
	command := exec.CommandContext(ctx, c.binary, args...)
	command.Dir = c.dir
	command.Env = []string{"PATH=/usr/local/bin:/usr/bin:/bin", "TZ=UTC", "HOME=" + c.dir, "ROWEL_ADDR=" + c.address()}
	command.Env = append(command.Env, "ROWEL_CODE_CACHE="+c.codeCache())
	return command
}

// start runs the daemon "controller" or "agent", and returns the function that kills it.
func (c *cluster) start(daemon string) (kill func()) {
	writeFile(c.t, c.dir, "agent.hcl", fmt.Sprintf(agentConfig, filepath.Join(c.dir, "agent"), c.address())+c.agentBlocks)
	if daemon == "controller" {
		testguest.LinkCodeCache(c.t, filepath.Join(c.dir, "controller", "cache")) // compiling plugins is most of a start
	}
	return c.startWith(daemon, daemon+".hcl")
}

func (c *cluster) startWith(daemon, config string) (kill func()) {
	log, err := os.CreateTemp(c.dir, daemon+"-*.log")
	check(c.t, err)
	defer log.Close()
	command := c.command(c.t.Context(), daemon, "--config", config)
	command.Stderr = log
	check(c.t, command.Start())
	kill = sync.OnceFunc(func() {
		_ = command.Process.Kill()
		_ = command.Wait()
	})
	c.t.Cleanup(func() {
		kill()
		if c.t.Failed() {
			text, _ := os.ReadFile(log.Name())
			c.t.Logf("%s:\n%s", command, text)
		}
	})
	if daemon == "controller" {
		c.await("", "queue")
	}
	return kill
}

func (c *cluster) try(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	return output(c.command(ctx, args...))
}

// rowel runs a command that must succeed.
func (c *cluster) rowel(args ...string) string {
	c.t.Helper()
	out, err := c.try(args...)
	check(c.t, err)
	return out
}

// await repeats a command until its output matches a regular expression.
func (c *cluster) await(pattern string, args ...string) {
	c.t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(200 * time.Millisecond) {
		out, err := c.try(args...)
		if err == nil && regexp.MustCompile(pattern).MatchString(out) {
			return
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("rowel %q does not print %q: %v\n%s", args, pattern, err, out)
		}
	}
}

// submit queues a shell line and returns the job's ID.
func (c *cluster) submit(line string, options ...string) string {
	c.t.Helper()
	args := []string{"submit", "--parsable", "--retry-timeout=55s", "--wrap", line} // an admission rule may still be compiling
	return strings.TrimSpace(c.rowel(append(args, options...)...))
}

// activateReleased builds a shipped plugin from the release's source and SDK, then installs and activates it.
func (c *cluster) activateReleased(release testenv.Version, name, config string, options ...string) {
	c.t.Helper()
	file := releasedPlugin(c.t, release, name)
	ref := regexp.MustCompile(name + `@\d+\.\d+\.\d+`).FindString(c.rowel("plugin", "install", file))
	configFile := writeFile(c.t, c.dir, name+".json", config)
	c.rowel(append([]string{"plugin", "activate", ref, "--config", configFile}, options...)...)
}

func releasedPlugin(t *testing.T, release testenv.Version, name string) string {
	t.Helper()
	tree, target := release.Tree(t), "bin/plugins/"+name+".wasm"
	unlock, err := testenv.Lock(filepath.Join(tree, target))
	check(t, err)
	defer unlock()
	run(t, tree, "env", "MAKEFLAGS=", "GOFLAGS=", "make", "-s", target)
	return filepath.Join(tree, target)
}

// upgradeKeys returns the keys that the upgrade adds to a specification which lacks them and slurm.strict.
func upgradeKeys(release testenv.Version) (keys []string) {
	if release.Level <= 9 {
		keys = append(keys, "requeue = false", "deny_on_limit = true", "refuse_infeasible = false", "prorate_shards = true")
	}
	if release.Level <= 7 {
		keys = append(keys, "store_failed_environments = false")
	}
	if release.Level == 6 {
		keys = append(keys, "root_tokens_act_for_others = true")
	}
	return keys
}

// awaitUpgradedSpec requires a release's specification, and beside it only the keys that keep that release's defaults.
func (c *cluster) awaitUpgradedSpec(release testenv.Version, released string) {
	c.t.Helper()
	keys := upgradeKeys(release)
	for _, key := range keys {
		c.await(strings.ReplaceAll(key, " ", " +"), "export")
	}
	words := func(text string) string { return strings.Join(strings.Fields(text), " ") + " " }
	export := c.rowel("export")
	others := words(export)
	for _, key := range keys {
		others = strings.Replace(others, " "+key+" ", " ", 1)
	}
	others = strings.NewReplacer("slurm { } ", "", "jobs { } ", "", "priority { } ", "").Replace(others)
	if others != words(released) {
		c.t.Fatalf("the specification was:\n%s\nand is:\n%s", released, export)
	}
}
