package scontrol

import (
	"bytes"
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/jobflag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmcli"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
)

// process is a process of a job on this machine.
type process struct {
	pid, parent   int
	job           string
	step          string
	node          string
	local, global string // ranks; "-" for the descendants of a task
}

// jobProcesses finds the processes of jobs in a proc file system, by the variables that the agent gives to scripts and
// tasks. A process without them belongs to its parent's step. Only root can read the variables of other users.
func jobProcesses(proc fs.FS) ([]process, error) {
	entries, err := fs.ReadDir(proc, ".")
	if err != nil {
		return nil, err
	}
	all := map[int]process{}
	for _, entry := range entries {
		if pid, err := strconv.Atoi(entry.Name()); err == nil {
			all[pid] = readProcess(proc, pid)
		}
	}
	var found []process
	for _, pid := range slices.Sorted(maps.Keys(all)) {
		p, ancestor := all[pid], all[all[pid].parent]
		for range len(all) { // the bound guards against reused IDs
			if ancestor.job != "" || ancestor.parent == 0 {
				break
			}
			ancestor = all[ancestor.parent]
		}
		if p.job == "" || p.job == ancestor.job && p.step == ancestor.step {
			p.job, p.step, p.node, p.local, p.global = ancestor.job, ancestor.step, ancestor.node, "-", "-"
		}
		if p.job != "" {
			found = append(found, p)
		}
	}
	return found, nil
}

// readProcess ignores errors: the process may have ended, or belong to another user.
func readProcess(proc fs.FS, pid int) process {
	p := process{pid: pid}
	stat, _ := fs.ReadFile(proc, strconv.Itoa(pid)+"/stat")
	if fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:])); len(fields) > 1 {
		p.parent, _ = strconv.Atoi(fields[1])
	}
	environ, _ := fs.ReadFile(proc, strconv.Itoa(pid)+"/environ")
	variables := map[string]string{}
	for variable := range strings.SplitSeq(string(environ), "\x00") {
		name, value, _ := strings.Cut(variable, "=")
		variables[name] = value
	}
	number := func(name, otherwise string) string {
		if _, err := strconv.ParseUint(variables[name], 10, 64); err != nil {
			return otherwise
		}
		return variables[name]
	}
	if p.node = variables["SLURMD_NODENAME"]; p.node != "" {
		p.job = number("ROWEL_JOB_ID", number("SLURM_JOB_ID", "")) // in a heterogeneous job, Slurm's is the leader's
		p.step = number("SLURM_STEP_ID", core.BatchStep.String())
		p.local, p.global = number("SLURM_LOCALID", "0"), number("SLURM_PROCID", "0")
	}
	return p
}

// listPIDs handles "listpids [JOB[.STEP]] [NODE]".
func listPIDs(s *session, args []string) error {
	args = append(args, "", "")
	job, step, _ := strings.Cut(strings.TrimPrefix(args[0], "*"), ".")
	if ref, err := jobflag.ParseRef(job); err == nil && ref.Offset != nil {
		job = (ref.ID + core.JobID(*ref.Offset)).String()
	}
	processes, err := jobProcesses(os.DirFS("/proc"))
	if err != nil {
		return err
	}
	processes = slices.DeleteFunc(processes, func(p process) bool {
		return cmp.Or(job, p.job) != p.job || cmp.Or(step, p.step) != p.step || cmp.Or(args[1], p.node) != p.node
	})
	const row = "%-8v %-8s %-8s %-7s %-8s\n"
	err = s.printf(row, "PID", "JOBID", "STEPID", "LOCALID", "GLOBALID")
	for _, p := range processes {
		err = cmp.Or(err, s.printf(row, p.pid, p.job, p.step, p.local, p.global))
	}
	if len(processes) == 0 {
		return slurmcli.Failf(s.Context, "There are no steps for job %.80s on this node.", cmp.Or(args[0], "*"))
	}
	return err
}

// listJobs handles "listjobs [NODE]".
func listJobs(s *session, args []string) error {
	if len(args) <= 1 && slurmcli.WantsDocument(s.Context) {
		return listJobsDocument(s, strings.Join(args, ""))
	}
	return s.listOnNode(args, "JOBID\n", func(p process) string { return p.job + "\n" })
}

// listSteps handles "liststeps [NODE]".
func listSteps(s *session, args []string) error {
	const row = "%-8s %-8s\n"
	return s.listOnNode(args, fmt.Sprintf(row, "JOBID", "STEPID"), func(p process) string { return fmt.Sprintf(row, p.job, p.step) })
}

// listOnNode prints the distinct rows of the job processes on this machine.
func (s *session) listOnNode(args []string, header string, row func(process) string) error {
	if len(args) > 1 || slurmcli.WantsDocument(s.Context) {
		return usagef("listjobs and liststeps take at most a node's name, and only listjobs takes --json")
	}
	processes, err := jobProcesses(os.DirFS("/proc"))
	if err != nil {
		return err
	}
	rows := distinctRows(processes, strings.Join(args, ""), row)
	if len(rows) == 0 {
		_, err := fmt.Fprintln(s.App.ErrWriter, "No slurmstepd's found on this node") // Slurm exits 0 too
		return err
	}
	return s.printf("%s", header+strings.Join(rows, ""))
}

func distinctRows(processes []process, node string, row func(process) string) (rows []string) {
	for _, p := range processes {
		if text := row(p); cmp.Or(node, p.node) == p.node && !slices.Contains(rows, text) {
			rows = append(rows, text)
		}
	}
	return rows
}

// pidInfo prints the job of a process and when its time limit expires.
func pidInfo(s *session, args []string) error {
	if len(args) != 1 {
		return usagef("pidinfo takes one process ID")
	}
	processes, err := jobProcesses(os.DirFS("/proc"))
	if err != nil {
		return err
	}
	at := slices.IndexFunc(processes, func(p process) bool { return strconv.Itoa(p.pid) == args[0] })
	if at < 0 {
		return slurmcli.Failf(s.Context, "Failed to locate job for requested pid")
	}
	ref, err := jobflag.ParseRef(processes[at].job)
	if err != nil {
		return err
	}
	return s.connect(func(from *client.Client, _ string) error {
		jobs, _, err := from.Job(s.ctx(), ref, false)
		for _, j := range jobs {
			if j.ID == ref.ID {
				return s.printf("Slurm JobId=%d ends at %s\n", j.ID, slurmfmt.Time(view.EndTime(j), s.now()))
			}
		}
		return err
	})
}
