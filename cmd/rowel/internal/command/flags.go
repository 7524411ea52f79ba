package command

import (
	"strings"

	"github.com/urfave/cli/v2"
)

func JSONFlag() cli.Flag {
	return &cli.BoolFlag{Name: "json", Usage: "print JSON instead, in the form that docs/cli.md fixes"}
}

func NoHeaderFlag(aliases ...string) cli.Flag {
	return &privateAliasFlag{&cli.BoolFlag{Name: "noheader", Aliases: aliases, Usage: "print no header"}, "h"}
}

// SplitList splits at commas and drops what is empty.
func SplitList(text string) []string {
	var list []string
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item != "" {
			list = append(list, item)
		}
	}
	return list
}

// optionalValueFlag is a flag that means something without its value, which can then be
// given as --name=value only.
type optionalValueFlag struct {
	*cli.StringFlag
	bare string
}

// privateAliasFlag is a flag with an alias that urfave/cli must not see: it takes -h for
// help whatever a command means by it.
type privateAliasFlag struct {
	*cli.BoolFlag
	alias string
}

// Names returns the flag's names, the alias last.
func (f *privateAliasFlag) Names() []string { return append(f.BoolFlag.Names(), f.alias) }
