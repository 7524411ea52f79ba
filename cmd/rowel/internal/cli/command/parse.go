package command

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
)

// Line is a command line parsed by the rules of getopt_long: options may follow arguments and be written as "-n4",
// "-ah", "--name value", "--name=value" or a unique prefix.
type Line struct {
	Path  []*cli.Command // command and subcommands, such as {node, drain}
	flags []string       // "--name=value", canonical names
	Args  []string
	Help  bool

	app   *cli.App
	first *cli.Context // of the first component, if this is a later one
}

// Words returns the normalized command line: the command, each option as "--name=value", "--" and the arguments.
func (l *Line) Words(program string) []string {
	words := []string{program}
	for _, c := range l.Path {
		words = append(words, c.Name)
	}
	return append(append(append(words, l.flags...), "--"), l.Args...)
}

// Parse parses the words after the program name. Its errors are usage errors, with a suggestion for a misspelled
// name.
func Parse(app *cli.App, words []string) (*Line, error) {
	line := &Line{app: app}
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
		return line, line.missingCommand(commands)
	}
	leaf := line.Path[len(line.Path)-1]
	early := line.flags // options that preceded the command name
	line.flags = nil
	for _, option := range early {
		if _, err := line.takeOption(leaf.Flags, []string{option}); err != nil {
			return nil, err
		}
	}
	return line, line.parseLeaf(leaf, words)
}

// parseLeaf parses the options and arguments of a command without subcommands.
func (l *Line) parseLeaf(leaf *cli.Command, words []string) error {
	if leaf.Name == "operator" { // all arguments go to rowel-operator
		l.Args = words
		return nil
	}
	for len(words) > 0 {
		word := words[0]
		switch {
		case word == "--":
			if leaf.Name != "submit" { // submit needs "--" to distinguish a command from a script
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

// runsCommand reports whether a command's first argument starts another command line, which ends option parsing.
func runsCommand(c *cli.Command) bool {
	return c.Name == "submit" || c.Name == "run" || c.Name == "alloc" || c.Name == "contain" || c.Name == "dev" || c.Name == completeName
}

// takeOption reads the option at the front of words and returns the words after it.
func (l *Line) takeOption(flags []cli.Flag, words []string) ([]string, error) {
	word, rest := words[0], words[1:]
	name, value, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
	flag := findFlag(flags, name)
	single := !strings.HasPrefix(word, "--")
	if !single && name != "help" { // --help never abbreviates another flag
		var err error
		if flag, err = l.findByPrefix(flags, name); err != nil {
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
		return l.takeSiteOption(flags, words)
	}
	if name = namesOf(flag)[0]; name == "exclusive" { // the later one wins, but job options are applied in a fixed order
		l.flags = slices.DeleteFunc(l.flags, func(given string) bool { return given == "--oversubscribe=true" })
	}
	if name == "overlap" && value == "" { // its value is optional in Slurm
		hasValue = false
	}
	if refused, ok := flag.(*refusedFlag); ok {
		switch accepted := refused.option.AcceptsEmpty(); {
		case accepted && hasValue && value == "":
			return rest, nil
		case accepted && !hasValue && len(rest) > 0 && rest[0] == "":
			return rest[1:], nil
		}
		return nil, UsageErrorf("%s%w", l.errorPrefix(), refused.option.Refusal())
	}
	if !takesValue(flag) {
		if hasValue && value != "true" && value != "false" || strings.HasPrefix(cluster, "=") {
			return nil, UsageErrorf("%s--%s takes no value", l.errorPrefix(), name)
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
		value, hasValue = optional.implied, true
	}
	if _, optional := flag.(*optionalListFlag); optional && !hasValue && (len(rest) == 0 || isOption(rest[0])) {
		value, hasValue = NoValue, true
	}
	if !hasValue {
		if len(rest) == 0 {
			return nil, UsageErrorf("%s%s needs a value", l.errorPrefix(), word)
		}
		value, rest = rest[0], rest[1:]
	}
	l.flags = append(l.flags, "--"+name+"="+value)
	return rest, nil
}

// findByPrefix returns the flag with that name, or else the one whose long name starts with it, or nil.
// An ambiguous prefix is an error. A letter that begins no single long name stands for the short option.
func (l *Line) findByPrefix(flags []cli.Flag, name string) (cli.Flag, error) {
	exact := findFlag(flags, name)
	if exact != nil && (len(name) > 1 || namesOf(exact)[0] == name) {
		return exact, nil
	}
	var names []string
	var owners []cli.Flag
	for _, f := range flags {
		for _, n := range namesOf(f) {
			if len(n) > 1 {
				names, owners = append(names, n), append(owners, f)
			}
		}
	}
	found := batch.Complete(name, names)
	isRefused := func(i int) bool {
		_, refused := owners[i].(*refusedFlag)
		return refused
	}
	if accepted := slices.DeleteFunc(slices.Clone(found), isRefused); len(accepted) > 0 {
		found = accepted // what the command refuses is not meant
	}
	for _, i := range found {
		switch {
		case owners[i] == owners[found[0]]:
		case exact != nil:
			return exact, nil
		default:
			return nil,
				UsageErrorf(`%sambiguous option "--%.80s": use --%s or --%s`, l.errorPrefix(), name, names[found[0]], names[i])
		}
	}
	if len(found) == 0 {
		return exact, nil
	}
	return owners[found[0]], nil
}

// missingCommand returns the error for a line without a runnable command, or nil if the line requests help.
func (l *Line) missingCommand(commands []*cli.Command) error {
	if l.Help || len(l.Path) == 0 && len(l.flags) == 0 {
		l.Help = true
		return nil
	}
	return UsageErrorf("%smissing command: %s", l.errorPrefix(), strings.Join(commandNames(commands), ", "))
}

// name returns the full command name, such as "rowel node drain".
func (l *Line) name() string {
	name := "rowel"
	for _, c := range l.Path {
		name += " " + c.Name
	}
	return name
}

// errorPrefix returns the prefix of error messages, such as "node drain: ", or "" without a command.
func (l *Line) errorPrefix() string {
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
		if slices.Contains(namesOf(f), name) {
			return f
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
