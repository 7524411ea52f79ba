package submitline

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
)

// Options is what the line of a finished job tells. Its script is unknown.
type Options struct {
	Program    string // sbatch, srun or salloc; empty: another, and nothing is read
	Components [][]batch.Setting
	Whole      bool  // no script can have added options, and the line is not ambiguous
	Clear      bool  // it has a script, and would be Whole with that script's options
	Refused    error // of the first option that Rowel does not accept
}

// ReadOptions reads the options in front of the script or command. jobName finds the end of a name with spaces.
func ReadOptions(line, jobName string, site batch.Site) (o Options) {
	program, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
	switch program = path.Base(program); program {
	case "sbatch", "srun", "salloc":
		o.Program = program
	default:
		return o
	}
	o.Components = [][]batch.Setting{nil}
	rest, last := o.read(rest, jobName, site)
	if last == "wrap" {
		o.Whole = o.Refused == nil && !strings.Contains(" "+rest, " -")
	} else {
		o.Whole = o.Program != "sbatch" && o.Refused == nil && !slices.Contains(freeText, last)
		mayHideOptions := slices.Contains(freeText, last) && strings.Contains(" "+rest, " -")
		o.Clear = o.Program == "sbatch" && o.Refused == nil && !mayHideOptions
	}
	return o
}

// read takes the options at the start of a text, up to a word that is none, or may belong to a value or a command:
// such a word may be a secret. It returns the rest, and the name of the last option.
func (o *Options) read(text, jobName string, site batch.Site) (rest, last string) {
	valueMayContinue := false
	for text != "" {
		word, after, _ := strings.Cut(text, " ")
		if word == ":" {
			o.Components, text = append(o.Components, nil), after
			continue
		}
		if len(word) < 2 || word[0] != '-' || word == "--" {
			break
		}
		setting, length, err := readOption(text, map[string]string{"job-name": jobName})
		if err != nil && valueMayContinue && !isOption(text, site) {
			break
		} else if err != nil {
			text, valueMayContinue = o.skipUnknown(text, err, site), false
			continue
		}
		isWholeName := setting.Option.Name == "job-name" && setting.Value == jobName
		valueMayContinue = slices.Contains(freeText, setting.Option.Name) && !isWholeName
		settings := &o.Components[len(o.Components)-1]
		*settings, last = append(*settings, setting), setting.Option.Name
		var separate bool
		if text, separate = strings.CutPrefix(text[length:], " "); !separate && text != "" { // more letters, as in -HW
			text = "-" + text
		}
		if mayContainOptions(setting) {
			break
		}
	}
	return text, last
}

// isOption reports whether the first word of a text is an option of Slurm or of the site.
func isOption(text string, site batch.Site) bool {
	words := strings.Split(text, " ")
	_, _, err := batch.ReadOption(words[0])
	if err != nil {
		_, err = site.Expand(words, err)
	}
	return err == nil
}

// skipUnknown returns a text whose first option has been replaced by what the site means by it, or else removed.
func (o *Options) skipUnknown(text string, unknown error, site batch.Site) string {
	words, err := site.Expand(strings.Split(text, " "), unknown)
	if err == nil {
		return strings.Join(words, " ")
	}
	o.Refused = cmp.Or(o.Refused, err)
	_, rest, _ := strings.Cut(text, " ") // the next word stays: it may be the command, and not a value
	return rest
}

// mayContainOptions reports whether the words after a setting may be more of its value, although they look like options.
func mayContainOptions(s batch.Setting) bool {
	setsVariable := s.Option.Name == "export" && strings.Contains(s.Value, "=")
	return setsVariable || s.Option.Name == "wrap" || s.Option.Name == "comment"
}
