package slurmcmd

import (
	"cmp"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/runcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/acctfields"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sacct"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sacctmgr"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/scancel"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/scontrol"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sdiag"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/seff"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sinfo"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sprio"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/squeue"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sshare"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sstat"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
)

var update = flag.Bool("update", false, "regenerate the tables of docs/slurm.md")

// slurmManual has generated tables between a line "<!-- NAME -->" and the next empty line. Run this test with -update
// to regenerate them.
const slurmManual = "../../../../docs/slurm.md"

func TestSlurmManualIsUpToDate(t *testing.T) {
	content, err := os.ReadFile(slurmManual)
	if err != nil {
		t.Fatal(err)
	}
	manual := string(content)
	for name, table := range map[string]string{
		"options":         offeredOptions(),
		"refused options": refusedOptions(),
		"commands":        slurmCommands(),
		"squeue fields":   fieldTable(squeue.JobFields(squeue.Style{})),
		"step fields":     fieldTable(squeue.StepFields(time.Time{}, nil)),
		"sacct fields":    fieldTable(new(acctfields.Options).Fields()),
		"sinfo fields":    fieldTable(sinfo.Fields()),
		"sprio fields":    fieldTable(sprio.Fields(cluster.Factors{}, "")),
		"sshare fields":   fieldTable(sshare.Fields()),
		"states":          stateTable(t),
		"reasons":         reasonTable(t),
	} {
		before, after, ok := strings.Cut(manual, "<!-- "+name+" -->\n")
		_, rest, closed := strings.Cut(after, "\n\n")
		if !ok || !closed {
			t.Fatalf("%s has no place for the table %q", slurmManual, name)
		}
		manual = before + "<!-- " + name + " -->\n" + table + "\n" + rest
	}
	if *update {
		if err := os.WriteFile(slurmManual, []byte(manual), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := gocmp.Diff(string(content), manual); diff != "" {
		t.Errorf("%s differs from the code; run this test with -update: %s", slurmManual, diff)
	}
}

// constants returns the value and comment of each constant of a type in package core, in source order.
func constants(t *testing.T, of string) (words [][2]string) {
	t.Helper()
	files, err := filepath.Glob("../../../../core/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(parsed, func(n ast.Node) bool {
			spec, ok := n.(*ast.ValueSpec)
			if !ok || len(spec.Values) != 1 {
				return true
			}
			if kind, ok := spec.Type.(*ast.Ident); ok && kind.Name == of {
				if value, ok := spec.Values[0].(*ast.BasicLit); ok {
					words = append(words, [2]string{strings.Trim(value.Value, "\""), strings.TrimSpace(spec.Comment.Text())})
				}
			}
			return true
		})
	}
	return words
}

func stateTable(t *testing.T) string {
	var b strings.Builder
	b.WriteString("| state | code | the job |\n| --- | --- | --- |\n")
	for _, word := range constants(t, "JobState") {
		number, err := strconv.ParseUint(word[0], 10, 8)
		if err != nil {
			t.Fatal(err)
		}
		if word[1] != "" {
			fmt.Fprintf(&b, "| %s | %s | %s |\n", core.JobState(number), core.JobState(number).Code(), word[1])
		}
	}
	return b.String()
}

func reasonTable(t *testing.T) string {
	var b strings.Builder
	b.WriteString("| reason | why |\n| --- | --- |\n")
	for _, word := range constants(t, "Reason") {
		if word[0] != "" && word[1] != "" {
			fmt.Fprintf(&b, "| %s | %s |\n", word[0], word[1])
		}
	}
	return b.String()
}

func offeredOptions() string {
	var b strings.Builder
	b.WriteString("| option | variable | meaning |\n| --- | --- | --- |\n")
	for _, o := range batch.Options() {
		if o.Lacks != "" {
			continue
		}
		where := map[batch.Place]string{
			batch.OnSubmit | batch.InScript: "; not for srun",
			batch.OnSubmit:                  "; on sbatch's command line alone",
		}[o.Where]
		fmt.Fprintf(&b, "| %s | %s | %s%s |\n", optionTitle(&o), code(o.Variable),
			strings.ReplaceAll(o.Usage, "|", `\|`), where)
	}
	return b.String()
}

// refusedOptions has a row for each reason.
func refusedOptions() string {
	var reasons []string
	options := map[string][]string{}
	for _, o := range batch.Options() {
		if o.Lacks == "" {
			continue
		}
		if options[o.Lacks] == nil {
			reasons = append(reasons, o.Lacks)
		}
		options[o.Lacks] = append(options[o.Lacks], optionTitle(&o))
	}
	var b strings.Builder
	b.WriteString("| options | why, and what to do |\n| --- | --- |\n")
	for _, reason := range reasons {
		fmt.Fprintf(&b, "| %s | %s |\n", strings.Join(options[reason], ", "), reason)
	}
	return b.String()
}

// slurmCommands lists the commands and their options, except job options.
func slurmCommands() string {
	var b strings.Builder
	b.WriteString("| command | is | options |\n| --- | --- | --- |\n")
	app := &cli.App{Commands: []*cli.Command{
		runcmd.Submit(nil), runcmd.Run(nil), runcmd.Alloc(nil), runcmd.Broadcast(), runcmd.Sattach(), scancel.Command(),
		squeue.Command(nil), scontrol.Command(nil),
		sinfo.Command(nil), sacct.Command(nil), sstat.Command(), seff.Command(nil), sprio.Command(), sshare.Command(),
		sacctmgr.Command(nil), sdiag.Command(nil),
	}}
	for _, name := range slurmNames {
		cmd := app.Command(name)
		var options []string
		for _, f := range cmd.Flags {
			if len(f.Names()[0]) > 1 && !slices.Contains([]string{"address", "patience", "json"}, f.Names()[0]) {
				options = append(options, "`--"+f.Names()[0]+"`")
			}
		}
		if cmd.Name == "submit" || cmd.Name == "run" || cmd.Name == "alloc" {
			options = []string{"below"}
		}
		fmt.Fprintf(&b, "| `%s` | `rowel %s` | %s |\n", name, cmd.Name, strings.Join(options, ", "))
	}
	return b.String()
}

// fieldTable lists the names and letters of fields in one paragraph.
func fieldTable[T any](fields []columns.Field[T]) string {
	var items []string
	for _, f := range fields {
		item := f.Name
		if f.Letter != "" {
			item = cmp.Or(f.Name, f.Title) + " `%" + f.Letter + "`"
		}
		items = append(items, item)
	}
	var b strings.Builder
	column := 0
	for i, item := range items {
		switch {
		case i == 0:
		case column+len(item) > 118:
			b.WriteString(",\n")
			column = 0
		default:
			b.WriteString(", ")
		}
		b.WriteString(item)
		column += len(item) + 2
	}
	return b.String() + ".\n"
}

func optionTitle(o *batch.Option) string {
	title := "`--" + o.Name
	if o.Short != "" {
		title = "`-" + o.Short + "`, " + title
	}
	switch {
	case o.Bare != "":
		title += "[=" + o.Value + "]"
	case o.Value != "" && o.Lacks == "":
		title += "=" + o.Value
	}
	return strings.ReplaceAll(title, "|", `\|`) + "`"
}

func code(text string) string {
	if text == "" {
		return ""
	}
	return "`" + text + "`"
}
