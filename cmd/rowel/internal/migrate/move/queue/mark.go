package queue

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/core"
)

// mark is what the import writes into the AdminComment of a job that it holds in Slurm: all that the hold erases.
type mark struct {
	cluster  string // Rowel's ID; empty: the job has no mark
	held     core.Hold
	ageFrom  int64 // Unix time; 0: it had no age
	priority uint64
	comment  string // the earlier AdminComment
}

var markPattern = regexp.MustCompile(`(?s)^moved-to-rowel:cluster=([^,]+),hold=([012]),age=(\d+),priority=(\d+);(.*)$`)

func (m mark) String() string {
	return fmt.Sprintf("moved-to-rowel:cluster=%s,hold=%d,age=%d,priority=%d;%s", m.cluster, m.held, m.ageFrom, m.priority, m.comment)
}

func (m mark) age() time.Time {
	if m.ageFrom == 0 {
		return time.Time{}
	}
	return time.Unix(m.ageFrom, 0).UTC()
}

// held returns the record's present hold.
func (r *record) held() core.Hold {
	switch {
	case r.number("PriorityLong") > 0:
		return core.NotHeld
	case r.get("Reason") == "JobHeldUser":
		return core.HeldByUser
	}
	return core.HeldByOperator
}

// mark returns the record's values from before the import held it. Once the hold is gone, the present ones count.
func (r *record) mark() mark {
	m := mark{held: r.held(), priority: r.number("PriorityLong"), comment: r.get("admin_comment")}
	if from := slurmlive.ParseTime(r.get("AccrueTime")); !from.IsZero() {
		m.ageFrom = from.Unix()
	}
	if found := markPattern.FindStringSubmatch(m.comment); found != nil {
		m.cluster, m.comment = found[1], found[5]
		if m.held == core.HeldByOperator {
			m.held, m.ageFrom, m.priority = core.Hold(number(found[2])), int64(number(found[3])), number(found[4])
		}
	}
	return m
}

// holdCommand marks and holds indices of a record in one request. Only an administrator can release them.
func holdCommand(r *record, indices []uint32, m mark) []string {
	return []string{"update", "JobId=" + r.target(indices), "AdminComment=" + m.String(), "Priority=0"}
}

// releaseCommands undo holdCommand. The mark goes last, so that an interrupted release is finished by the next import.
func releaseCommands(r *record, indices []uint32) (commands [][]string) {
	m, target := r.mark(), r.target(indices)
	if verb := map[core.Hold]string{core.NotHeld: "release", core.HeldByUser: "uhold"}[m.held]; m.held != r.held() {
		commands = append(commands, []string{verb, target})
	}
	return append(commands, []string{"update", "JobId=" + target, "AdminComment=" + m.comment})
}

// plainWord matches the words that scontrol reads unchanged from its standard input.
var plainWord = regexp.MustCompile(`^[\w=,;:+?\[\]-]+$`)

// control runs commands of scontrol, most of them in one process. It goes on after an error, and returns the first.
// Callers read the jobs again to learn what has changed.
func control(ctx context.Context, run runner, commands [][]string) (first error) {
	const maxLine = 4000
	var script strings.Builder
	flush := func() {
		if script.Len() > 0 {
			first = cmp.Or(first, run(ctx, script.String(), io.Discard, "scontrol"))
		}
		script.Reset()
	}
	for _, words := range commands {
		if line := strings.Join(words, " "); len(line) < maxLine && plainWord.MatchString(strings.Join(words, "")) {
			script.WriteString(line + "\n")
		} else {
			flush()
			first = cmp.Or(first, run(ctx, "", io.Discard, "scontrol", words...))
		}
	}
	flush()
	return first
}
