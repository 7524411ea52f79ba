package slurmcli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/columns"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
)

// ReportFlags returns the flags of the commands that print ruled tables, as sacct does. jobflag.WriteRecords
// applies them.
func ReportFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "parsable", Aliases: []string{"p"}, Usage: "end each value with |"},
		&cli.BoolFlag{Name: "parsable2", Aliases: []string{"P"}, Usage: "separate values with |"},
	}
}

// ParseReport parses a format of sacct, sstat, sshare or sacctmgr: field names, which may be abbreviated, each with
// an optional %WIDTH.
func ParseReport[T any](c *cli.Context, fields []columns.Field[T], format string) (*columns.Layout[T], error) {
	items := command.SplitList(format)
	for i, item := range items {
		name, _, _ := strings.Cut(item, "%")
		field := FindField(fields, name)
		if field == nil {
			return nil, command.UsageErrorf("%s: error: Invalid field requested: %.80q; use %s",
				command.Name(c), name, strings.Join(FieldNames(fields), ", "))
		}
		items[i] = field.Name + item[len(name):]
	}
	layout, err := columns.ParseNames(fields, strings.Join(items, ","), "%")
	if err != nil {
		return nil, command.UsageErrorf("%s: --format: %w", command.Name(c), err)
	}
	return layout, nil
}

// FindField returns the field with a name or alias, or else the first that the name abbreviates, or nil.
func FindField[T any](fields []columns.Field[T], name string) *columns.Field[T] {
	name = strings.TrimSpace(name)
	for _, matches := range []func(string, string) bool{strings.EqualFold, Abbreviates} {
		isName := func(own string) bool { return name != "" && matches(name, own) }
		for i := range fields {
			if isName(fields[i].Name) || slices.ContainsFunc(fields[i].Aliases, isName) {
				return &fields[i]
			}
		}
	}
	return nil
}

// Abbreviates reports whether word is a non-empty prefix of full, in any case.
func Abbreviates(word, full string) bool {
	return word != "" && len(word) <= len(full) && strings.EqualFold(word, full[:len(word)])
}

// FieldNames returns the names of the fields that have one.
func FieldNames[T any](fields []columns.Field[T]) []string {
	var names []string
	for _, f := range fields {
		if f.Name != "" {
			names = append(names, f.Name)
		}
	}
	return names
}

// WriteNames prints names in four columns, as --helpformat does.
func WriteNames(c *cli.Context, names []string) error {
	var b strings.Builder
	for line := range slices.Chunk(names, 4) {
		for i, name := range line {
			if i > 0 {
				b.WriteByte(' ')
			}
			fmt.Fprintf(&b, "%-19s", name)
		}
		b.WriteByte('\n')
	}
	_, err := io.WriteString(c.App.Writer, b.String())
	return err
}

// UserNames returns a list of users with each UID replaced by its name on this machine.
func UserNames(users []string) []string {
	names := slices.Clone(users)
	for i, name := range names {
		if uid, err := strconv.ParseUint(name, 10, 32); err == nil {
			names[i] = slurmfmt.UserName(uint32(uid))
		}
	}
	return names
}

// VerboseFlag returns --verbose for a command that calls ReportFields.
func VerboseFlag() cli.Flag {
	return &cli.BoolFlag{Name: "verbose", Aliases: []string{"v"}, Usage: "name the selected fields on stderr"}
}

// ReportFields prints the fields of a layout on stderr if --verbose is given.
func ReportFields[T any](c *cli.Context, layout *columns.Layout[T]) {
	if !c.Bool("verbose") {
		return
	}
	names := view.List(layout.Fields(), func(f *columns.Field[T]) string { return cmp.Or(f.Name, "%"+f.Letter) })
	fmt.Fprintf(c.App.ErrWriter, "%s: fields: %s\n", command.Name(c), strings.Join(names, ","))
}
