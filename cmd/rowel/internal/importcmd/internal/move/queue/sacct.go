package queue

import (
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

// readSubmitLines gives jobs the command lines that slurmdbd has.
func (r *reader) readSubmitLines(ctx context.Context, jobs []*Job) error {
	ids := idsOf(jobs)
	rows, err := r.account(ctx, ids, "UID", "SubmitLine")
	for _, row := range rows {
		id, _ := rowID(row)
		if at := slices.Index(ids, id); at >= 0 && jobs[at].source.line == "" {
			jobs[at].source.uid, jobs[at].source.line = number(row[1]), row[2]
		}
	}
	return err
}
