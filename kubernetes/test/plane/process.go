package plane

import (
	"os"
	"os/exec"
	"runtime"
	"syscall"
)

// Process is a daemon that ends with the test process at the latest.
type Process struct {
	command *exec.Cmd
	exited  chan struct{}
}

// StartProcess starts a command and appends its output to the file log.
func StartProcess(log string, command *exec.Cmd) (*Process, error) {
	file, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	command.Stdout, command.Stderr = file, file
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
	p, started := &Process{command: command, exited: make(chan struct{})}, make(chan error)
	go func() {
		runtime.LockOSThread() // Pdeathsig is sent when the starting thread ends
		defer runtime.UnlockOSThread()
		defer close(p.exited)
		err := command.Start()
		started <- err
		if err == nil {
			_ = command.Wait() // the log has the cause
		}
	}()
	if err := <-started; err != nil {
		return nil, err
	}
	return p, nil
}

// Stop sends SIGTERM and waits for the exit.
func (p *Process) Stop() {
	_ = p.command.Process.Signal(syscall.SIGTERM) // it may have exited
	<-p.exited
}

// Kill kills the process and its children, and waits for the exit.
func (p *Process) Kill() {
	if !p.Exited() {
		_ = syscall.Kill(-p.command.Process.Pid, syscall.SIGKILL)
	}
	<-p.exited
}

// Exited reports whether the process has exited.
func (p *Process) Exited() bool {
	select {
	case <-p.exited:
		return true
	default:
		return false
	}
}
