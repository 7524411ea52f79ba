// Command stylecheck reports new Go statements that hide an effect. `make lint` runs it from the repository's root.
//
//	stylecheck [-since COMMIT]
//
// It has two rules:
//
//   - The header of an if only declares variables, or assigns err.
//   - cmp.Or of errors has no call after its first argument.
//
// A statement is new unless the commit has it too, by default the last release. It may have moved to any other file.
// Uncommitted and untracked files count, in every module and with any build tags. Generated files do not.
//
// The exit status is 1 for findings, and 2 for an error. Without the commit nothing is checked, which is an error only
// with CI=true.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"

	"github.com/rowelhq/rowel/test/testenv"
)

func main() {
	releases := testenv.Releases()
	since := flag.String("since", releases[len(releases)-1].Commit, "report the statements that this `commit` lacks")
	flag.Parse()
	os.Exit(run(repository{root: "."}, *since, os.Stdout, os.Stderr))
}

// run returns the exit status.
func run(r repository, since string, stdout, stderr io.Writer) int {
	findings, err := check(r, since)
	if err != nil {
		fmt.Fprintln(stderr, "stylecheck:", err)
		if errors.Is(err, errNoHistory) && os.Getenv("CI") != "true" {
			return 0
		}
		return 2
	}
	for _, f := range findings {
		fmt.Fprintf(stdout, "%s: %s\n", f.position, f.message)
	}
	if len(findings) > 0 {
		return 1
	}
	return 0
}

// check returns the new findings of the working tree, by file and line.
func check(r repository, since string) ([]finding, error) {
	before, after, err := r.changedFiles(since)
	if err != nil {
		return nil, err
	}
	// Only new statements need types, so most runs compile nothing.
	return r.confirm(added(suspects(before), suspects(after)))
}
