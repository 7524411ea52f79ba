package batch

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/shellwords"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
)

// sbatchMagic starts a line of options in a script.
const sbatchMagic = "#SBATCH"

// Directives reads the options in a script's #SBATCH lines: those before its first
// command, several to a line, quoted as in a shell. What follows a word that starts with
// # is a comment. It never passes over what it does not understand: the Invalid error
// names the line. It refuses the script of a heterogeneous job: see ComponentDirectives.
func Directives(script []byte) ([]Setting, error) { return Site(nil).Directives(script) }

// Directives is the function of that name with the site's options.
func (site Site) Directives(script []byte) ([]Setting, error) {
	components, err := readDirectives(script, 1, site)
	if err != nil {
		return nil, err
	}
	return components[0], nil
}

// ComponentDirectives is Directives for each component of a job. A line "#SBATCH hetjob" begins the next.
func ComponentDirectives(script []byte) ([][]Setting, error) {
	return Site(nil).ComponentDirectives(script)
}

// ComponentDirectives is the function of that name with the site's options.
func (site Site) ComponentDirectives(script []byte) ([][]Setting, error) {
	return readDirectives(script, core.MaxComponents, site)
}

func beginsComponent(word string) bool {
	return strings.EqualFold(word, "hetjob") || strings.EqualFold(word, "packjob")
}

func readDirectives(script []byte, most int, site Site) ([][]Setting, error) {
	components := [][]Setting{nil}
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
		if len(words) > 0 && beginsComponent(words[0]) {
			if len(components) == most {
				return nil, core.Errorf(core.Invalid, "line %d: too many components: the limit is %d", number, most)
			}
			components, words = append(components, nil), words[1:]
		}
		found, err := site.match(words)
		if err != nil {
			return nil, core.Errorf(core.Invalid, "line %d: %w", number, err)
		}
		last := len(components) - 1
		components[last] = append(components[last], found...)
	}
	return components, nil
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
