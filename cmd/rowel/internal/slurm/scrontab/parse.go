package scrontab

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
)

const (
	maxBytes        = 64 << 10
	maxEntries      = 100
	maxCommandBytes = core.MaxJobTableBytes / 2 // of all entries, after their variables are replaced
)

type entry struct {
	first, last       int // lines, from its first #SCRON
	schedule, command string
	settings          []batch.Setting
}

// parse reads a table. It leaves the values of the five fields to package cron.
func parse(text string, site batch.Site) (entries []entry, err error) {
	if problem := inputfile.CheckLines([]byte(text)); problem != nil {
		return nil, core.Errorf(core.Invalid, "%w", problem)
	}
	assignment := regexp.MustCompile(`^(\w+)\s*=\s*(?:"([^"]*)"|'([^']*)'|([^"'\s].*|))$`)
	timed := regexp.MustCompile(`^(@\S+|\S+(?:\s+\S+){4})\s+(\S.*)$`)
	variables := map[string]string{}
	room := maxCommandBytes
	var e entry
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimSpace(line)
		switch variable, parts := assignment.FindStringSubmatch(line), timed.FindStringSubmatch(line); {
		case strings.HasPrefix(line, "#SCRON"):
			e.first = cmp.Or(e.first, i+1)
			err = e.addOptions(line[len("#SCRON"):], site)
		case line == "" || line[0] == '#':
		case variable != nil:
			variables[variable[1]] = cmp.Or(variable[2:]...)
		case parts == nil || fiveFields(parts[1]) == "":
			err = errors.New("invalid entry: give five time fields or a form such as @daily, then a command; or NAME=VALUE")
		case len(entries) == maxEntries || len(text) > maxBytes:
			err = fmt.Errorf("table too large: keep it within %d entries and %d bytes", maxEntries, maxBytes)
		default:
			e.first, e.last, e.schedule = cmp.Or(e.first, i+1), i+1, fiveFields(parts[1])
			e.command, err = expand(parts[2], variables, room)
			entries, room = append(entries, e), room-len(e.command)
			e = entry{}
		}
		if err != nil {
			return nil, core.Errorf(core.Invalid, "line %d: %w", i+1, err)
		}
	}
	return entries, nil
}

func fiveFields(schedule string) string {
	if schedule[0] != '@' {
		return strings.Join(strings.Fields(schedule), " ")
	}
	return map[string]string{
		"@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *", "@weekly": "0 0 * * 0", "@daily": "0 0 * * *",
		"@midnight": "0 0 * * *", "@hourly": "0 * * * *", "@elevenses": "0 11 * * *", "@fika": "0 15 * * *", "@teatime": "0 16 * * *",
	}[strings.ToLower(schedule)]
}

// expand replaces each $NAME, as in Slurm also in quotes and before other letters. The longest name wins. The result has
// at most room bytes.
func expand(command string, variables map[string]string, room int) (string, error) {
	var pairs []string
	for _, name := range slices.Backward(slices.Sorted(maps.Keys(variables))) {
		pairs = append(pairs, "$"+name, variables[name])
	}
	expanded := &boundedText{room: room}
	_, err := strings.NewReplacer(pairs...).WriteString(expanded, command)
	return string(expanded.text), err
}

// boundedText is a writer that fails before it grows too large.
type boundedText struct {
	text []byte
	room int
}

func (b *boundedText) Write(more []byte) (int, error) {
	if len(b.text)+len(more) > b.room {
		return 0, fmt.Errorf("table too large: its commands exceed %d bytes with their variables; move them into scripts", maxCommandBytes)
	}
	b.text = append(b.text, more...)
	return len(more), nil
}

func (e *entry) addOptions(text string, site batch.Site) error {
	const refused = "array begin clusters export-file gid hold ignore-pbs kill-on-invalid-dep no-requeue parsable test-only uid wait wrap"
	line, err := site.ParseOptions(text)
	if err != nil || len(line.Parts) != 1 {
		return cmp.Or(err, errors.New(`an entry cannot be heterogeneous: remove ":"`))
	}
	for _, s := range line.Parts[0].Settings {
		if slices.Contains(strings.Fields(refused), s.Option.Name) || s.Option.Name == "dependency" && strings.Contains(s.Value, "?") {
			return fmt.Errorf("--%s %.80s is not supported in an entry: remove it, or let the entry run sbatch", s.Option.Name, s.Value)
		}
		e.settings = append(e.settings, s)
	}
	trial := batch.New(time.Now())
	trial.ExpandHosts = func(string) (string, error) { return "node", nil } // Table.submission asks the cluster
	return trial.Apply(line.Parts[0].Settings)
}
