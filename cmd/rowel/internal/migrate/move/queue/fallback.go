package queue

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
)

var environmentHeading = regexp.MustCompile(`(?m)^Environment used for (\S+) \(must be batch to display\)\n-{80}\n`)

// accountedEnvironments returns slurmdbd's copy of the environment for each of the rows that account gave for ids.
// It returns nil if the output does not match the rows.
func (r *reader) accountedEnvironments(ctx context.Context, ids []core.JobID, rows [][]string) ([]string, error) {
	out, err := r.run.Output(ctx, "", "sacct", "--allusers", "--allocations", "--env-vars", jobsOption(ids))
	headings, texts := environmentHeading.FindAllStringSubmatch(out, -1), environmentHeading.Split(out, -1)[1:]
	if slices.EqualFunc(headings, rows, func(heading, row []string) bool { return heading[1] == row[0] }) {
		return texts, err
	}
	// A record has appeared, or a variable contains such a heading. It must not pass for another job's environment.
	if texts = slices.Compact(texts); len(ids) == 1 && len(texts) == 1 { // the elements of an array have one
		return slices.Repeat(texts, len(rows)), err
	}
	return nil, err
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
