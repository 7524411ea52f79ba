package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// queuedJob is a pending job of the mixed queue.
type queuedJob struct {
	user, cpus, minutes    uint32
	name, partition, state string // the state is eligible, held, dependent or later
}

var partitions = []string{"main", "short", "long"}

// mixedQueue has 100 users who submit runs of 1 to 20 jobs. Every job has its own name, and 70% are eligible.
func mixedQueue(n int) (jobs []queuedJob) {
	random := rand.New(rand.NewPCG(1, 1))
	for len(jobs) < n {
		job := queuedJob{
			user: random.Uint32N(100), cpus: 1 << random.IntN(5), minutes: 30 << random.IntN(6), partition: partitions[random.IntN(3)],
			state: []string{"held", "dependent", "later", "eligible"}[min(random.IntN(10), 3)],
		}
		for range 1 + random.IntN(20) {
			job.name = fmt.Sprint("job-", len(jobs))
			jobs = append(jobs, job)
		}
	}
	return jobs[:n]
}

// compareQueries measures queries on a mixed queue, while job 1 holds all nodes.
func compareQueries(systems []*system, o options) error {
	for _, s := range slices.Backward(systems) {
		if _, err := s.Output("sbatch", "-N4", "--exclusive", "-t", "600", "--wrap", "sleep 36000"); err != nil {
			return err
		}
		if err := s.Await("1", "squeue", "-h", "-t", "R", "-o", "%i"); err != nil {
			return err
		}
		if err := s.fill(mixedQueue(o.pending)); err != nil {
			return err
		}
		if err := s.Await(fmt.Sprint(o.pending), "/bin/sh", "-c", "squeue -h -t PD | wc -l"); err != nil {
			return err
		}
	}
	query := func(title string, target float64, args ...string) row {
		return row{title: title, unit: "ms", target: target, runs: 3 * o.runs, queued: true, measure: milliseconds("squeue", args...)}
	}
	return printTable(systems, []row{
		query("`squeue`, mixed queue", 4), query("`squeue -p`", 0, "-p", "short"), query("`squeue -u`", 0, "-u", "user7"),
	}, o)
}

func fillSlurm(s *system, jobs []queuedJob) error {
	settings := slurmForFilling
	for _, name := range partitions[1:] {
		settings += "PartitionName=" + name + " Nodes=ALL\n"
	}
	var lines []byte
	for _, j := range jobs {
		lines = fmt.Appendln(lines, firstUID+j.user, usersGID, j.name, j.partition, j.cpus, j.minutes, j.state)
	}
	if err := errors.Join(s.tune(settings), os.WriteFile(filepath.Join(s.Dir, "jobs"), lines, 0o644)); err != nil {
		return err
	}
	_, err := s.Output(filepath.Join(s.Dir, "submit"), "jobs")
	return err
}

func (c *rowelCluster) fillQueue(jobs []queuedJob) error {
	for _, name := range partitions[1:] {
		if _, err := c.Output("scontrol", "create", "PartitionName="+name, "Nodes=ALL"); err != nil {
			return err
		}
	}
	root, err := client.New([]string{"unix:" + filepath.Join(c.Dir, "c0", "rowel.sock")})
	if err != nil {
		return err
	}
	defer root.Close()
	terms := map[string]*core.Terms{
		"dependent": {Dependencies: []core.Dependency{{Kind: "afterok", On: core.JobRef{ID: 1}}}},
		"later":     {Begin: time.Now().Add(24 * time.Hour).Truncate(time.Second)},
	}
	for chunk := range slices.Chunk(jobs, 50) {
		var batch []core.Submission
		for _, j := range chunk {
			batch = append(batch, core.Submission{Payload: core.Payload{Script: []byte("#!/bin/sh\ntrue\n")}, Spec: core.JobSpec{
				Name: j.name, User: fmt.Sprint("user", j.user), UID: core.DelegatedUID, Partition: j.partition, WorkDir: "/",
				Nodes: 1, Tasks: 1, CPUsPerTask: j.cpus, TimeLimit: time.Duration(j.minutes) * time.Minute,
				Hold: j.state == "held", Terms: terms[j.state],
			}})
		}
		if _, err := root.Submit(context.Background(), client.NewRequestKey(), batch); err != nil {
			return err
		}
	}
	return nil
}
