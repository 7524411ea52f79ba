package history

import (
	"bytes"
	"strings"

	"github.com/rowelhq/rowel/core/secret"
	"github.com/rowelhq/rowel/core/wire"
)

// Unless the site stores all environments, a failed job's is kept a while for its owner's rerun, without likely secrets.
// It takes the place of the environment, after a first line with the names of the variables that were left out.
const omittedPrefix = "#omitted:"

// The bounds of such an environment.
const (
	maxRerunVariable    = 16 << 10
	maxRerunEnvironment = 128 << 10
)

// RerunEnvironment returns the text that stands for the environment of a failed job.
func RerunEnvironment(environment []string) []byte {
	var kept []byte
	omitted := []byte(omittedPrefix)
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		tooLarge := len(variable) > maxRerunVariable || len(kept)+len(variable) > maxRerunEnvironment
		switch {
		case !tooLarge && !secret.Likely(name, value):
			kept = append(append(kept, variable...), '\n')
		case len(omitted)+len(name) < maxRerunVariable:
			omitted = append(append(omitted, ' '), strings.Join(strings.Fields(name), "_")...)
		}
	}
	return append(append(omitted, '\n'), kept...)
}

// ForReader returns stored texts as a client gets them. Only the job's owner gets a RerunEnvironment.
func ForReader(stored *wire.JobScript, owner bool) *wire.JobScript {
	rest, partial := bytes.CutPrefix(stored.GetEnvironment(), []byte(omittedPrefix))
	if !partial {
		return stored
	}
	shown := &wire.JobScript{Script: stored.GetScript()}
	if owner {
		names, kept, _ := bytes.Cut(rest, []byte{'\n'})
		shown.RerunEnvironment, shown.Omitted = kept, strings.Fields(wire.ValidText(string(names)))
	}
	return shown
}

func isRerunEnvironment(text []byte) bool { return bytes.HasPrefix(text, []byte(omittedPrefix)) }

func withoutRerunEnvironment(stored *wire.JobScript) *wire.JobScript { return ForReader(stored, false) }
