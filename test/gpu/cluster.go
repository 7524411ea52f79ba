package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

const nodeName = "gpu-test"

// configText keeps the defaults, except for paths, ports and the period of the measurements. With control_groups, the
// agent also takes jobs in a container without cgroups.
const configText = `name     = %[1]q
data_dir = "%[2]s/data"
api { listen = "127.0.0.1:0" }
raft { listen = "127.0.0.1:0" }
probes { enabled = false }
metrics { enabled = false }
containers { data_dir = "%[2]s/tmp" }
%[3]s
agent {
  controllers        = ["unix:%[2]s/data/rowel.sock"]
  spool_dir          = "%[2]s/spool"
  tmp_dir            = "%[2]s/tmp"
  socket             = "none"
  listen             = "127.0.0.1:0"
  control_groups     = "auto"
  gpu_usage_interval = "1s"
  %[4]s
}
`

// cluster is a controller and an agent in a temporary directory.
type cluster struct {
	options
	gpus []gpu

	dir               string
	env               []string // of all commands; none of the variables that lead to another cluster
	users             [2]account
	controller, agent *daemon
	hadJobsCgroup     bool
	unreadableLog     error // why dmesg fails

	current string // the name of the running case
	jobs    int    // submitted so far
}

// newCluster prepares the directory. The caller must close the cluster.
func newCluster(o options, gpus []gpu) (c *cluster, err error) {
	c = &cluster{options: o, gpus: gpus}
	for i, name := range []string{"nobody", "daemon"} {
		if c.users[i], err = lookUp(name); err != nil {
			return nil, err
		}
	}
	_, err = os.Stat(jobsCgroup)
	c.hadJobsCgroup = err == nil
	if c.dir, err = os.MkdirTemp("", "rowel-gpu-"); err != nil {
		return nil, err
	}
	c.env = []string{
		"PATH=" + c.path("bin") + ":" + os.Getenv("PATH"),
		"LD_LIBRARY_PATH=" + os.Getenv("LD_LIBRARY_PATH"),
		"HOME=" + c.path("tmp"),
		"TMPDIR=" + c.path("tmp"),
		"ROWEL_ADDR=unix:" + c.path("data", "rowel.sock"),
		"CUDA_CACHE_DISABLE=1",
	}
	return c, nil
}

func (c *cluster) path(names ...string) string { return filepath.Join(c.dir, filepath.Join(names...)) }

// install copies the archive's programs, which may be where only root can read them.
func (c *cluster) install() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if err := os.Chmod(c.dir, 0o755); err != nil {
		return err
	}
	from := filepath.Dir(self)
	if err := os.CopyFS(c.path("bin", "plugins"), os.DirFS(filepath.Join(from, "plugins"))); err != nil {
		return err
	}
	for _, name := range []string{"rowel", "workload"} {
		if err := copyProgram(filepath.Join(from, name), c.path("bin", name)); err != nil {
			return err
		}
	}
	for _, name := range []string{"tmp", "jobs"} {
		if err := errors.Join(os.Mkdir(c.path(name), 0o700), os.Chmod(c.path(name), 0o777|os.ModeSticky)); err != nil {
			return err
		}
	}
	return nil
}

func copyProgram(from, to string) error {
	content, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	return os.WriteFile(to, content, 0o755)
}

// start leaves a cluster with the standard health checks, as "rowel init" does.
func (c *cluster) start(ctx context.Context) (err error) {
	if err := c.install(); err != nil {
		return err
	}
	if _, err := c.run(ctx, "rowel", "slurm-links", c.path("bin")); err != nil {
		return fmt.Errorf("%w\nTMPDIR must be a directory from which all users can run programs", err)
	}
	_, c.unreadableLog = c.run(ctx, "dmesg")
	if err := c.configure(""); err != nil {
		return err
	}
	if err := c.recordMachine(ctx); err != nil {
		return err
	}
	if c.controller, err = c.startDaemon("controller"); err != nil {
		return err
	}
	if c.agent, err = c.startDaemon("agent"); err != nil {
		return err
	}
	err = c.await(ctx, "the node to register", func() (string, bool, error) {
		_, err := c.node(ctx)
		return fmt.Sprint(err), err == nil, nil
	})
	if err != nil {
		return err
	}
	_, err = c.run(ctx, "rowel", "plugin", "setup")
	return err
}

