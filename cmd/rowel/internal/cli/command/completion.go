package command

import (
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
)

// completeName is the hidden command that the completion scripts call. Its arguments are the words up to the cursor;
// the last may be partial.
const completeName = "__complete"

const bashCompletion = `# bash completion for rowel: eval "$(rowel completion bash)"
_rowel() {
	local current=${COMP_WORDS[COMP_CWORD]} IFS=$'\n'
	COMPREPLY=($("${COMP_WORDS[0]}" __complete -- "${COMP_WORDS[@]:1:COMP_CWORD-1}" "$current" 2>/dev/null))
}
complete -o default -F _rowel rowel
`

const zshCompletion = `#compdef rowel
# zsh completion for rowel: eval "$(rowel completion zsh)", or save it as _rowel in $fpath
_rowel() {
	local -a candidates
	candidates=("${(@f)$("${words[1]}" __complete -- "${(@)words[2,CURRENT]}" 2>/dev/null)}")
	if [[ -n "${candidates[1]}" ]]; then
		compadd -- "${candidates[@]}"
	else
		_files
	fi
}
if [[ "${funcstack[1]}" = _rowel ]]; then
	_rowel "$@"
else
	compdef _rowel rowel
fi
`

const fishCompletion = `# fish completion for rowel: rowel completion fish | source
function __rowel_complete
	set -l words (commandline -opc)
	set -l found ($words[1] __complete -- $words[2..] (commandline -ct) 2>/dev/null)
	if test (count $found) -gt 0
		printf '%s\n' $found
	else
		__fish_complete_path (commandline -ct)
	end
end
complete -c rowel -f -a '(__rowel_complete)'
`

// Completion returns the command "rowel completion".
func Completion() *cli.Command {
	scripts := map[string]string{"bash": bashCompletion, "zsh": zshCompletion, "fish": fishCompletion}
	return &cli.Command{
		Name:      "completion",
		Usage:     "print a shell completion script",
		ArgsUsage: "bash|zsh|fish",
		Description: Manual(`Evaluate the script in the shell's startup file, or save it in the shell's completion
directory.`,
			`eval "$(rowel completion bash)"
			eval "$(rowel completion zsh)"
			rowel completion fish | source`, ExitDone, ExitUsage),
		Before: Args(1, 1),
		Action: func(c *cli.Context) error {
			script, ok := scripts[c.Args().First()]
			if !ok {
				return UsageErrorf("%s: unsupported shell %.80q: use bash, zsh or fish", Name(c), c.Args().First())
			}
			_, err := fmt.Fprint(c.App.Writer, script)
			return err
		},
	}
}

// Complete returns the hidden command behind the completion scripts. It prints one candidate per line, or nothing if
// the shell should complete file names.
func Complete() *cli.Command {
	return &cli.Command{
		Name:   completeName,
		Usage:  "print the completions of a command line",
		Hidden: true,
		Action: func(c *cli.Context) error {
			for _, candidate := range complete(c.App, c.Args().Slice()) {
				if _, err := fmt.Fprintln(c.App.Writer, candidate); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// complete returns the completions of the last word, which may be empty.
func complete(app *cli.App, words []string) []string {
	if len(words) == 0 {
		words = []string{""}
	}
	before, current := words[:len(words)-1], words[len(words)-1]
	commands, flags := app.Commands, app.Flags
	var command *cli.Command
	var pending cli.Flag // option whose value comes next
	arguments := 0
	for _, word := range before {
		switch {
		case pending != nil:
			pending = nil
		case word == "--":
			return nil
		case isOption(word):
			f := findFlag(flags, strings.TrimLeft(word, "-"))
			if _, optional := f.(*optionalValueFlag); f != nil && takesValue(f) && !optional {
				pending = f
			}
		case commands == nil:
			arguments++
		default:
			if command = findCommand(commands, word); command == nil {
				return nil
			}
			commands, flags = command.Subcommands, command.Flags
		}
	}
	switch {
	case pending != nil:
		return withPrefix(current, optionValues(pending.Names()[0]))
	case command != nil && runsCommand(command) && arguments > 0:
		return nil
	case strings.HasPrefix(current, "-"):
		return withPrefix(current, flagNames(flags))
	case commands != nil:
		return withPrefix(current, commandNames(commands))
	case arguments == 0:
		return withPrefix(current, argumentValues(app, command))
	}
	return nil
}

// optionValues returns the static completions of an option's value.
func optionValues(option string) []string {
	switch {
	case option == "states" || option == "state":
		return view.JobStateNames()
	case option == "stream":
		return []string{"stdout", "stderr"}
	case option == "role":
		return []string{"controller", "agent"}
	case option == "export":
		return []string{"ALL", "NONE"}
	}
	return nil
}

// argumentValues returns the static completions of a command's first argument.
func argumentValues(app *cli.App, command *cli.Command) []string {
	switch command.Name {
	case "completion":
		return []string{"bash", "zsh", "fish"}
	case "help":
		return commandNames(app.Commands)
	}
	return nil
}

func flagNames(flags []cli.Flag) []string {
	var names []string
	for _, f := range flags {
		if isShown(f) {
			names = append(names, "--"+f.Names()[0])
		}
	}
	return append(names, "--help")
}

func withPrefix(prefix string, candidates []string) []string {
	return slices.DeleteFunc(slices.Clone(candidates), func(c string) bool { return !strings.HasPrefix(c, prefix) })
}
