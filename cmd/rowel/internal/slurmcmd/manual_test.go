package slurmcmd

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/sprio"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmcmd/squeue"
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
		"variables":       optionVariables(),
		"refused options": refusedOptions(),
		"commands":        paragraph(slices.Sorted(slices.Values(slurmNames))),
		"step fields":     fieldTable(squeue.StepFields(time.Time{}, nil)),
		"sprio fields":    fieldTable(sprio.Fields(cluster.Factors{}, "")),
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

// optionVariables lists the environment variables that set job options.
func optionVariables() string {
	var names []string
	for _, o := range batch.Options() {
		if o.Lacks == "" && o.Variable != "" {
			names = append(names, o.Variable)
		}
	}
	slices.Sort(names)
	return paragraph(names)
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
		options[o.Lacks] = append(options[o.Lacks], "`--"+o.Name+"`")
	}
	var b strings.Builder
	b.WriteString("| options | reason and alternative |\n| --- | --- |\n")
	for _, reason := range reasons {
		fmt.Fprintf(&b, "| %s | %s |\n", strings.Join(options[reason], ", "), reason)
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
	return paragraph(items)
}

// paragraph joins items with commas and wraps the lines.
func paragraph(items []string) string {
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
