//go:build compat

package compat

import (
	"flag"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

var bufCommand = flag.String("buf", "", "command that runs buf; make compat passes the pinned one")

// buf's default rules (FILE) cover the binary encoding, JSON names, routes and generated code.
func TestProtobufSchema(t *testing.T) {
	t.Parallel()
	if *bufCommand == "" {
		testenv.Missing(t, "the flag -buf, which make compat sets")
	}
	for _, release := range testenv.ChosenReleases(t) { // in sequence, so that buf is compiled once
		t.Run(release.Name, func(t *testing.T) {
			run(t, sourceTree(t), append(strings.Fields(*bufCommand), "breaking", "--against", release.Tree(t))...)
		})
	}
}
