package history

import (
	"bytes"
	"context"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/core"
)

const (
	maxScriptOutput = 32 << 20 // of one query
	maxScriptBytes  = core.MaxPayloadBytes / 2
)

// text is the script or the environment.
type text struct {
	option  string
	heading *regexp.Regexp // it captures the job's ID
	field   func(*record) *[]byte
}

var (
	scriptText = text{
		"--batch-script", regexp.MustCompile(`Batch Script for (\S+)\n-{80}\n`),
		func(r *record) *[]byte { return &r.script.Script },
	}
	environmentText = text{
		"--env-vars", regexp.MustCompile(`Environment used for (\S+) \(must be batch to display\)\n-{80}\n`),
		func(r *record) *[]byte { return &r.script.Environment },
	}

	scriptLayout = newLayout("JobID", "JobIDRaw", "Submit")

	errAmbiguous = errors.New("its stored script or environment is too large, or cannot be told from another job's")
)

// addsNewline reports whether sacct prints a newline after each text, as it did before Slurm 24.11.
func addsNewline(version string) bool {
	_, release, _ := strings.Cut(version, " ")
	year, month, _ := strings.Cut(release, ".")
	return 100*number(year)+number(month) < 2411
}

// withScripts reads the texts of records, and passes them on in groups. It halves a group whose output is too large or
// ambiguous.
func (im *importer) withScripts(ctx context.Context, records []*record, next func([]*record) error) error {
	if len(records) == 0 || len(im.texts) == 0 {
		return next(records)
	}
	err := im.readScripts(ctx, records)
	switch {
	case errors.Is(err, errAmbiguous) && len(records) > 1:
		slices.SortFunc(records, func(a, b *record) int { return a.job.EndedAt.Compare(b.job.EndedAt) })
		if err := im.withScripts(ctx, records[len(records)/2:], next); err != nil {
			return err
		}
		return im.withScripts(ctx, records[:len(records)/2], next)
	case errors.Is(err, errAmbiguous):
		im.leave("job "+records[0].job.DisplayID(), err.Error())
	case err != nil:
		return err
	}
	err = next(records)
	for _, r := range records {
		r.script.Reset()
	}
	return err
}

// readScripts first lists the rows that the query for texts will have. Rows are only added, so the output is unambiguous
// if it has exactly their headings: a heading within a text would be one more.
func (im *importer) readScripts(ctx context.Context, records []*record) error {
	byKey, ended := map[key]*record{}, period{since: records[0].job.EndedAt.Unix()}
	var entries []entry
	for _, r := range records {
		byKey[r.key()], entries = r, append(entries, entry{key: r.key()})
		ended = period{min(ended.since, r.job.EndedAt.Unix()), max(ended.until, r.job.EndedAt.Unix()+1)}
	}
	args := append(endedIn(ended), "--allocations", jobsOption(entries))
	var ids []string
	var owners []*record
	err := query(ctx, im.Slurm, scriptLayout, args, func(r row) error {
		ids, owners = append(ids, r.get("JobID")), append(owners, byKey[rowKey(r)])
		return nil
	})
	for _, t := range im.texts {
		if err != nil {
			return err
		}
		var output []byte
		options := slices.Concat([]string{"--allusers"}, allAttempts, args, []string{t.option})
		err = slurmlive.Runner(im.Slurm.Run).Stream(ctx, "sacct", options, func(from io.Reader) (err error) {
			if output, err = io.ReadAll(io.LimitReader(from, maxScriptOutput)); len(output) == maxScriptOutput {
				return errAmbiguous
			}
			return err
		})
		if err == nil {
			err = t.assign(output, ids, owners, im.addsNewline)
		}
	}
	return err
}

// assign gives each text of the output to its record, unless that is nil.
func (t text) assign(output []byte, ids []string, owners []*record, addedNewline bool) error {
	limit := len(ids) + 1
	if len(ids) == 1 { // all that follows the first heading is its text
		limit = 1
	}
	headings := t.heading.FindAllSubmatchIndex(output, limit)
	if !slices.EqualFunc(headings, ids, func(at []int, id string) bool { return string(output[at[2]:at[3]]) == id }) {
		return errAmbiguous
	}
	var tooLarge error
	for i, at := range slices.Backward(headings) {
		content := output[at[1]:]
		output = output[:at[0]]
		if addedNewline {
			content = bytes.TrimSuffix(content, []byte("\n"))
		}
		switch {
		case owners[i] == nil, string(content) == "NONE\n":
		case len(content) > maxScriptBytes:
			tooLarge = errAmbiguous
		default:
			*t.field(owners[i]) = bytes.Clone(content)
		}
	}
	return tooLarge
}
