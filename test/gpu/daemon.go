package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

const stopTimeout = 30 * time.Second

// daemon is a controller or an agent. A nil one has not been started.
type daemon struct {
	role    string
	process *os.Process
	exited  chan struct{}
}

// startDaemon runs "rowel ROLE", and appends its log to ROLE.log in the output directory.
func (c *cluster) startDaemon(role string) (*daemon, error) {
	log, err := os.OpenFile(filepath.Join(c.output, role+".log"), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	command := c.command(context.Background(), "rowel", role, "--config", c.path("config.hcl"))
	command.Stdout, command.Stderr = log, log
	// Ctrl-C must leave the daemons running, so that they can end the jobs.
	command.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	if err := command.Start(); err != nil {
		return nil, err
	}
	d := &daemon{role: role, process: command.Process, exited: make(chan struct{})}
	go func() {
		_ = command.Wait() // the log has the reason
		close(d.exited)
	}()
	return d, nil
}

func (d *daemon) runs() bool {
	if d == nil {
		return false
	}
	select {
	case <-d.exited:
		return false
	default:
		return true
	}
}

func (d *daemon) stop() error {
	if !d.runs() {
		return nil
	}
	_ = d.process.Signal(syscall.SIGTERM) // fails only if it has just exited
	select {
	case <-d.exited:
		return nil
	case <-time.After(stopTimeout):
		_ = d.process.Kill()
		return fmt.Errorf("the %s did not stop within %v, and was killed", d.role, stopTimeout)
	}
}