// configure writes the configuration, with more keys of the agent block.
func (c *cluster) configure(keys string) error {
	commands := ""
	if c.unreadableLog != nil { // the checks can still judge nvidia-smi's output
		commands = `command "rowel-dmesg" { argv = ["/bin/true"] }`
	}
	text := fmt.Sprintf(configText, nodeName, c.dir, commands, keys+"\n  "+c.options.agent)
	return os.WriteFile(c.path("config.hcl"), []byte(text), 0o644)
}

// close ends all jobs and the daemons, saves the logs, and removes the directory.
func (c *cluster) close() error {
	ctx, cancel := context.WithTimeout(context.Background(), c.timeout)
	defer cancel()
	var problems []error
	if c.controller.runs() && c.agent.runs() {
		problems = append(problems, c.cancelAll(ctx), c.recordCluster(ctx))
	}
	problems = append(problems, c.agent.stop(), c.controller.stop())
	if !c.hadJobsCgroup {
		_ = syscall.Rmdir(jobsCgroup) // fails if it is missing, or has the jobs of another agent
	}
	return errors.Join(append(problems, os.RemoveAll(c.dir))...)
}

// command returns a program of the archive or of the machine, to be run as root.
func (c *cluster) command(ctx context.Context, name string, args ...string) *exec.Cmd {
	if _, err := os.Stat(c.path("bin", name)); err == nil {
		name = c.path("bin", name)
	}
	command := exec.CommandContext(ctx, name, args...)
	command.Dir, command.Env = c.path("jobs"), c.env
	return command
}

func (c *cluster) run(ctx context.Context, name string, args ...string) (string, error) {
	text, err := output(c.command(ctx, name, args...))
	if err != nil && errors.Is(ctx.Err(), context.DeadlineExceeded) {
		err = fmt.Errorf("timeout after %v: %w", c.timeout, err)
	}
	return text, err
}

// await polls until done, an error, the end of a daemon or the end of ctx. seen describes the present state.
func (c *cluster) await(ctx context.Context, what string, poll func() (seen string, done bool, err error)) error {
	for last := ""; ; {
		seen, done, err := poll()
		switch {
		case done && err == nil:
			return nil
		case ctx.Err() != nil:
			return fmt.Errorf("timeout waiting for %s; last seen:\n%s", what, last)
		case err != nil:
			return err
		case !c.controller.runs() || !c.agent.runs():
			return fmt.Errorf("a daemon has exited: see controller.log and agent.log in %s", c.output)
		}
		last = seen
		select {
		case <-ctx.Done():
		case <-time.After(200 * time.Millisecond):
		}
	}
}

// nodeReport is the part of "rowel node show --json" that the cases read.
type nodeReport struct {
	Checks []struct {
		Name    string `json:"check"`
		Verdict string `json:"verdict"`
		Reason  string `json:"reason"`
		InARow  int    `json:"in_a_row"`
	} `json:"checks"`
}

func (c *cluster) node(ctx context.Context) (report nodeReport, _ error) {
	text, err := c.run(ctx, "rowel", "node", "show", "--json", nodeName)
	if err != nil {
		return report, err
	}
	return report, json.Unmarshal([]byte(text), &report)
}

// cancelAll returns when no job is left.
func (c *cluster) cancelAll(ctx context.Context) error {
	return c.await(ctx, "all jobs to end", func() (string, bool, error) {
		ids, err := c.run(ctx, "squeue", "--noheader", "--format=%i")
		if err != nil || ids == "" {
			return "", true, err
		}
		_, err = c.run(ctx, "scancel", strings.Fields(ids)...) // a job may just have ended
		return fmt.Sprint(ids, " ", err), false, nil
	})
}

// reset cancels all jobs, and fails unless the node is then in service.
func (c *cluster) reset(ctx context.Context) error {
	if err := c.cancelAll(ctx); err != nil {
		return err
	}
	return c.await(ctx, "the node to be idle", func() (string, bool, error) {
		state, err := c.run(ctx, "sinfo", "--noheader", "--format=%T %E")
		for _, unavailable := range []string{"drain", "down", "fail"} {
			if strings.HasPrefix(state, unavailable) {
				return "", false, fmt.Errorf("the node is out of service: %s", state)
			}
		}
		return state, strings.HasPrefix(state, "idle "), err
	})
}
