package command

import (
	"strings"

	"github.com/urfave/cli/v2"
)

// JSONFlag returns the --json flag.
func JSONFlag() cli.Flag {
	return &cli.BoolFlag{Name: "json", Usage: "print JSON, as documented in docs/reference/json.md"}
}

// NoHeaderFlag returns the --noheader flag, with -h and any further aliases.
func NoHeaderFlag(aliases ...string) cli.Flag {
	return &cli.BoolFlag{Name: "noheader", Aliases: append(aliases, "h"), Usage: "omit the header"}
}

// SplitList splits a comma-separated list, trims the items and drops empty ones.
func SplitList(text string) []string {
	var list []string
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item != "" {
			list = append(list, item)
		}
	}
	return list
}

// optionalValueFlag is a flag whose value may be omitted. A value must be given as --name=value.
type optionalValueFlag struct {
	*cli.StringFlag
	implied string
}

// OptionalValue makes the value of a flag optional; without one it is empty.
func OptionalValue(flag *cli.StringFlag) cli.Flag { return &optionalValueFlag{StringFlag: flag} }

// NoValue is the item that an OptionalList has for each occurrence without a value.
const NoValue = "-"

type optionalListFlag struct{ *cli.StringSliceFlag }

// OptionalList makes the value of a list flag optional.
func OptionalList(flag *cli.StringSliceFlag) cli.Flag { return &optionalListFlag{flag} }
