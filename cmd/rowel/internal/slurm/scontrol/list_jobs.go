package scontrol

import (
	"cmp"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// listJobsDocument handles "listjobs --json". Scripts delete the files of the jobs that it omits, so it also asks the
// controller: a job may have no process on one of its nodes.
func listJobsDocument(s *session, node string) error {
	processes, err := jobProcesses(os.DirFS("/proc"))
	if err != nil {
		return err
	}
	return s.connect(func(from *client.Client, cluster string) error {
		active := []core.JobState{core.JobRunning, core.JobSuspended, core.JobCompleting}
		jobs, err := from.Jobs(s.ctx(), client.JobFilter{States: active})
		if err != nil {
			return err
		}
		list := []slurmfmt.Object{}
		for _, id := range jobsOnNode(localNames(node), jobs, processes, node) {
			list = append(list, slurmfmt.Object{"job_id": id})
		}
		return slurmcli.WriteDocument(s.Context, cluster, "", slurmfmt.Object{"jobs": list})
	})
}

// localNames returns the names that this machine's node may have, unless one is given.
func localNames(given string) []string {
	if name := cmp.Or(given, os.Getenv("SLURMD_NODENAME")); name != "" {
		return []string{name}
	}
	host, _ := os.Hostname() // without one, only processes are found
	short, _, _ := strings.Cut(host, ".")
	return []string{host, short}
}

// jobsOnNode returns the sorted IDs of the jobs that hold one of the names, or have a process for the given node or,
// if that is empty, for any.
func jobsOnNode(names []string, jobs []*core.Job, processes []process, given string) (ids []uint64) {
	for _, job := range jobs {
		holds := func(p core.Placement) bool { return !p.Released && slices.Contains(names, p.Node) }
		if slices.ContainsFunc(job.Placements, holds) {
			ids = append(ids, uint64(job.ID))
		}
	}
	for _, p := range processes {
		if id, err := strconv.ParseUint(p.job, 10, 64); err == nil && cmp.Or(given, p.node) == p.node {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}
