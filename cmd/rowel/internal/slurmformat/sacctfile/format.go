package sacctfile

import (
	"encoding/csv"
	"regexp"
	"strings"
	"sync"
)

// format is how a line is divided into cells.
type format struct {
	separator string // of --parsable, --delimiter or a spreadsheet
	quoted    bool   // a spreadsheet has written it, so quotes may enclose a cell
	widths    []int  // of the columns without --parsable
}

// headerStart matches two titles and the separator between them.
var headerStart = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^\s*"?\w+"? *([^\w" ]+) *"?\w+`) })

// hasJobID reports whether a line has the title that every header has.
func hasJobID(line string) bool {
	line = strings.ToLower(line)
	return strings.Contains(line, "jobid") || strings.Contains(line, "job_id")
}

// columnName returns sacct's name of a column in lower case, also for a title such as job_id or submit_time.
func columnName(title string) string {
	switch name := strings.ToLower(strings.ReplaceAll(title, "_", "")); name {
	case "submittime", "eligibletime", "starttime", "endtime":
		return strings.TrimSuffix(name, "time")
	default:
		return name
	}
}

// formatOf returns the format of a header or of the dashes below one, and nothing for other lines.
func formatOf(line string) (f format) {
	if dashes := strings.Fields(line); len(dashes) > 1 && strings.Trim(line, "- \r") == "" {
		for _, column := range dashes {
			f.widths = append(f.widths, len(column))
		}
		return f
	}
	titles := strings.TrimPrefix(line, ",") // pandas leaves its first column without one
	if match := headerStart().FindStringSubmatch(titles); match != nil && hasJobID(line) {
		f.separator = match[1]
	} else if strings.Contains(line, "|") {
		f.separator = "|"
	}
	f.quoted = f.separator == "," || f.separator == ";" || (len(f.separator) == 1 && strings.HasPrefix(line, `"`))
	return f
}

func (f *format) split(line string) (cells []string) {
	for _, width := range f.widths {
		cells, line = append(cells, line[:min(width, len(line))]), line[min(width+1, len(line)):]
	}
	if f.widths != nil {
		return cells
	}
	if f.quoted && strings.Contains(line, `"`) {
		quoted := csv.NewReader(strings.NewReader(line))
		quoted.Comma = rune(f.separator[0])
		if cells, err := quoted.Read(); err == nil {
			return cells
		}
	}
	return strings.Split(line, f.separator)
}

// isCut reports whether sacct has shortened a cell to its column's width, in a way that changes a request.
func isCut(column, cell string, width int) bool {
	harmless := column == "state" || column == "jobname" || column == "nodelist"
	return len(cell) == width && strings.HasSuffix(cell, "+") && !harmless
}
