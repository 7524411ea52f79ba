package command

import (
	"flag"
	"io"

	"github.com/urfave/cli/v2"
)

// run calls the Before hook and the Action of the line's command. They read a flag by its name, not by an alias.
//
// It replaces cli.App.Run, which can reach text/template. The linker would then keep every exported method of the
// program, and the runtime would register their types at each start.
func (l *Line) run(app *cli.App) error {
	c, err := l.context(app)
	if err != nil {
		return err
	}
	if c.Command.Before != nil {
		if err := c.Command.Before(c); err != nil {
			return err
		}
	}
	err = c.Command.Action(c)
	if err != nil && c.Bool("json") {
		return jsonError{err}
	}
	return err
}

// context returns the flags and arguments of the line's command.
func (l *Line) context(app *cli.App) (*cli.Context, error) {
	leaf := *l.Path[len(l.Path)-1]
	global, err := flagSet(app.Flags)
	if err != nil {
		return nil, err
	}
	own, err := flagSet(leaf.Flags)
	if err == nil {
		err = own.Parse(l.Words(app.Name)[1+len(l.Path):])
	}
	if err != nil {
		return nil, UsageErrorf("%s%w", l.errorPrefix(), err)
	}
	leaf.HelpName, leaf.Flags = l.name(), nil // IsSet would search the definitions for each unset flag
	c := cli.NewContext(app, own, cli.NewContext(app, global, nil))
	c.Command = &leaf
	return c, nil
}

func flagSet(flags []cli.Flag) (*flag.FlagSet, error) {
	set := flag.NewFlagSet("", flag.ContinueOnError)
	set.SetOutput(io.Discard)
	for _, f := range flags {
		if definePlain(set, f) {
			continue
		}
		if err := f.Apply(set); err != nil {
			return nil, err
		}
	}
	return set, nil
}

// definePlain does the work of f.Apply for the common kinds of flag, without calling f.Names. It reports whether it did.
func definePlain(set *flag.FlagSet, f cli.Flag) bool {
	switch f := unwrap(f).(type) {
	case *cli.BoolFlag:
		return f.EnvVars == nil && set.Bool(f.Name, f.Value, "") != nil
	case *cli.StringFlag:
		return f.EnvVars == nil && set.String(f.Name, f.Value, "") != nil
	case *cli.DurationFlag:
		return f.EnvVars == nil && set.Duration(f.Name, f.Value, "") != nil
	case *cli.StringSliceFlag:
		if f.EnvVars == nil && f.Value == nil {
			set.Var(new(cli.StringSlice), f.Name, "")
			return true
		}
	}
	return false
}

// namesOf returns f.Names, which runs a regular expression over each name.
func namesOf(f cli.Flag) []string {
	switch f := unwrap(f).(type) {
	case *cli.BoolFlag:
		return append([]string{f.Name}, f.Aliases...)
	case *cli.StringFlag:
		return append([]string{f.Name}, f.Aliases...)
	case *cli.DurationFlag:
		return append([]string{f.Name}, f.Aliases...)
	case *cli.StringSliceFlag:
		return append([]string{f.Name}, f.Aliases...)
	case *repeatedFlag:
		return namesOf(f.StringFlag)
	default:
		return f.Names()
	}
}

// unwrap returns the flag inside one that differs from it only for Parse.
func unwrap(f cli.Flag) cli.Flag {
	switch f := f.(type) {
	case globalFlag:
		return f.DocGenerationFlag
	case *optionalListFlag:
		return f.StringSliceFlag
	case *refusedFlag:
		return f.StringFlag
	case *optionalValueFlag:
		return f.StringFlag
	}
	return f
}

// globalFlag is a flag of the program. cli.Context.IsSet reads the names of all these whenever it returns false.
type globalFlag struct{ cli.DocGenerationFlag }

// Names implements cli.Flag.
func (f globalFlag) Names() []string { return namesOf(f.DocGenerationFlag) }
