package slurmcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/sprio"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurm/squeue"
	"github.com/rowelhq/rowel/core/cluster"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestReference(t *testing.T) {
	testenv.Reference(t, "../../../../../docs/reference/slurm.md", strings.Join([]string{
		"# Slurm's commands, variables and fields\n\nGenerated from the commands' tables. See [Slurm compatibility](../slurm.md).\n",
		"## Commands\n", paragraph(slices.Sorted(slices.Values(slurmNames))),
		"## Variables of sbatch\n\nThey override the script, but not the command line.\n", optionVariables(),
		"## Unsupported options\n", refusedOptions(),
		"## Fields of steps\n\n`squeue --steps` has these:\n", fieldTable(squeue.StepFields(time.Time{}, nil)),
		"## Fields of sprio\n\nLower case gives a factor without its weight.\n", fieldTable(sprio.Fields(cluster.Factors{}, "")),
	}, "\n"))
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
