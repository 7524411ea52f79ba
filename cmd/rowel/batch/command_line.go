package batch

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/shellwords"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/secret"
)

// CommandLine is the command that submits a job, without its script's #SBATCH lines. Its text has the long name of
// each option, so that it can be read back.
type CommandLine struct {
	Program string // sbatch, srun or salloc; empty: unknown
	Parts   []LinePart
}

// LinePart is the part of a command line for one component. Those of sbatch have operands only in the last.
type LinePart struct {
	Settings []Setting
	Operands []string
}

// Add appends the part for the next component.
func (l *CommandLine) Add(program string, settings []Setting, operands []string) {
	l.Program, l.Parts = program, append(l.Parts, LinePart{settings, operands})
}

// String returns the line, quoted for a shell.
func (l CommandLine) String() string {
	words := []string{l.Program}
	for i, part := range l.Parts {
		if i > 0 {
			words = append(words, ":")
		}
		for _, s := range part.Settings {
			word := "--" + s.Option.Name
			if s.Option.Value != "" && (s.Option.Bare == "" || s.Value != s.Option.Bare) {
				word += "=" + shellwords.Quote(s.Value)
			}
			words = append(words, word)
		}
		words = append(words, shellwords.Join(part.Operands))
	}
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

// maxWrappedLine bounds a recorded line that has the script of --wrap, because each array element repeats the line.
const maxWrappedLine = 512

// recorded returns the text for core.Origin.Line.
func (l CommandLine) recorded() string {
	if l.Program == "" {
		return ""
	}
	l = l.redacted()
	text := l.String()
	if len(text) > maxWrappedLine {
		text = l.Without("wrap").String()
	}
	if len(text) > core.MaxCommandLineBytes || !utf8.ValidString(text) {
		return ""
	}
	return text
}

// redacted returns the line without the values that --export gives to likely secrets. The history keeps a line for longer
// than an environment. The names stay, so a rerun takes the values from the environment while that is stored.
func (l CommandLine) redacted() CommandLine {
	rest := CommandLine{Program: l.Program}
	for _, part := range l.Parts {
		settings := slices.Clone(part.Settings)
		for i, s := range settings {
			if s.Option.Name == "export" {
				settings[i].Value = secret.RedactExport(s.Value)
			}
		}
		rest.Add(l.Program, settings, part.Operands)
	}
	return rest
}

// Without returns the line without the options of these names.
func (l CommandLine) Without(names ...string) CommandLine {
	rest := CommandLine{Program: l.Program}
	for _, part := range l.Parts {
		named := func(s Setting) bool { return slices.Contains(names, s.Option.Name) }
		rest.Add(l.Program, slices.DeleteFunc(slices.Clone(part.Settings), named), part.Operands)
	}
	return rest
}

// ParseCommandLine reads what String has written for sbatch.
func ParseCommandLine(text string) (l CommandLine, _ error) {
	words, err := shellwords.Split(text, true)
	if err != nil || len(words) == 0 || words[0] != "sbatch" {
		return l, fmt.Errorf("invalid command line %.80q: expected one of sbatch", text)
	}
	l.Add("sbatch", nil, nil)
	for i, word := range words[1:] {
		last := &l.Parts[len(l.Parts)-1]
		if word == ":" {
			l.Add("sbatch", nil, nil)
			continue
		}
		if word == "--" || !strings.HasPrefix(word, "--") {
			last.Operands = words[i+1:]
			break
		}
		setting, _, err := ReadOption(word)
		if err != nil {
			return CommandLine{}, err
		}
		last.Settings = append(last.Settings, setting)
	}
	return l, nil
}

// ParseOptions reads options as a user types them, with ":" between those of components. It accepts those that
// #SBATCH lines accept.
func ParseOptions(text string) (CommandLine, error) { return Site(nil).ParseOptions(text) }

// ParseOptions is the function of that name with the site's options.
func (site Site) ParseOptions(text string) (l CommandLine, _ error) {
	words, err := shellwords.Split(text, true)
	for err == nil {
		end := slices.Index(words, ":")
		if end < 0 {
			end = len(words)
		}
		var settings []Setting
		settings, err = site.match(words[:end])
		l.Add("sbatch", settings, nil)
		if end == len(words) {
			break
		}
		words = words[end+1:]
	}
	return l, err
}
