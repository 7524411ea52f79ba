package input

import (
	"maps"
	"math/bits"
	"slices"
	"strconv"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/core/scheduler/internal/buffer"
	"github.com/rowelhq/rowel/core/scheduler/internal/eligible"
	"github.com/rowelhq/rowel/sdk/abi"
)

// detailCache keeps what the optional inputs need of jobs and nodes between cycles. Reading their records and hashing
// their strings again took most of a cycle.
type detailCache struct {
	strings    *dictionary
	priorities *cluster.Priorities
	generation uint64 // of strings, which new nodes and new rules change too

	jobs  []jobDetails // by the low bits of the job's ID
	nodes []nodeLabels // by row; empty until needed

	pendingCells, runningCells []uint32 // back the columns
	ages                       []int64
}

type jobDetails struct {
	record *core.Job // a changed job has a new one

	user, account, qos, partition, name, comment *text
	hints, licenses                              *pairList
	agesSince                                    int64
}

type nodeLabels struct{ labels, features *pairList }

// begin starts a cycle that reads the given number of jobs.
func (c *detailCache) begin(d *dictionary, q *eligible.Queue, jobs int) {
	c.strings, c.priorities = d, q.Priorities
	if c.generation != d.generation || len(c.jobs) <= jobs {
		c.generation = d.generation
		c.jobs = buffer.Zeroed(c.jobs, 2<<bits.Len(uint(jobs)))
		c.nodes = c.nodes[:0]
	}
}

// of returns the details of a job, without reading its record if it is unchanged. They are valid until the next call.
func (c *detailCache) of(id core.JobID, job *core.Job) *jobDetails {
	details := &c.jobs[uint64(id)&uint64(len(c.jobs)-1)]
	if details.record != job {
		*details = c.describe(job)
	}
	return details
}

func (c *detailCache) describe(job *core.Job) jobDetails {
	d, spec := c.strings, job.Spec
	details := jobDetails{
		record: job, user: d.textOf(spec.User), account: d.textOf(spec.Account), qos: d.textOf(spec.QOS),
		partition: d.textOf(spec.Partition), name: d.textOf(spec.Name), comment: d.textOf(spec.Comment),
		agesSince: abi.Never,
	}
	if since, ages := c.priorities.AgesSince(job); ages {
		details.agesSince = since.UnixMilli()
	}
	if spec.Terms == nil {
		return details
	}
	var hints, licenses []string
	for _, hint := range spec.Terms.Hints {
		key, value, _ := strings.Cut(hint, "=")
		hints = append(hints, key, value)
	}
	for _, license := range spec.Terms.Licenses.Items() {
		licenses = append(licenses, license.Name, strconv.FormatUint(uint64(license.Count), 10))
	}
	details.hints, details.licenses = d.listOf(hints), d.listOf(licenses)
	return details
}

// addPending writes the details of the window's jobs.
func (c *detailCache) addPending(columns *abi.JobDetails, jobs []*eligible.Candidate) {
	*columns = newDetails(&c.pendingCells, len(jobs))
	for row, job := range jobs {
		details := c.of(job.ID, job.Job) // job.Spec may be that of a similar job
		partition := details.partition
		if job.Spec.Partition != string(partition.value) {
			partition = c.strings.textOf(job.Spec.Partition)
		}
		c.setRow(columns, row, details, partition)
	}
}

// addAges writes when each job of the window began to gain age priority.
func (c *detailCache) addAges(columns *abi.JobColumns, jobs []*eligible.Candidate) {
	c.ages = buffer.Resize(c.ages, len(jobs))
	columns.AgesSince = c.ages
	for row, job := range jobs {
		columns.AgesSince[row] = c.of(job.ID, job.Job).agesSince
	}
}

// addRunning writes the details of the running jobs, once for each of their nodes.
func (c *detailCache) addRunning(columns *abi.RunningColumns, source eligible.Source, masked map[core.JobID]bool) {
	rows, row := columns.Len(), 0
	columns.JobDetails, columns.User, columns.Start = newDetails(&c.runningCells, rows), make([]uint32, rows), make([]int64, rows)
	for job := range source.Allocated() {
		for ; row < rows && columns.Job[row] == uint64(job.ID); row++ {
			details := c.of(job.ID, job)
			if masked[job.ID] {
				details = new(*details)
				details.name, details.comment, details.hints = c.strings.textOf(""), c.strings.textOf(""), nil
			}
			c.setRow(&columns.JobDetails, row, details, details.partition)
			columns.User[row], columns.Start[row] = c.strings.addText(details.user), job.StartedAt.UnixMilli()
		}
	}
}

// newDetails returns columns in reused cells, which hold old values.
func newDetails(cells *[]uint32, rows int) (c abi.JobDetails) {
	columns := []*[]uint32{&c.Account, &c.QOS, &c.Partition, &c.Name, &c.Comment, &c.Hints, &c.Licenses}
	*cells = buffer.Resize(*cells, len(columns)*rows)
	for i, column := range columns {
		*column = slices.Clip((*cells)[i*rows:][:rows])
	}
	return c
}

func (c *detailCache) setRow(columns *abi.JobDetails, row int, job *jobDetails, partition *text) {
	d := c.strings
	columns.Account[row] = d.addText(job.account)
	columns.QOS[row] = d.addText(job.qos)
	columns.Partition[row] = d.addText(partition)
	columns.Name[row] = d.addText(job.name)
	columns.Comment[row] = d.addText(job.comment)
	columns.Hints[row] = d.addList(job.hints)
	columns.Licenses[row] = d.addList(job.licenses)
}

// addLabels writes the labels and features of the nodes.
func (c *detailCache) addLabels(columns *abi.NodeColumns, q *eligible.Queue) {
	for _, node := range q.Nodes.List[len(c.nodes):] {
		var labels, features []string
		for _, key := range slices.Sorted(maps.Keys(node.Labels)) {
			labels = append(labels, key, node.Labels[key])
		}
		for _, feature := range q.Limits.Rules.Features(node) {
			features = append(features, feature, "")
		}
		c.nodes = append(c.nodes, nodeLabels{labels: c.strings.listOf(labels), features: c.strings.listOf(features)})
	}
	columns.Labels, columns.Features = make([]uint32, len(c.nodes)), make([]uint32, len(c.nodes))
	for row, node := range c.nodes {
		columns.Labels[row] = c.strings.addList(node.labels)
		columns.Features[row] = c.strings.addList(node.features)
	}
}
