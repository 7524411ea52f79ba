package hook

import "strings"

const (
	hintPrefix    = "ROWEL_HINT_"
	hintsVariable = "ROWEL_JOB_HINTS"
)

// Hints returns the variables that show a job's valid KEY=VALUE hints: one with all of them, a line each, and one for
// each key of a-z, 0-9 and '-'. No two keys share a variable, so a user cannot get a value past an admission rule by
// spelling its key differently.
func Hints(hints []string) (variables []string) {
	if len(hints) == 0 {
		return nil
	}
	for _, hint := range hints {
		if key, value, _ := strings.Cut(hint, "="); strings.Trim(key, "abcdefghijklmnopqrstuvwxyz0123456789-") == "" {
			variables = append(variables, hintPrefix+strings.ToUpper(strings.ReplaceAll(key, "-", "_"))+"="+value)
		}
	}
	return append(variables, hintsVariable+"="+strings.Join(hints, "\n"))
}

// IsHint reports whether a variable is one that Hints could return. A job must not inherit those of another.
func IsHint(variable string) bool {
	return strings.HasPrefix(variable, hintPrefix) || strings.HasPrefix(variable, hintsVariable+"=")
}
