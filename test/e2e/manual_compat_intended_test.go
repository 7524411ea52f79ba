//go:build compat

package e2e

import (
	"os"
	"regexp"
	"slices"
	"strings"
)

// intendedDifference is a command that no longer does what it did in a release. docs/upgrading.md must list it.
type intendedDifference struct {
	release string
	shell   int    // allUpgraded or oldCommands
	command string // a regular expression
	status  string // the exit status now
	prints  string // a part of the output now
	reason  string
}

// intendedDifferences are those since the last release, the only one whose manual is followed.
var intendedDifferences = []intendedDifference{
	{
		release: "0.7.0", shell: oldCommands, command: `^rowel (backup|snapshot) (save|inspect)`,
		status: "0", prints: "newer than this command",
		reason: "the command verifies the checksum of a newer state, but cannot count its jobs",
	},
	{
		release: "0.7.0", shell: oldCommands, command: `^rowel (backup|snapshot) restore`,
		status: "65", prints: "newer than this command",
		reason: "the backup of a newer state needs the newer command",
	},
}

func isIntended(release string, shell int, typed string, got commandOutcome) bool {
	return slices.ContainsFunc(intendedDifferences, func(d intendedDifference) bool {
		applies := d.release == release && d.shell == shell && regexp.MustCompile(d.command).MatchString(typed)
		return applies && got.status == d.status && strings.Contains(got.printed, d.prints)
	})
}

// intendedLines matches single lines that only the release or only this build prints. The rest of the output is compared.
var intendedLines = anyPattern(
	`^Mode +strict$`,     // of rowel status
	`^ *strict += true$`, // of an imported specification
	`^rowel: \S+ is from an earlier release and not installed: .*`, // a page names the version of a shipped plugin
	// Isolation is the default, and the GPUs of these nodes are declared without device files.
	`^[ \t]*Lacks=a job can open other jobs' GPUs, since isolation is off: .*`,
)

// compilesGo matches the examples that take minutes with another release's SDK. A page is followed up to the first one;
// test/compat covers the Go API and released plugins.
var compilesGo = regexp.MustCompile(`\bgo (build|test)\b`)

// varyingValues matches what differs between two runs, or between any two versions.
var varyingValues = anyPattern(
	regexp.QuoteMeta(os.TempDir())+`/[^\s"]+`,
	`127(\.\d+){3}:\d+`,
	`\browel_\w{10}_\w+|\btoken \w{10}\b`,
	`\d{4}-\d\d-\d\d([T ][\d:.]+Z?)?`, // times
	`\b\d+(:\d\d)+(\.\d+)?`,           // elapsed times
	`\b([\d.]+(h|m|s|ms|µs|ns))+\b`,   // durations
	`\b[0-9a-f]{8}[0-9a-f-]*\b`,       // checksums, random IDs and Unix times
	`\b\d+\.\d+\.\d+(-dev[\w+.-]*)?`,  // versions
	`\b(entry|index|cycle|term|level) \d+`,
	`\d+ bytes`,
)

// varyingLines matches the lines that depend on timing, as when a command has to wait.
var varyingLines = anyPattern(
	`^.*job \d+ (queued and waiting for|has been allocated) resources$`,
	`^.*job \d+ is pending.*`,
	`^srun: (Job \d+ step creation|Step created) .*`,
	`^.*: line \d+: +\d+ Killed .*`, // bash reports it during some later command
	`^(Building the plugin|Waiting for|rowel: simulated \d+%) .*`,
	`^rowel: warning: check \S+ has no result from .*`, // the nodes are still compiling it
)

// varyingNumbers matches the commands whose numbers are measurements, or positions in the log. Their words are compared.
var varyingNumbers = anyPattern(
	`^rowel (status|member list|node (show|inspect)|events|audit|report|backup|snapshot|plugin (check|history))\b`,
	`^(sreport|sshare) `,
	`curl .*/ping"`,
)

var anyNumber = regexp.MustCompile(`\d[\d.]*`)

// varyingOutput matches the commands of which only the exit status and the page's own text are compared.
var varyingOutput = anyPattern(
	`&( +#.*)?$`, // it prints later
	`^rowel (top|plugin shadow report)\b|^seff |maxrss`, // samples
	`^rowel token list`,              // random IDs
	`^rowel simulate --from-history`, // real run times
	`^curl .*/jobs"`,                 // a job that may have started
)

func anyPattern(patterns ...string) *regexp.Regexp {
	return regexp.MustCompile("(?m)" + strings.Join(patterns, "|"))
}
