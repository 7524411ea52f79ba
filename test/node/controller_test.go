//go:build node

package node

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// The files of the machine ctl, which has its own /run and /etc.
const (
	packageTree      = "/run/package"
	programs         = packageTree + "/usr/bin"
	slurmLinks       = "/run/bin"
	controllerConfig = "/etc/rowel/config.hcl"
	controllerLog    = "/run/controller.log"
)

// The guest takes most of the machine's CPU time, so Raft gets longer timeouts.
const controllerSettings = `cluster = "test"
tls {
  ca     = "/run/tls/ca.pem"
  ca_key = "/run/tls/ca.key"
  cert   = "/run/tls/ctl.pem"
  key    = "/run/tls/ctl.key"
}
raft {
  heartbeat_timeout = "2s"
  election_timeout  = "2s"
  stall_timeout     = "60s"
}
`

// user has the same UID on both machines.
type user uint32

const (
	root user = 0
	ann  user = 2001
	bob  user = 2002
	eve  user = 2003
)

func (u user) String() string {
	return map[user]string{root: "root", ann: "ann", bob: "bob", eve: "eve"}[u]
}

func (u user) home() string { return "/home/" + u.String() }

// command prepares a command of the user on ctl.
func (u user) command(ctx context.Context, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "/usr/bin/env", args...)
	cmd.Dir = "/run"
	cmd.Env = []string{"PATH=" + slurmLinks + ":" + programs + ":/usr/local/bin:/usr/bin:/bin", "HOME=" + u.home()}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(u), Gid: uint32(u)}}
	return cmd
}

// run returns the standard output of a command on ctl.
func (u user) run(args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), hangTimeout)
	defer cancel()
	var stderr strings.Builder
	cmd := u.command(ctx, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%.200s: %w: %s", strings.Join(args, " "), err, stderr.String())
	}
	return strings.TrimSpace(string(out)), err
}

// unpackPackage gives ctl the package's programs. The guest gets an uncompressed copy, which it installs much faster.
func unpackPackage() error {
	const script = `rm -rf $2 $3 $4
		dpkg-deb --raw-extract "$1" $2
		SOURCE_DATE_EPOCH=1 dpkg-deb -Znone --build $2 $3
		mkdir $4
		rowel slurm-links $4`
	_, err := root.run("sh", "-ec", script, "sh", *debFlag, packageTree, uncompressedPackage, slurmLinks)
	return err
}

func createCluster() error {
	if _, err := os.Stat(controllerConfig); err == nil {
		return nil
	}
	if _, err := root.run("sh", "-ec", "mkdir /etc/rowel; rowel tls init test; rowel tls issue controller ctl"); err != nil {
		return err
	}
	return os.WriteFile(controllerConfig, []byte(controllerSettings), 0o644)
}

// controller is the cluster's only one. Its restart is a change of leader for the agent.
type controller struct {
	cmd *exec.Cmd // nil: stopped
}

// start returns when the controller answers.
func (c *controller) start() error {
	output, err := os.OpenFile(controllerLog, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer output.Close()
	cmd := root.command(context.Background(), "rowel", "controller", "--config", controllerConfig)
	cmd.Stdout = output
	cmd.Stderr = output
	cmd.SysProcAttr.Setpgid = true
	if err := cmd.Start(); err != nil {
		return err
	}
	c.cmd = cmd
	return poll(hangTimeout, func() error {
		_, err := root.run("squeue")
		return err
	})
}

// stop signals the controller and its supervisor, and waits for the latter.
func (c *controller) stop(signal syscall.Signal) error {
	if c.cmd == nil {
		return nil
	}
	if err := syscall.Kill(-c.cmd.Process.Pid, signal); err != nil {
		return err
	}
	_ = c.cmd.Wait() // it reports the signal
	c.cmd = nil
	return nil
}
