package history

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmlive"
	"github.com/rowelhq/rowel/core"
)

const maxRowBytes = 64 << 20

// finalStates are those in which a record of Slurm's accounting has an end.
const finalStates = "--state=BF,CA,CD,DL,F,NF,OOM,PR,RQ,RS,RV,TO"

// endedIn returns the options that select the records that ended in a period.
func endedIn(p period) []string {
	at := func(seconds int64) string { return time.Unix(seconds, 0).UTC().Format("2006-01-02T15:04:05") }
	return []string{finalStates, "--starttime=" + at(p.since), "--endtime=" + at(p.until-1)}
}

// layout is the fields of a query, with their positions.
type layout struct {
	names []string
	at    map[string]int
}

func newLayout(names ...string) *layout {
	l := &layout{at: map[string]int{}}
	for _, name := range names {
		if _, known := l.at[name]; !known {
			l.at[name], l.names = len(l.names), append(l.names, name)
		}
	}
	return l
}

// row is one job or step.
type row struct {
	*layout
	cells []string
}

// get returns a cell, or "" if this version of Slurm lacks the field.
func (r row) get(name string) string {
	if i, known := r.at[name]; known {
		return r.cells[i]
	}
	return ""
}

// runSacct gives the output of sacct for all users and attempts to read. If that fails, it ends the command.
func runSacct(ctx context.Context, slurm *slurmlive.Slurm, args []string, read func(io.Reader) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var stderr bytes.Buffer
	cmd := slurm.Command(ctx, "sacct", append([]string{"--allusers", "--duplicates", "--local"}, args...)...)
	cmd.Env, cmd.Stderr, cmd.WaitDelay = append(cmd.Env, "SLURM_TIME_FORMAT=%s"), &stderr, time.Second
	stdout, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err == nil {
		readErr := read(stdout)
		if readErr != nil && !errors.Is(readErr, io.ErrUnexpectedEOF) {
			cancel()
			_ = cmd.Wait() // it was killed
			return readErr
		}
		err = cmp.Or(cmd.Wait(), readErr)
	}
	if err != nil {
		return &command.ExitError{
			Code: core.ExitUnavailable, Err: fmt.Errorf("run Slurm's sacct: %w: %.500s", err, bytes.TrimSpace(stderr.Bytes())),
		}
	}
	return nil
}

// query calls each with the rows of sacct. Their cells are valid only during the call, but may be copied.
func query(ctx context.Context, slurm *slurmlive.Slurm, fields *layout, args []string, each func(row) error) error {
	delimiter := "\x1f" + rand.Text()[:8] // sacct escapes nothing, and no user's text has this
	args = append([]string{
		"--noheader", "--noconvert", "--parsable", "--delimiter=" + delimiter, "--format=" + strings.Join(fields.names, ","),
	}, args...)
	return runSacct(ctx, slurm, args, func(from io.Reader) error { return readRows(from, fields, delimiter, each) })
}

// readRows reads rows in which every cell ends with the delimiter, and a newline follows the last.
func readRows(from io.Reader, fields *layout, delimiter string, each func(row) error) error {
	end := []byte(delimiter)
	rows := bufio.NewScanner(from)
	rows.Buffer(make([]byte, 256<<10), maxRowBytes)
	rows.Split(func(data []byte, atEOF bool) (advance int, token []byte, err error) {
		found := 0
		for ; found < len(fields.names); found++ {
			i := bytes.Index(data[advance:], end)
			if i < 0 {
				break
			}
			advance += i + len(end)
		}
		switch {
		case found == len(fields.names) && advance < len(data) && data[advance] == '\n':
			return advance + 1, data[:advance], nil
		case found == len(fields.names) && advance < len(data):
			return 0, nil, fmt.Errorf("unexpected output of Slurm's sacct: a row has more than %d fields: %.80q", found, data)
		case atEOF && len(data) > 0:
			return 0, nil, io.ErrUnexpectedEOF
		}
		return 0, nil, nil
	})
	r := row{fields, make([]string, len(fields.names))}
	for rows.Scan() {
		rest := strings.ToValidUTF8(rows.Text(), "\uFFFD")
		for i := range r.cells {
			r.cells[i], rest, _ = strings.Cut(rest, delimiter)
		}
		if err := each(r); err != nil {
			return err
		}
	}
	return rows.Err()
}
