package history

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/sacctfile"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmattr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/secret"
)

// The fields of sacct that become fields of a record, and those that are kept as its columns.
var (
	recordFields = strings.Fields(`JobID JobIDRaw JobName User UID GID Account Partition QOS State ExitCode Reason Priority
		Submit Eligible Start End Suspended Timelimit NTasks Reservation WCKey Comment AdminComment Constraints WorkDir
		StdIn StdOut StdErr`)

	sharedColumns = strings.Fields(`AllocTRES AssocID DBIndex ConsumedEnergyRaw Container SubmitLine SLUID OriginalSLUID
		TotalCPU UserCPU SystemCPU NodeList NNodes AllocNodes AllocCPUS`)
	jobColumns = slices.Concat(sharedColumns, strings.Fields(`ReqTRES ReqCPUS ReqMem DerivedExitCode Flags QOSRAW QOSREQ
		WCKeyID ReservationId ReqReservation Restarts McsLabel SystemComment Extra FailedNode BlockID SegmentSize Licenses`))
	stepColumns = slices.Concat(sharedColumns, strings.Fields(`Layout AveCPUFreq ReqCPUFreq ReqCPUFreqMin ReqCPUFreqMax
		ReqCPUFreqGov TRESUsageInAve TRESUsageInTot TRESUsageInMax TRESUsageInMaxNode TRESUsageInMaxTask TRESUsageInMin
		TRESUsageInMinNode TRESUsageInMinTask TRESUsageOutAve TRESUsageOutTot TRESUsageOutMax TRESUsageOutMaxNode
		TRESUsageOutMaxTask TRESUsageOutMin TRESUsageOutMinNode TRESUsageOutMinTask`))
)

// fullLayout returns the fields to read, of those that "sacct --helpformat" printed.
func fullLayout(help string) *layout {
	known := strings.Fields(help)
	return newLayout(slices.DeleteFunc(slices.Concat(recordFields, jobColumns, stepColumns), func(name string) bool {
		return !slices.Contains(known, name)
	})...)
}

// requeuedBySlurm is the Job.RequeuedBy of an attempt that another followed.
const requeuedBySlurm = "slurm"

// columns returns the named cells as the bytes of a core.Columns.
func (r row) columns(names []string) []byte {
	columns := make([]byte, 0, 1024)
	for _, name := range names {
		i, known := r.at[name]
		if !known {
			continue
		}
		value := r.cells[i]
		if name == "SubmitLine" {
			value = redactLine(value)
		}
		columns = core.AppendColumn(columns, name, value)
	}
	return columns
}

// redactLine removes the values that --export gives to likely secrets. Slurm records no quotes, so the list ends at a space.
func redactLine(line string) string {
	words := strings.Split(line, " ")
	for i, word := range words {
		if list, found := strings.CutPrefix(word, "--export="); found {
			words[i] = "--export=" + secret.RedactExport(list)
		} else if i > 0 && words[i-1] == "--export" {
			words[i] = secret.RedactExport(word)
		}
	}
	return strings.Join(words, " ")
}

// number returns the number that a cell begins with, or 0.
func number(cell string) (n uint64) {
	for i := 0; i < len(cell) && cell[i] >= '0' && cell[i] <= '9' && n < math.MaxUint64/20; i++ {
		n = 10*n + uint64(cell[i]-'0')
	}
	return n
}

func small(n uint64) uint32 { return uint32(min(n, math.MaxUint32)) }

func (r row) count(name string) uint32 { return small(number(r.get(name))) }

// time returns zero for Unknown and None.
func (r row) time(name string) time.Time {
	if seconds := number(r.get(name)); seconds > 0 && seconds < math.MaxUint32-1 {
		return time.Unix(int64(seconds), 0).UTC()
	}
	return time.Time{}
}

// duration reads a cell such as 1-02:03:04 or 03:04.500, and returns 0 for any other.
func (r row) duration(name string) time.Duration {
	if r.get(name) == "00:00:00" {
		return 0
	}
	whole, fraction, _ := strings.Cut(r.get(name), ".")
	d, _ := sacctfile.ParseDuration(whole)
	return d + time.Duration(number((fraction + "000")[:3]))*time.Millisecond
}

func (r row) exit() (code, signal int32) {
	first, second, _ := strings.Cut(r.get("ExitCode"), ":")
	return int32(uint8(number(first))), int32(uint8(number(second)))
}

// item returns a value of a list such as cpu=4,mem=8192M.
func item(list, name string) string {
	for entry := range strings.SplitSeq(list, ",") {
		if key, value, _ := strings.Cut(entry, "="); key == name {
			return value
		}
	}
	return ""
}

// share returns part i of n of a total. The first parts take the remainder.
func share(total uint64, i, n int) uint64 {
	if uint64(i) < total%uint64(n) {
		return total/uint64(n) + 1
	}
	return total / uint64(n)
}

