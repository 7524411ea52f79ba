package bench

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// Site is the directory and the environment of one cluster's daemons and commands.
type Site struct {
	Title  string
	Dir    string
	Bin    string   // the directory with its sbatch, srun and so on
	Env    []string // added for every command
	Cgroup *os.File // of its daemons and commands; nil: none
}

// Command returns a program in Bin, or one with an absolute path.
func (s *Site) Command(program string, args ...string) *exec.Cmd {
	if !filepath.IsAbs(program) {
		program = filepath.Join(s.Bin, program)
	}
	command := exec.Command(program, args...)
	command.Dir, command.Env = s.Dir, append(append(os.Environ(), s.Env...), "PATH="+s.Bin+":"+os.Getenv("PATH"))
	command.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: s.Cgroup != nil, CgroupFD: int(s.Cgroup.Fd())}
	return command
}

// Output runs a command and returns its standard output without surrounding space.
func (s *Site) Output(program string, args ...string) (string, error) {
	command, complaints := s.Command(program, args...), new(bytes.Buffer)
	command.Stderr = complaints
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %s %q: %w: %s", s.Title, program, args, err, complaints)
	}
	return strings.TrimSpace(string(out)), nil
}

// Script runs a shell script up to its first failure.
func (s *Site) Script(script string, args ...string) error {
	_, err := s.Output("/bin/sh", append([]string{"-ec", script, "-"}, args...)...)
	return err
}

// Await polls a command until it prints want.
func (s *Site) Await(want string, program string, args ...string) error {
	for deadline := time.Now().Add(10 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		got, err := s.Output(program, args...)
		if err == nil && got == want {
			return nil
		}
		if time.Now().After(deadline) {
			logs, _ := s.Output("/bin/sh", "-c", "tail -n 3 ./*.log")
			return fmt.Errorf("%s: %s %q printed %.200q, not %q (%v)\n%s", s.Title, program, args, got, want, err, logs)
		}
	}
}

// AwaitPolicies waits until no controller compiles its policy, which would distort CPU time and memory.
func (s *Site) AwaitPolicies() error {
	return s.Await("0", "/bin/sh", "-c", "for i in 1 2 3; do sleep 1; grep -ls 'compile-plugi[n]' /proc/[0-9]*/cmdline; done | wc -l")
}
