package history

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/username"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/sacctfile"
	"github.com/rowelhq/rowel/core"
)

// maxExportedCell bounds a cell, such as a command line with a long --wrap.
const maxExportedCell = 16 << 10

// Export is a file of jobs for sacctfile.Read, with tabs between its columns.
type Export struct {
	Slurm        *slurmlive.Slurm
	Since, Until time.Time
	Progress     func(read float64) // hears which part of the period is read

	Rows         int
	Associations map[Association]bool  // of the jobs
	Scripts      map[core.JobID]Script // of the submissions that have one, by the ID of the whole job

	fields *layout
	users  username.Names
}

// Association is a user in an account.
type Association struct{ User, Account string }

// Script says for which job sacct prints a submission's script.
type Script struct{ Job, User string }

// Write writes the jobs that were pending or running in the period. Each query covers at most a day, and less where
// jobs are many.
func (e *Export) Write(ctx context.Context, to io.Writer) error {
	help, err := e.Slurm.Output(ctx, "sacct", "--helpformat")
	if err != nil {
		return err
	}
	names := slices.DeleteFunc(strings.Split(sacctfile.Columns, ","), func(name string) bool { return !slices.Contains(strings.Fields(help), name) })
	e.fields, e.Associations = newLayout(names...), map[Association]bool{}
	e.Scripts = map[core.JobID]Script{}
	if _, err := io.WriteString(to, strings.Join(names, "\t")+"\n"); err != nil {
		return err
	}
	// The unfinished jobs are read first, so that one that ends meanwhile is in a window.
	unfinished, err := e.read(ctx, []string{"--state=PD,R,S", "--starttime=now", "--endtime=now"})
	if err != nil {
		return err
	}
	now := time.Now().Unix() + 1
	for p := (period{since: e.Since.Unix(), until: e.Since.Unix() + hour}); p.since < now; {
		p.until = min(p.until, now)
		length, before := p.until-p.since, e.Rows
		rows, err := e.read(ctx, endedIn(p))
		if err != nil && ctx.Err() == nil && length > hour { // slurmdbd refuses large answers
			p.until = p.since + max(length/8, hour)
			continue
		} else if err != nil {
			return err
		}
		if _, err := to.Write(rows); err != nil {
			return err
		}
		if e.Rows-before > windowJobs {
			length = max(length/2, 60)
		} else if e.Rows-before < windowJobs/4 {
			length = min(2*length, day)
		}
		e.Progress(float64(p.until-e.Since.Unix()) / float64(now-e.Since.Unix()))
		p = period{since: p.until, until: p.until + length}
	}
	_, err = to.Write(unfinished)
	return err
}

func (e *Export) noteScript(r row) {
	program, rest, _ := strings.Cut(r.get("SubmitLine"), " ")
	if !strings.HasSuffix(program, "sbatch") || strings.Contains(" "+rest, " --wrap") {
		return
	}
	job, _, _ := strings.Cut(r.get("JobID"), "_[") // unstarted elements
	whole, _, _ := strings.Cut(strings.Replace(job, "+", "_", 1), "_")
	id, err := strconv.ParseUint(whole, 10, 32)
	if _, known := e.Scripts[core.JobID(id)]; err == nil && !known {
		e.Scripts[core.JobID(id)] = Script{Job: strings.Clone(job), User: strings.Clone(r.get("User"))}
	}
}

// read returns the rows of one query.
func (e *Export) read(ctx context.Context, options []string) ([]byte, error) {
	var text bytes.Buffer
	rows, oneLine := 0, strings.NewReplacer("\t", " ", "\n", " ", "\r", " ")
	err := query(ctx, e.Slurm, e.fields, append(options, "--allocations"), func(r row) error {
		if !r.time("Submit").Before(e.Until) {
			return nil
		}
		if err := e.users.Resolve(ctx, nil, r.get("User")); err != nil {
			return err
		}
		r.renameUser(e.users)
		for i, cell := range r.cells {
			if i > 0 {
				text.WriteByte('\t')
			}
			if r.names[i] == "SubmitLine" {
				cell = strings.ToValidUTF8(cell[:min(len(cell), maxExportedCell)], "")
			}
			text.WriteString(oneLine.Replace(cell))
		}
		text.WriteByte('\n')
		if a := (Association{User: r.get("User"), Account: r.get("Account")}); !e.Associations[a] {
			e.Associations[Association{User: strings.Clone(a.User), Account: strings.Clone(a.Account)}] = true
		}
		e.noteScript(r)
		rows++
		return nil
	})
	if err == nil {
		e.Rows += rows
	}
	return text.Bytes(), err
}
