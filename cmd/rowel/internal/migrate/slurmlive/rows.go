package slurmlive

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"strings"
	"sync"

	"github.com/rowelhq/rowel/core"
)

const maxRowBytes = 64 << 20

// NewSeparator returns a word that no user's text contains, because Slurm escapes nothing. It starts with a letter, so
// squeue does not take it for a width.
func NewSeparator() string { return "x" + rand.Text()[:16] }

// Stream gives a command's output to read, for which a failure of the command is an error of reading. It ends the command
// when read returns.
func (run Runner) Stream(ctx context.Context, name string, args []string, read func(io.Reader) error) error {
	ctx, cancel := context.WithCancel(ctx)
	from, to := io.Pipe()
	var running sync.WaitGroup
	running.Go(func() { to.CloseWithError(run(ctx, "", to, name, args...)) })
	defer running.Wait()
	defer from.Close()
	defer cancel()
	return read(from)
}

// Sacct calls each with the given fields of every row that sacct prints for all users.
func (run Runner) Sacct(ctx context.Context, fields, args []string, each func(cells []string) error) error {
	separator := NewSeparator()
	args = append([]string{"--allusers", "--noheader", "--parsable", "--delimiter=" + separator, "--format=" + strings.Join(fields, ",")}, args...)
	return run.Stream(ctx, "sacct", args, func(from io.Reader) error { return ReadRows(from, len(fields), separator, each) })
}

// Squeue is like Sacct for the columns of squeue --Format.
func (run Runner) Squeue(ctx context.Context, columns, args []string, each func(cells []string) error) error {
	separator := NewSeparator()
	args = append(args, "--noheader", "--Format="+strings.Join(columns, ":0"+separator+",")+":0"+separator)
	return run.Stream(ctx, "squeue", args, func(from io.Reader) error { return ReadRows(from, len(columns), separator, each) })
}

// ReadRows reads rows of so many cells, each of which ends with the separator. A newline follows the last, but a cell may
// also begin with one. The slice is valid only during the call.
func ReadRows(from io.Reader, width int, separator string, each func(cells []string) error) error {
	end := []byte(separator)
	rows := bufio.NewScanner(from)
	rows.Buffer(make([]byte, 256<<10), maxRowBytes)
	rows.Split(func(data []byte, atEOF bool) (advance int, token []byte, err error) {
		found := 0
		for ; found < width; found++ {
			i := bytes.Index(data[advance:], end)
			if i < 0 {
				break
			}
			advance += i + len(end)
		}
		switch complete := found == width && advance < len(data); {
		case complete && data[advance] == '\n':
			return advance + 1, data[:advance], nil
		case !complete && atEOF && len(data) > 0:
			return 0, nil, fmt.Errorf("unexpected output of Slurm: %w: %.80q", io.ErrUnexpectedEOF, data)
		case complete:
			return 0, nil, fmt.Errorf("unexpected output of Slurm: a row does not have %d fields: %.80q", width, data)
		}
		return 0, nil, nil
	})
	cells := make([]string, width)
	for rows.Scan() {
		rest := rows.Text()
		for i := range cells {
			cells[i], rest, _ = strings.Cut(rest, separator)
		}
		if err := each(cells); err != nil {
			return err
		}
	}
	return rows.Err()
}

// ActiveJobs counts the jobs that hold nodes, for each node and in all.
func (s *Slurm) ActiveJobs(ctx context.Context) (byNode map[string]int, total int, _ error) {
	out, err := s.Output(ctx, "squeue", "--all", "--noheader", "--format=%N", "--states=R,S,CG,CF,ST,SI,SO,RS")
	byNode = map[string]int{}
	for list := range strings.FieldsSeq(out) {
		names, invalid := core.ExpandHosts(list)
		err = cmp.Or(err, invalid)
		for _, name := range names {
			byNode[name]++
		}
	}
	return byNode, strings.Count(out, "\n"), err
}