// gresShare returns part i of n of each item.
func gresShare(totals []core.GresItem, i, n int) core.Gres {
	items := slices.Clone(totals)
	for k := range items {
		items[k].Count = small(share(uint64(items[k].Count), i, n))
	}
	return slurmattr.JoinGres(items)
}

// placements spreads an allocation evenly over its nodes, because Slurm records only the total.
func placements(tres, nodeList string) []core.Placement {
	allocated, gres := slurmattr.ParseTRES(tres), slurmattr.Totals(tres, "gres")
	nodes, err := core.ExpandHosts(nodeList)
	if err != nil || len(nodes) == 0 {
		nodes = slices.Repeat([]string{"unknown"}, int(min(max(allocated.Nodes, 1), core.MaxNodesPerJob)))
	}
	list := make([]core.Placement, len(nodes))
	for i, node := range nodes {
		list[i] = core.Placement{Node: node, Resources: core.Resources{
			CPUs: small(share(allocated.CPUs, i, len(nodes))), MemoryMiB: share(allocated.MemoryMiB, i, len(nodes)),
			Gres: gresShare(gres, i, len(nodes)),
		}}
	}
	return list
}

func toSpec(r row, allocated slurmfmt.TRES) *core.JobSpec {
	requested := slurmattr.ParseTRES(cmp.Or(r.get("ReqTRES"), r.get("AllocTRES")))
	nodes := min(max(requested.Nodes, 1), core.MaxNodesPerJob)
	return &core.JobSpec{
		Name: r.get("JobName"), User: cmp.Or(r.get("User"), r.get("UID")), UID: r.count("UID"), GID: r.count("GID"),
		Partition: r.get("Partition"), Account: r.get("Account"), QOS: r.get("QOS"), Comment: r.get("Comment"),
		Nodes: uint32(nodes), Tasks: max(small(requested.CPUs), 1), CPUsPerTask: 1, MemoryMiB: share(requested.MemoryMiB, 0, int(nodes)),
		TimeLimit: r.duration("Timelimit"), NoRequeue: true,
		WorkDir: r.get("WorkDir"), Output: r.get("StdOut"), Error: r.get("StdErr"),
		Terms: &core.Terms{
			Constraint: r.get("Constraints"), Reservation: r.get("Reservation"), WCKey: r.get("WCKey"), Input: r.get("StdIn"),
			AdminComment: r.get("AdminComment"), GresPerJob: requested.Gres, Licenses: cmp.Or(allocated.Licenses, requested.Licenses),
		},
	}
}

// toJob converts the row of a finished job, which follows so many earlier attempts.
func toJob(r row, earlier uint32) (*core.Job, error) {
	allocated := slurmattr.ParseTRES(r.get("AllocTRES"))
	job := &core.Job{
		ID: core.JobID(number(r.get("JobIDRaw"))), Spec: toSpec(r, allocated), Priority: r.count("Priority"), Attempt: earlier,
		SubmittedAt: r.time("Submit"), EndedAt: r.time("End"), Usage: core.Usage{CPUTime: r.duration("TotalCPU")},
		Placed: &core.Placer{Policy: "slurm", Billing: allocated.Billing, Weighted: true},
	}
	if job.ID == 0 || job.SubmittedAt.IsZero() || job.EndedAt.IsZero() {
		return nil, errors.New("its record has no ID, submission time or end")
	}
	job.ExitCode, job.Signal = r.exit()
	if reason := r.get("Reason"); reason != "None" {
		job.Reason = core.Reason(reason)
	}
	// Before Slurm 22.05, a job that was cancelled in the queue has a start.
	if started := r.time("Start"); !started.IsZero() && r.get("NodeList") != "None assigned" {
		job.StartedAt, job.Attempt, job.Placements = started, earlier+1, placements(r.get("AllocTRES"), r.get("NodeList"))
		job.Placements[0].SystemTime = r.duration("SystemCPU")
		job.SetPause(core.Pause{Earlier: min(r.duration("Suspended"), max(job.EndedAt.Sub(started), 0))})
	}
	if err := setState(job, r.get("State")); err != nil {
		return nil, err
	}
	setDisplayID(job, r.get("JobID"))

	columns := core.AppendColumn(r.columns(jobColumns), "EligibleRaw", r.get("Eligible"))
	for _, field := range []struct {
		name string
		fits bool
	}{
		{"JobID", job.DisplayID() == r.get("JobID")},
		{"User", r.get("User") != ""},
		{"State", strings.HasPrefix(r.get("State"), job.State.String())},
		{"Timelimit", job.Spec.TimeLimit > 0 || r.get("Timelimit") == "UNLIMITED"},
	} {
		if !field.fits {
			columns = core.AppendColumn(columns, field.name, r.get(field.name))
		}
	}
	if limit, kept := core.Columns(columns).Get("Timelimit"); kept {
		columns = core.AppendColumn(columns, "TimelimitRaw", limit)
	}
	if job.StartedAt.IsZero() {
		columns = core.AppendColumn(columns, "StartRaw", r.get("Start"))
	}
	job.Placed.Imported = core.Columns(columns)
	return job, nil
}

