package queue

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// sacctBatch is how many jobs one call of sacct asks for.
const sacctBatch = 500

// account returns the latest records that slurmdbd has of jobs. Each row has JobID, the fields, and JobIDRaw.
func (r *reader) account(ctx context.Context, ids []core.JobID, fields ...string) (rows [][]string, _ error) {
	fields = slices.Concat([]string{"JobID"}, fields, []string{"JobIDRaw"})
	for part := range slices.Chunk(ids, sacctBatch) {
		if err := r.readConfig(ctx); err != nil || !r.config.HasDatabase() {
			return nil, err
		}
		err := r.run.Sacct(ctx, fields, []string{"--allocations", jobsOption(part)}, func(cells []string) error {
			rows = append(rows, slices.Clone(cells))
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return rows, nil
}

func jobsOption(ids []core.JobID) string {
	return "--jobs=" + strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ",")
}

// rowID returns the ID by which dependencies name the job of a row, and its indices if it belongs to an array.
func rowID(row []string) (id core.JobID, indices []uint32) {
	array, list, isArray := strings.Cut(row[0], "_")
	if !isArray {
		return core.JobID(number(row[len(row)-1])), nil
	}
	list, _, _ = strings.Cut(strings.Trim(list, "[]"), "%")
	for item := range strings.SplitSeq(list, ",") {
		if spec, err := core.ParseArray(item); err == nil {
			indices = slices.AppendSeq(indices, spec.Indices.All())
		}
	}
	return core.JobID(number(array)), indices
}

// stored is what Slurm keeps of a submission.
type stored struct {
	uid         uint64
	line        string   // sbatch's words, joined by spaces
	environment []string // nil: unreadable
}

// readStored gives jobs the command lines that slurmdbd has, and its environments to those that lack one.
func (r *reader) readStored(ctx context.Context, jobs []*Job) error {
	ids := idsOf(jobs)
	rows, err := r.account(ctx, ids, "UID", "SubmitLine")
	var environments []string
	if len(rows) > 0 && slices.ContainsFunc(jobs, func(job *Job) bool { return job.source.environment == nil }) {
		environments, err = r.accountedEnvironments(ctx, ids, rows)
		if half := len(jobs) / 2; err == nil && environments == nil && half > 0 {
			return cmp.Or(r.readStored(ctx, jobs[:half]), r.readStored(ctx, jobs[half:]))
		}
	}
	for i, row := range rows {
		id, _ := rowID(row)
		at := slices.Index(ids, id)
		if at >= 0 && jobs[at].source.line == "" {
			jobs[at].source.uid, jobs[at].source.line = number(row[1]), row[2]
		}
		if at >= 0 && jobs[at].source.environment == nil && environments != nil && number(row[1]) == jobs[at].records[0].number("UserID") {
			jobs[at].source.environment = parseEnvironment(environments[i])
		}
	}
	return err
}
