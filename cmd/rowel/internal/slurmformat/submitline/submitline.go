// Package submitline reads the SubmitLine of Slurm's accounting, in which the words of a command line are joined without
// quotes.
package submitline

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
)

// Line is sbatch's command line.
type Line struct {
	Components [][]batch.Setting
	Script     string // its absolute path; empty for --wrap and standard input
	Arguments  []string
}

// freeText lists the options whose values can contain spaces.
var freeText = strings.Fields(`job-name comment chdir output error input export wrap wckey mail-user constraint prefer
	container-image container-mounts container-workdir export-file nodefile`)

// Parse reads a SubmitLine. command is the job's Command, which older versions follow with the arguments.
// known has the present values of options, by which it finds the end of a value with spaces.
func Parse(line, command string, known map[string]string, environment []string, site batch.Site) (c Line, _ error) {
	program, rest, more := strings.Cut(line, " ")
	if !strings.Contains(path.Base(program), "sbatch") {
		return c, fmt.Errorf("it was not submitted with sbatch: %.80q", line)
	}
	c.Components = [][]batch.Setting{nil}
	var open *batch.Setting // the last setting, if the next word may continue its value
	for more {
		word, after, followed := strings.Cut(rest, " ")
		settings := &c.Components[len(c.Components)-1]
		switch {
		case word == ":":
			c.Components, open = append(c.Components, nil), nil
		case word == "--" && followed && c.FindScript(after, command):
			return c, nil
		case len(word) > 1 && word[0] == '-':
			name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
			known[name] = cmp.Or(known[name], spankValue(environment, name))
			setting, length, err := readOption(rest, known)
			if err != nil {
				words, err := site.Expand(strings.Split(rest, " "), err)
				if err != nil {
					return c, err
				}
				hint, _, _ := strings.Cut(strings.TrimPrefix(words[0], "--policy-hint="), "=")
				rest, known["policy-hint"] = strings.Join(words, " "), hint+"="+known[name]
				continue
			}
			*settings, open = append(*settings, setting), nil
			if after, followed = strings.CutPrefix(rest[length:], " "); !followed && after != "" { // more letters, as in -HW
				after, followed = "-"+after, true
			}
			if slices.Contains(freeText, setting.Option.Name) {
				open = &(*settings)[len(*settings)-1]
			}
		case c.FindScript(rest, command):
			return c, nil
		case open != nil:
			open.Value += " " + word
		default:
			return c, fmt.Errorf("cannot tell the meaning of %.80q in its command line", word)
		}
		rest, more = after, followed
	}
	if command != "" {
		return c, errors.New("cannot find the script in its command line")
	}
	return c, nil
}

// readOption reads the option at the start of text, and returns how many bytes it takes.
func readOption(text string, known map[string]string) (s batch.Setting, length int, _ error) {
	word, _, followed := strings.Cut(text, " ")
	s, takesNext, err := batch.ReadOption(word)
	o, start := s.Option, len(word)-len(s.Value)
	switch {
	case err != nil:
		return s, 0, err
	case o.Lacks != "":
		return s, 0, o.Refusal()
	case o.Value == "" && word[1] != '-':
		return batch.Setting{Option: o}, start, nil
	case o.Value == "" || o.Bare != "": // neither has a value with spaces
		return s, len(word), nil
	case takesNext && !followed:
		return s, 0, fmt.Errorf("--%s needs a value", o.Name)
	case takesNext:
		start++
		s.Value, _, _ = strings.Cut(text[start:], " ")
	}
	for whole, more := known[o.Name], true; more; _, whole, more = strings.Cut(whole, "/") { // Slurm makes paths absolute
		if len(whole) > len(s.Value) && strings.HasPrefix(text[start:]+" ", whole+" ") {
			s.Value = whole
			break
		}
	}
	return s, start + len(s.Value), nil
}

// FindScript reports whether text is the script and its arguments, and takes them.
func (c *Line) FindScript(text, command string) bool {
	words := strings.Split(text, " ")
	if command == "" || words[0] == "" {
		return false
	}
	if len(words) > 1 && (command == text || strings.HasSuffix(command, "/"+text)) {
		c.Script, c.Arguments = command[:len(command)-len(text)]+words[0], words[1:]
		return true
	}
	for n := 1; n <= min(len(words), 16); n++ {
		if file := strings.Join(words[:n], " "); command == file || strings.HasSuffix(command, "/"+file) {
			c.Script, c.Arguments = command, words[n:]
			return true
		}
	}
	return false
}

// spankValue returns the value that sbatch has exported for the option of a SPANK plugin, or "".
func spankValue(environment []string, option string) string {
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		if strings.Contains(name, "_SLURM_SPANK_OPTION_") && strings.HasSuffix(name, "_"+strings.ReplaceAll(option, "-", "_")) {
			return value
		}
	}
	return ""
}

// ExtendScript moves the first arguments to the script's path, if a file or the job's default name shows that it has spaces.
func (c *Line) ExtendScript(jobName string) {
	for n := range min(len(c.Arguments)+1, 16) {
		file := strings.Join(append([]string{c.Script}, c.Arguments[:n]...), " ")
		if info, err := os.Stat(file); err == nil && !info.IsDir() || path.Base(file) == jobName {
			c.Script, c.Arguments = file, c.Arguments[n:]
			return
		}
	}
}