func parseState(name string) (core.JobState, error) {
	switch name {
	case "COMPLETED":
		return core.JobCompleted, nil
	case "RESIZING":
		return core.JobRequeued, nil
	case "REVOKED":
		return core.JobCancelled, nil
	}
	return core.ParseJobState(name)
}

func setState(job *core.Job, cell string) (err error) {
	name, by, _ := strings.Cut(cell, " by ")
	if job.State, err = parseState(name); err != nil || !job.State.Terminal() {
		return fmt.Errorf("%.40q is not a final state", cell)
	}
	job.CancelledBy = by
	if job.State == core.JobRequeued {
		job.RequeuedBy = requeuedBySlurm
	}
	return nil
}

// setDisplayID makes a job an array's element, a range of elements or a component, as in 12_3, 12_[4-9%2] and 12+1.
func setDisplayID(job *core.Job, cell string) {
	first := core.JobID(number(cell))
	if _, offset, found := strings.Cut(cell, "+"); found && first+core.JobID(number(offset)) == job.ID {
		job.Spec.Terms.HetOffset = small(number(offset))
		job.Spec.Terms.HetSize = max(small(number(offset)+1), 2) // at least
	}
	_, index, found := strings.Cut(cell, "_")
	if indices, isRange := strings.CutPrefix(index, "["); isRange {
		if array, err := core.ParseArray(strings.TrimSuffix(indices, "]")); err == nil {
			job.ArrayID, job.ArrayPending, job.Spec.Array = first, array.Indices, array
		}
	} else if found {
		job.ArrayID, job.ArrayIndex = first, small(number(index))
	}
}

// toStep converts the row of a step. It returns false for a kind of step that Slurm did not have in 26.05.
func toStep(r row, job *core.Job) (core.Step, bool) {
	_, name, _ := strings.Cut(r.get("JobIDRaw"), ".")
	id, known := map[string]core.StepID{"batch": core.BatchStep, "extern": core.ExternStep, "interactive": core.InteractiveStep}[name]
	if !known {
		id = core.StepID(small(number(name)))
		if !strings.HasPrefix(name, id.String()) {
			return core.Step{}, false
		}
	}
	allocated, peak := slurmattr.ParseTRES(r.get("AllocTRES")), r.get("TRESUsageInMax")
	gres := allocated.Gres
	step := core.Step{
		StepKey: core.StepKey{Job: job.ID, Attempt: job.Attempt, ID: id}, JobSubmittedAt: job.SubmittedAt,
		Name: r.get("JobName"), Nodes: r.get("NodeList"), NodeCount: r.count("NNodes"), Tasks: r.count("NTasks"),
		CPUs: r.count("AllocCPUS"), MemoryMiB: allocated.MemoryMiB, GPUs: gres.Count(core.GresGPU), Shards: gres.Count(core.GresShard),
		TimeLimit: r.duration("Timelimit"), StartedAt: cmp.Or(r.time("Start"), job.EndedAt), EndedAt: cmp.Or(r.time("End"), job.EndedAt),
		Usage: core.StepUsage{
			UserTime: r.duration("UserCPU"), SystemTime: r.duration("SystemCPU"),
			MaxRSS: number(item(peak, "mem")), TotalRSS: number(item(r.get("TRESUsageInTot"), "mem")),
			MaxRSSNode: item(r.get("TRESUsageInMaxNode"), "mem"), MaxRSSTask: small(number(item(r.get("TRESUsageInMaxTask"), "mem"))),
		},
	}
	if peak != "" {
		step.Usage.Tasks = step.Tasks
	}
	step.ExitCode, step.Signal = r.exit()
	state, _, _ := strings.Cut(r.get("State"), " ")
	parsed, _ := parseState(state) // the column has any other
	step.State = cmp.Or(parsed, core.JobFailed)

	columns := r.columns(stepColumns)
	if suspended := r.duration("Suspended"); suspended > 0 {
		columns = core.AppendColumn(columns, "SuspendedRaw", strconv.Itoa(int(suspended/time.Second)))
	}
	if r.get("State") != step.State.String() {
		columns = core.AppendColumn(columns, "State", r.get("State"))
	}
	if name != id.String() { // a component of a heterogeneous step, such as 7.0+1
		columns = core.AppendColumn(core.AppendColumn(columns, "JobID", r.get("JobID")), "JobIDRaw", r.get("JobIDRaw"))
	}
	step.Imported = core.Columns(columns)
	return step, true
}
