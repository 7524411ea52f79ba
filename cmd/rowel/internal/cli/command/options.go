package command

import (
	"flag"
	"strings"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
)

// jobOptions returns one copy of the options, which nothing changes.
var jobOptions = sync.OnceValue(batch.Options)

// refusedFlag is an unsupported Slurm option. Help omits it, and using it is an error that names an alternative.
type refusedFlag struct {
	*cli.StringFlag
	option *batch.Option
}

// repeatedFlag collects the value of each occurrence. Unlike cli.StringSliceFlag, it does not split at commas.
type repeatedFlag struct{ *cli.StringFlag }

// Apply implements cli.Flag.
func (f *repeatedFlag) Apply(set *flag.FlagSet) error {
	set.Var(new(repeatedValues), f.Name, f.Usage)
	return nil
}

type repeatedValues []string

// String implements flag.Value.
func (v *repeatedValues) String() string { return strings.Join(*v, " ") }

// Set implements flag.Value.
func (v *repeatedValues) Set(value string) error {
	*v = append(*v, value)
	return nil
}

// OptionFlags returns the flags for the job options that are valid at the given place.
func OptionFlags(at batch.Place) []cli.Flag {
	var flags []cli.Flag
	options := jobOptions()
	for i := range options {
		o := &options[i]
		if !o.At(at) {
			continue
		}
		var aliases []string
		if o.Short != "" {
			aliases = []string{o.Short}
		}
		if o.Alias != "" {
			aliases = append(aliases, o.Alias)
		}
		text := &cli.StringFlag{Name: o.Name, Aliases: aliases, Usage: "`" + o.Value + "`" + usageWithDefault(o)}
		switch {
		case o.Lacks != "":
			flags = append(flags, &refusedFlag{text, o})
		case o.Value == "":
			flags = append(flags, &cli.BoolFlag{Name: o.Name, Aliases: aliases, Usage: o.Usage})
		case o.Repeatable:
			flags = append(flags, &repeatedFlag{text})
		case o.Bare != "":
			flags = append(flags, &optionalValueFlag{text, o.Bare})
		default:
			flags = append(flags, text)
		}
	}
	return flags
}

// usageWithDefault returns the help of a job option that takes a value. Most are simply absent from a job unless given.
func usageWithDefault(o *batch.Option) string {
	if strings.Contains(o.Usage, "(default: ") || strings.HasPrefix(o.Usage, "ignored ") {
		return o.Usage
	}
	return o.Usage + " (default: not set)"
}

// OptionSettings returns the options given on the command line.
func OptionSettings(c *cli.Context, at batch.Place) []batch.Setting {
	var settings []batch.Setting
	options := jobOptions()
	for i := range options {
		o := &options[i]
		if o.Lacks != "" || !o.At(at) || !c.IsSet(o.Name) {
			continue
		}
		if o.Repeatable {
			for _, value := range *c.Generic(o.Name).(*repeatedValues) {
				settings = append(settings, batch.Setting{Option: o, Value: value})
			}
			continue
		}
		value := ""
		if o.Value != "" {
			value = c.String(o.Name)
		}
		settings = append(settings, batch.Setting{Option: o, Value: value})
	}
	return settings
}
