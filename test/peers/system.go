package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// nodes is the size of the clusters, except in the wide suite.
const nodes = 4

// system is a running cluster.
type system struct {
	title string
	dir   string
	bin   string   // the directory with its sbatch, srun and so on
	env   []string // added for every command
	nodes int

	cgroup *cgroup // of its daemons and commands; nil: none

	// submit submits held jobs through the API, from that many connections at once.
	submit func(jobs, connections int) error
	// controllers returns the process IDs of each controller.
	controllers func() ([][]int, error)
	// tune replaces the end of slurm.conf. It does nothing for Rowel.
	tune func(settings string) error
	// fill creates the partitions of a mixed queue and submits its jobs.
	fill func([]queuedJob) error
}

// command returns a program in bin, or one with an absolute path.
func (s *system) command(program string, args ...string) *exec.Cmd {
	if !filepath.IsAbs(program) {
		program = filepath.Join(s.bin, program)
	}
	command := exec.Command(program, args...)
	command.Dir, command.Env = s.dir, append(append(os.Environ(), s.env...), "PATH="+s.bin+":"+os.Getenv("PATH"))
	if s.cgroup != nil {
		command.SysProcAttr = &syscall.SysProcAttr{UseCgroupFD: true, CgroupFD: int(s.cgroup.dir.Fd())}
	}
	return command
}

// output runs a command and returns its standard output without surrounding space.
func (s *system) output(program string, args ...string) (string, error) {
	command, complaints := s.command(program, args...), new(bytes.Buffer)
	command.Stderr = complaints
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %s %q: %w: %s", s.title, program, args, err, complaints)
	}
	return strings.TrimSpace(string(out)), nil
}

// seconds returns how long a command takes, with its output discarded.
func (s *system) seconds(program string, args ...string) (float64, error) {
	command := s.command(program, args...)
	command.Stderr = os.Stderr
	began := time.Now()
	if err := command.Run(); err != nil {
		return 0, fmt.Errorf("%s: %s %q: %w", s.title, program, args, err)
	}
	return time.Since(began).Seconds(), nil
}

// startDaemon starts a program that runs until the PID namespace ends, and returns its process ID.
func (s *system) startDaemon(name, program string, args ...string) (int, error) {
	log, err := os.Create(filepath.Join(s.dir, name+".log"))
	if err != nil {
		return 0, err
	}
	defer log.Close()
	daemon := s.command(program, args...)
	daemon.Stdout, daemon.Stderr = log, log
	if err := daemon.Start(); err != nil {
		return 0, err
	}
	return daemon.Process.Pid, nil
}

// await polls a command until it prints want.
func (s *system) await(want string, program string, args ...string) error {
	for deadline := time.Now().Add(10 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		got, err := s.output(program, args...)
		if err == nil && got == want {
			return nil
		}
		if time.Now().After(deadline) {
			logs, _ := s.output("/bin/sh", "-c", "tail -n 3 ./*.log")
			return fmt.Errorf("%s: %s %q printed %.200q, not %q (%v)\n%s", s.title, program, args, got, want, err, logs)
		}
	}
}

// nodeList returns the names of all nodes.
func (s *system) nodeList() string { return fmt.Sprintf("n[0-%d]", s.nodes-1) }

// awaitIdle waits until no job is queued and all nodes are idle.
func (s *system) awaitIdle() error {
	if err := s.await("", "squeue", "-h", "-o", "%i"); err != nil {
		return err
	}
	return s.await(strconv.Itoa(s.nodes), "sinfo", "-h", "-t", "idle", "-o", "%D")
}

// residentMB returns the resident memory of the largest controller. Pages that its processes share count once.
func (s *system) residentMB() (largest float64, _ error) {
	controllers, err := s.controllers()
	if err != nil {
		return 0, err
	}
	for _, processes := range controllers {
		var private, mapped float64
		for _, pid := range processes {
			status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
			if err != nil {
				return 0, err
			}
			private += megabytes(status, "RssAnon:")
			mapped = max(mapped, megabytes(status, "RssFile:")+megabytes(status, "RssShmem:"))
		}
		largest = max(largest, private+mapped)
	}
	return largest, nil
}

func megabytes(status []byte, field string) float64 {
	_, rest, _ := strings.Cut(string(status), field)
	var kib float64
	_, _ = fmt.Sscan(rest, &kib) // the kernel's format is fixed
	return kib * 1024 / 1e6
}

// withChildren returns a process and its children.
func withChildren(pid int) ([]int, error) {
	files, err := filepath.Glob("/proc/[0-9]*/status")
	family := []int{pid}
	for _, file := range files {
		if status, _ := os.ReadFile(file); bytes.Contains(status, fmt.Appendf(nil, "\nPPid:\t%d\n", pid)) { // it may have exited
			child, _ := strconv.Atoi(filepath.Base(filepath.Dir(file)))
			family = append(family, child)
		}
	}
	return family, err
}
