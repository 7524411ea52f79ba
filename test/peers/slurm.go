package main

import (
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
)

//go:embed testdata/submit.c
var submitSource string

const slurmConf = `ClusterName=peer
SlurmctldHost=HOST(127.0.0.1)
SlurmUser=root
StateSaveLocation=DIR
SlurmdSpoolDir=DIR/%n
SlurmctldPidFile=DIR/controller.pid
SlurmdPidFile=DIR/%n.pid
SlurmctldLogFile=DIR/controller.log
SlurmdLogFile=DIR/%n.log
SlurmdParameters=config_overrides
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
SelectType=select/cons_tres
SelectTypeParameters=CR_CPU
MailProg=/bin/true
MaxJobCount=1000000
TmpFS=DIR/%n
NodeName=NODES NodeHostname=HOST NodeAddr=127.0.0.1 Port=[17000-LASTPORT] CPUs=16 RealMemory=64000
PartitionName=main Nodes=ALL Default=YES State=UP
`

// Slurm gets its best settings for each task: starting jobs at once, accepting many, and backfilling short ones.
const (
	slurmForRunning  = "SchedulerParameters=batch_sched_delay=0,sched_min_interval=50000\n"
	slurmForFilling  = "SchedulerParameters=defer\n"
	slurmForBackfill = "SchedulerParameters=batch_sched_delay=0,sched_min_interval=50000,sched_interval=1," +
		"bf_interval=1,bf_resolution=1,bf_continue,bf_max_job_test=1000\n"
)

// startSlurm starts a system whose directory, size and cgroup are set.
func startSlurm(s *system) error {
	dir := s.Dir
	host, err := os.Hostname()
	if err != nil {
		return err
	}
	host, _, _ = strings.Cut(host, ".")
	path := filepath.Join(dir, "slurm.conf")
	values := strings.NewReplacer("HOST", host, "DIR", dir, "NODES", s.nodeList(), "LASTPORT", strconv.Itoa(17000+s.nodes-1))
	common := values.Replace(slurmConf)
	s.Bin, s.Env = "/usr/bin", []string{"SLURM_CONF=" + path}
	s.submit = func(jobs, connections int) error {
		_, err := s.Output(filepath.Join(dir, "submit"), strconv.Itoa(jobs), strconv.Itoa(connections))
		return err
	}
	s.controllers = func() []procfs.Procs {
		text, _ := os.ReadFile(filepath.Join(dir, "controller.pid")) // each reconfiguration starts a new process
		pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
		all, _ := procfs.AllProcs()
		return []procfs.Procs{slices.DeleteFunc(all, func(p procfs.Proc) bool { return p.PID != pid })}
	}
	s.fill = func(jobs []queuedJob) error { return fillSlurm(s, jobs) }
	current := slurmForRunning
	s.tune = func(settings string) error {
		if settings == current {
			return nil
		}
		current = settings
		return s.Script(`printf %s "$1" >slurm.conf; scontrol reconfigure`, common+settings)
	}
	if err := s.Script(`
		printf %s "$3" >slurm.conf
		printf %s "$1" | gcc -O2 -x c -o submit - -lslurm
		(umask 077 && head -c 128 /dev/urandom >key)
		munged --force --num-threads=8 --key-file="$PWD/key" --log-file="$PWD/munge.log" --seed-file="$PWD/seed"
		slurmctld -c
		for node in $(scontrol show hostnames "$2"); do mkdir $node && slurmd -N $node; done`,
		submitSource, s.nodeList(), common+current); err != nil {
		return fmt.Errorf("start Slurm: %w", err)
	}
	return s.awaitIdle()
}
