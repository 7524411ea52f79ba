package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"github.com/rowelhq/rowel/core"
)

const (
	jobsPerUser = 1000
	widestJob   = 4 // nodes

	uniqueVariable = "SOAK_JOB="
)

// shapes are the nodes and CPUs per node that jobs request. A full node runs about three jobs.
var shapes = [...]struct{ nodes, cpus uint32 }{{1, 1}, {1, 4}, {1, 8}, {1, 16}, {1, 16}, {1, 32}, {1, 64}, {widestJob, 16}}

// workload derives each job from its serial number. Every user has an environment of their own, and their jobs differ
// in one variable.
type workload struct {
	environments [][]string // by user
	run          int        // consecutive jobs of one user, and the size of a request while the queue is filled
}

func newWorkload(o options) *workload {
	w := &workload{environments: make([][]string, max(4, o.Jobs/jobsPerUser)), run: max(1, min(100, 2<<20/(o.Environment+1)))}
	for user := range w.environments {
		random := rand.New(rand.NewPCG(uint64(user), 2))
		for size := 0; size < o.Environment; {
			variable := fmt.Sprintf("MODULE_%d_PATH=/home/%s", len(w.environments[user]), userName(user))
			for range random.IntN(8) {
				variable += fmt.Sprintf(":/opt/software/%016x/lib", random.Uint64())
			}
			w.environments[user] = append(w.environments[user], variable)
			size += len(variable)
		}
	}
	return w
}

func userName(user int) string { return fmt.Sprint("user", user) }

func (w *workload) user(serial int) int { return serial / w.run % len(w.environments) }

func (w *workload) environment(serial int) []string {
	shared := w.environments[w.user(serial)]
	return slices.Concat(shared[:len(shared)/2], []string{uniqueVariable + strconv.Itoa(serial)}, shared[len(shared)/2:])
}

func (w *workload) job(serial int) core.Submission {
	random, user := rand.New(rand.NewPCG(uint64(serial), 3)), w.user(serial)
	shape := shapes[random.IntN(len(shapes))]
	return core.Submission{
		Spec: core.JobSpec{
			Name: strconv.Itoa(serial), User: userName(user), UID: uint32(10_000 + user), GID: 10_000, WorkDir: "/home/" + userName(user),
			Nodes: shape.nodes, Tasks: shape.nodes, CPUsPerTask: shape.cpus, MemoryMiB: uint64(shape.cpus) << (10 + random.IntN(3)),
			TimeLimit: time.Hour << random.IntN(5), Origin: &core.Origin{Command: "/home/" + userName(user) + "/run.sh", Host: "login1"},
		},
		Payload: core.Payload{Script: []byte("#!/bin/sh\nexec ./simulate --case \"$SOAK_JOB\"\n"), Environment: w.environment(serial)},
	}
}

// intact reports whether the job of that name was submitted with this environment.
func (w *workload) intact(name string, environment []string) bool {
	serial, err := strconv.Atoi(name)
	return err == nil && slices.Equal(environment, w.environment(serial))
}
