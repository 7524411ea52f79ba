package batch

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/shellwords"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
)

// sbatchMagic starts a line of options in a script.
const sbatchMagic = "#SBATCH"

// Directives reads the options in a script's #SBATCH lines: those before its first
// command, several to a line, quoted as in a shell. What follows a word that starts with
// # is a comment. It never passes over what it does not understand: the Invalid error
// names the line.
func Directives(script []byte) ([]Setting, error) {
	options := sharedOptions()
	var settings []Setting
	number := 0
	for line := range bytes.Lines(script) {
		number++
		text := strings.TrimSuffix(string(line), "\n")
		if strings.HasSuffix(text, "\r") {
			return nil, core.Errorf(core.Invalid, "line %d ends in a carriage return: save the script with Unix line ends (dos2unix does it)", number)
		}
		if problem := checkHeaderLine(line, number); problem != nil {
			problem.Line = number
			return nil, core.Errorf(core.Invalid, "%w", problem)
		}
		directive, ok := strings.CutPrefix(text, sbatchMagic)
		if !ok {
			if isCommand(text) {
				break
			}
			continue
		}
		words, err := shellwords.Split(directive, true)
		if err != nil {
			return nil, core.Errorf(core.Invalid, "line %d: %w", number, err)
		}
		found, err := match(options, words)
		if err != nil {
			return nil, core.Errorf(core.Invalid, "line %d: %w", number, err)
		}
		settings = append(settings, found...)
	}
	return settings, nil
}

// checkHeaderLine finds characters that would hide the interpreter or the options of a script.
func checkHeaderLine(line []byte, number int) *inputfile.TextError {
	switch {
	case number == 1 && bytes.HasPrefix(line, []byte("#!")):
		return cmp.Or(inputfile.CheckLines(line), inputfile.CheckCharacters(line))
	case !isCommand(string(line)):
		return inputfile.CheckLines(line)
	}
	return nil
}

// isCommand reports whether a line of a script is neither blank nor a comment.
func isCommand(line string) bool {
	line = strings.TrimSpace(line)
	return line != "" && line[0] != '#'
}
