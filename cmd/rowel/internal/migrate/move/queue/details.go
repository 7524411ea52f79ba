package queue

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
	"github.com/rowelhq/rowel/core"
)

// details are the settings that "scontrol show job" prints for a record. Its free text comes from squeue instead.
type details map[string]string

// askEach runs commands in one scontrol, and returns the output of each, including the prompts before it.
func askEach(ctx context.Context, run runner, commands []string) ([]string, error) {
	if len(commands) == 0 {
		return nil, nil
	}
	separator := slurmlive.NewSeparator()
	end := "\nshow hostnames " + separator + "[1]\n" // its output differs from its echo
	out, err := run.Output(ctx, strings.Join(commands, end)+end, "scontrol")
	answers := strings.Split(out, separator+"1\n")
	if len(answers) != len(commands)+1 { // otherwise an error is that of a job that has ended
		return nil, cmp.Or(err, fmt.Errorf("unexpected output of Slurm's scontrol: %.200q", out))
	}
	for i, answer := range answers {
		answers[i] = answer[:max(0, strings.LastIndex(answer, "scontrol: "))]
	}
	return answers[:len(commands)], nil
}

// readDetails returns the details of records by raw ID. It omits those that Slurm no longer has.
func readDetails(ctx context.Context, run runner, records []*record) (map[core.JobID]details, error) {
	var commands []string
	for _, r := range records {
		name := r.raw().String()
		if r.isArray() && r.raw() == r.id() {
			name = fmt.Sprintf("%d_%d", r.id(), r.indices[0])
		} else if r.leader() == r.raw() {
			name += "+0"
		}
		commands = append(commands, "show job "+name)
	}
	answers, err := askEach(ctx, run, commands)
	all := map[core.JobID]details{}
	for i, answer := range answers {
		if d := parseDetails(answer, records[i]); d != nil {
			all[records[i].raw()] = d
		}
	}
	return all, err
}

var mailLine = regexp.MustCompile(`(?m)^ +MailUser=(.*) MailType=(\S*) *$`)

// parseDetails skips the lines from Command to StdOut, and the other free text, which may look like settings.
func parseDetails(text string, r *record) details {
	before, after, named := strings.Cut(text, " JobName="+r.get("Name")+"\n")
	head, _, _ := strings.Cut(strings.Replace(after, " WCKey="+r.get("WCKey")+"\n", "\n", 1), "\n   Command=")
	last := strings.LastIndex(after, "\n   StdOut=")
	if !named || last < 0 {
		return nil
	}
	head, _, _ = strings.Cut(head, " Network=")
	_, tail, _ := strings.Cut(after[last+1:], "\n")
	d := details{}
	if mail := mailLine.FindStringSubmatch(tail); mail != nil {
		d["MailUser"], d["MailType"] = mail[1], mail[2]
	}
	for word := range strings.FieldsSeq(before + " " + head + " " + mailLine.ReplaceAllString(tail, "")) {
		if key, value, _ := strings.Cut(word, "="); d[key] == "" && value != "(null)" && value != "N/A" {
			d[key] = value
		}
	}
	return d
}

// readScripts returns the batch scripts of jobs.
func readScripts(ctx context.Context, run runner, ids []core.JobID) (map[core.JobID]string, error) {
	var commands []string
	for _, id := range ids {
		commands = append(commands, fmt.Sprintf("write batch_script %d -", id))
	}
	answers, err := askEach(ctx, run, commands)
	scripts := map[core.JobID]string{}
	for i, answer := range answers {
		if start := strings.Index(answer, "#!"); start >= 0 {
			scripts[ids[i]] = answer[start:]
		}
	}
	return scripts, err
}
