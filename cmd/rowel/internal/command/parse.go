package command

import (
	"strings"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
)

// Line is what was typed, understood as getopt_long does: options anywhere among
// the arguments, "-n4", "-ah", "--name value", "--name=value", "--na=value" if no other
// name begins so. urfave/cli takes options only before the first argument, each in a word
// of its own; words gives it that.
type Line struct {
	Path  []*cli.Command // what was named: {node, drain}
	flags []string       // "--name=value", canonical names
	Args  []string
	Help  bool
}

// Words returns the command line as urfave/cli reads it.
func (l *Line) Words(program string) []string {
	words := []string{program}
	for _, c := range l.Path {
		words = append(words, c.Name)
	}
	return append(append(append(words, l.flags...), "--"), l.Args...)
}

// Parse reads the words after the program's name. The error is one of usage,
// with the nearest name that exists.
func Parse(app *cli.App, words []string) (*Line, error) {
	line := &Line{}
	commands, flags := app.Commands, app.Flags
	for len(words) > 0 && commands != nil {
		word := words[0]
		if word == "--version" && len(line.Path) == 0 {
			word = "version"
		}
		if isOption(word) {
			rest, err := line.takeOption(flags, words)
			if err != nil {
				return nil, err
			}
			words = rest
			continue
		}
		command := findCommand(commands, word)
		if command == nil {
			return nil, unknownCommand(line, commands, word)
		}
		line.Path = append(line.Path, command)
		commands, words = command.Subcommands, words[1:]
	}
	if commands != nil || len(line.Path) == 0 {
		return line, line.incomplete(commands)
	}
	leaf := line.Path[len(line.Path)-1]
	early := line.flags // given before the command that they are for
	line.flags = nil
	for _, option := range early {
		if _, err := line.takeOption(leaf.Flags, []string{option}); err != nil {
			return nil, err
		}
	}
	return line, line.parseLeaf(leaf, words)
}

// parseLeaf reads what follows the name of a command that has no commands below it.
func (l *Line) parseLeaf(leaf *cli.Command, words []string) error {
	if leaf.Name == "operator" { // another program, whose options are not ours
		l.Args = words
		return nil
	}
	for len(words) > 0 {
		word := words[0]
		switch {
		case word == "--":
			if leaf.Name != "submit" { // which must tell a command from a script
				words = words[1:]
			}
			l.Args = append(l.Args, words...)
			return nil
		case isOption(word):
			rest, err := l.takeOption(leaf.Flags, words)
			if err != nil {
				return err
			}
			words = rest
		case runsCommand(leaf):
			l.Args = append(l.Args, words...)
			return nil
		default:
			l.Args = append(l.Args, word)
			words = words[1:]
		}
	}
	return nil
}

// runsCommand reports whether a command's first argument begins another command line,
// whose options are not ours.
func runsCommand(c *cli.Command) bool {
	return c.Name == "submit" || c.Name == "run" || c.Name == "alloc" || c.Name == "contain" || c.Name == "dev" || c.Name == completeName
}

// takeOption reads the option at the front of words and returns the words after it.
func (l *Line) takeOption(flags []cli.Flag, words []string) ([]string, error) {
	word, rest := words[0], words[1:]
	name, value, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
	flag := findFlag(flags, name)
	single := !strings.HasPrefix(word, "--")
	if flag == nil && !single {
		var err error
		if flag, err = l.abbreviated(flags, name); err != nil {
			return nil, err
		}
	}
	var cluster string // the other letters of "-ah", or the value of "-n4"
	if single && flag == nil {
		_, size := utf8.DecodeRuneInString(word[1:])
		name, cluster = word[1:1+size], word[1+size:]
		flag, hasValue = findFlag(flags, name), false
	}
	switch {
	case flag == nil && (name == "help" || name == "h"):
		l.Help = true
		return rest, nil
	case flag == nil:
		return nil, unknownOption(l, flags, word)
	}
	name = flag.Names()[0]
	if refused, ok := flag.(*refusedFlag); ok {
		return nil, UsageErrorf("%s%w", l.subject(), refused.option.Refusal())
	}
	if !takesValue(flag) {
		if hasValue && value != "true" && value != "false" || strings.HasPrefix(cluster, "=") {
			return nil, UsageErrorf("%s--%s takes no value", l.subject(), name)
		}
		if !hasValue {
			value = "true"
		}
		l.flags = append(l.flags, "--"+name+"="+value)
		if cluster != "" {
			rest = append([]string{"-" + cluster}, rest...)
		}
		return rest, nil
	}
	if cluster != "" {
		value, hasValue = strings.TrimPrefix(cluster, "="), true
	}
	if optional, ok := flag.(*optionalValueFlag); ok && !hasValue {
		value, hasValue = optional.bare, true
	}
	if !hasValue {
		if len(rest) == 0 {
			return nil, UsageErrorf("%s%s needs a value", l.subject(), word)
		}
		value, rest = rest[0], rest[1:]
	}
	l.flags = append(l.flags, "--"+name+"="+value)
	return rest, nil
}

// abbreviated returns the one flag whose long name begins so, nil if there is none.
func (l *Line) abbreviated(flags []cli.Flag, name string) (cli.Flag, error) {
	var names []string
	var owners []cli.Flag
	for _, f := range flags {
		for _, n := range f.Names() {
			if len(n) > 1 {
				names, owners = append(names, n), append(owners, f)
			}
		}
	}
	found := batch.Complete(name, names)
	for _, i := range found {
		if owners[i] != owners[found[0]] {
			return nil, UsageErrorf("%s\"--%.80s\" may mean --%s or --%s: write it out", l.subject(), name, names[found[0]], names[i])
		}
	}
	if len(found) == 0 {
		return nil, nil
	}
	return owners[found[0]], nil
}

// incomplete is the error of a command line that names no command to run, nil if all it
// asks for is help.
func (l *Line) incomplete(commands []*cli.Command) error {
	if l.Help || len(l.Path) == 0 && len(l.flags) == 0 {
		l.Help = true
		return nil
	}
	return UsageErrorf("%sa command is missing: %s", l.subject(), strings.Join(commandNames(commands), ", "))
}

// name returns the command as it is typed.
func (l *Line) name() string {
	name := "rowel"
	for _, c := range l.Path {
		name += " " + c.Name
	}
	return name
}

// subject says in front of an error which command it is about, if one is named.
func (l *Line) subject() string {
	if len(l.Path) == 0 {
		return ""
	}
	return strings.TrimPrefix(l.name(), "rowel ") + ": "
}

func isOption(word string) bool { return len(word) > 1 && word[0] == '-' }

func findCommand(commands []*cli.Command, name string) *cli.Command {
	for _, c := range commands {
		if c.HasName(name) {
			return c
		}
	}
	return nil
}

func findFlag(flags []cli.Flag, name string) cli.Flag {
	for _, f := range flags {
		for _, n := range f.Names() {
			if n == name {
				return f
			}
		}
	}
	return nil
}

func takesValue(f cli.Flag) bool {
	documented, ok := f.(cli.DocGenerationFlag)
	return ok && documented.TakesValue()
}

// commandNames returns the names of the commands that help lists.
func commandNames(commands []*cli.Command) []string {
	var names []string
	for _, c := range commands {
		if !c.Hidden {
			names = append(names, c.Name)
		}
	}
	return names
}
