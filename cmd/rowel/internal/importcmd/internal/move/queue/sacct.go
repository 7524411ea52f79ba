package queue

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

// sacctBatch is how many jobs one call of sacct asks for.
const sacctBatch = 500

// account returns the latest records that slurmdbd has of jobs. Each row has JobID, the fields, and JobIDRaw.
func account(ctx context.Context, run runner, ids []core.JobID, fields ...string) (rows [][]string, _ error) {
	fields = slices.Concat([]string{"JobID"}, fields, []string{"JobIDRaw"})
	for part := range slices.Chunk(ids, sacctBatch) {
		err := run.Sacct(ctx, fields, []string{"--allocations", jobsOption(part)}, func(cells []string) error {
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

// stored is what slurmdbd keeps of a submission.
type stored struct {
	uid         uint64
	line        string   // sbatch's words, joined by spaces
	environment []string // nil: not stored
}

var environmentHeading = regexp.MustCompile(`(?m)^Environment used for (\S+) \(must be batch to display\)\n-{80}\n`)

// readStored adds the submissions of at most sacctBatch jobs to all.
func readStored(ctx context.Context, run runner, ids []core.JobID, all map[core.JobID]stored) error {
	rows, err := account(ctx, run, ids, "UID", "SubmitLine")
	if err != nil || len(rows) == 0 {
		return err
	}
	out, err := run.Output(ctx, "", "sacct", "--allusers", "--allocations", "--env-vars", jobsOption(ids))
	if err != nil {
		return err
	}
	headings, texts := environmentHeading.FindAllStringSubmatch(out, -1), environmentHeading.Split(out, -1)
	if !slices.EqualFunc(headings, rows, func(heading, row []string) bool { return heading[1] == row[0] }) {
		// A record has appeared, or a variable contains such a heading. It must not pass for another job's environment.
		if half := len(ids) / 2; half > 0 {
			if err := readStored(ctx, run, ids[:half], all); err != nil {
				return err
			}
			return readStored(ctx, run, ids[half:], all)
		}
		same := slices.Compact(texts[1:]) // the elements of an array have one
		if len(same) != 1 {
			same = []string{""}
		}
		texts = slices.Repeat(same, len(rows)+1)
	}
	for i, row := range rows {
		if id, _ := rowID(row); slices.Contains(ids, id) && all[id].environment == nil {
			all[id] = stored{number(row[1]), row[2], parseEnvironment(texts[i+1])}
		}
	}
	return nil
}

var assignment = regexp.MustCompile(`^[A-Za-z_][\w.%()-]*=`)

// parseEnvironment splits variables that are joined by line feeds. A line continues the previous value unless it starts
// with a name and "=". An exported shell function continues to its closing brace.
func parseEnvironment(text string) (variables []string) {
	var lines []string
	flush := func() {
		if len(lines) > 0 && strings.Contains(lines[0], "=") {
			variables = append(variables, strings.Join(lines, "\n"))
		}
		lines = nil
	}
	inFunction := false
	for line := range strings.SplitSeq(strings.TrimRight(text, "\n"), "\n") {
		if !inFunction && assignment.MatchString(line) {
			flush()
			inFunction = strings.HasPrefix(line, "BASH_FUNC_") && !strings.HasSuffix(line, "; }")
		}
		inFunction = inFunction && line != "}" && !strings.HasPrefix(line, "} ") && !strings.HasPrefix(line, "SLURM_RLIMIT_")
		lines = append(lines, line)
	}
	flush()
	return variables
}
