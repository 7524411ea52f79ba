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
	run(t, sourceTree(t), append(strings.Fields(*bufCommand), "breaking", "--against", testenv.LastRelease().Tree(t))...)
}
