// Package secret recognizes the environment variables that probably hold secrets, so that lasting records omit their
// values. No pattern finds every secret.
package secret

import (
	"regexp"
	"strings"
	"sync"
)

// The patterns are compiled at their first use, so that the start of a command does not pay for them.
var (
	secretName = lazyPattern(`(?i)TOKEN($|[^SI])|SECRET|PASSW|PASSPHRASE|CREDENTIAL|COOKIE|(^|_)(PASS|PW|PAT|JWT|AUTH|DSN)(_|$)|_PWD$|KEY(_|$)`)

	// userInfo matches a URL with a user or a password, and a PEM block.
	userInfo = lazyPattern(`://[^/\s]+@|-----BEGIN`)

	// A token is a long run of letters and digits that has both.
	longRun = lazyPattern(`[A-Za-z0-9]{20,}|[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}`)

	// An item of an export list ends at a comma outside double quotes.
	exportItem = lazyPattern(`("[^"]*"?|[^,"])+`)
)

func lazyPattern(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

// Likely reports whether a variable probably is a secret, or repeats an export list with one, as SLURM_EXPORT_ENV can.
func Likely(name, value string) bool {
	return looksSecret(name, value) || (strings.Contains(name, "EXPORT") && RedactExport(value) != value)
}

// RedactExport returns the list of sbatch --export with NAME in place of each NAME=VALUE that probably is a secret.
func RedactExport(list string) string {
	if !strings.Contains(list, "=") {
		return list
	}
	return exportItem().ReplaceAllStringFunc(list, func(item string) string {
		if name, value, _ := strings.Cut(item, "="); looksSecret(name, value) {
			return name
		}
		return item
	})
}

func looksSecret(name, value string) bool {
	if secretName().MatchString(name) || userInfo().MatchString(value) {
		return true
	}
	if strings.HasPrefix(value, "/") || strings.HasSuffix(name, "PATH") { // package managers put hashes in paths
		return false
	}
	for _, run := range longRun().FindAllString(value, -1) {
		if strings.ContainsAny(run, "0123456789") || run != strings.ToLower(run) {
			return true
		}
	}
	return false
}
