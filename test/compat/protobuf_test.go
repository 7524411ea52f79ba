//go:build compat

package compat

import (
	"flag"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

var bufVersion = flag.String("buf", "", "version of buf; make compat passes the pinned one")

// buf's default rules (FILE) cover the binary encoding, JSON names, routes and generated code.
func TestProtobufSchema(t *testing.T) {
	t.Parallel()
	if *bufVersion == "" {
		testenv.Missing(t, "the flag -buf, which make compat sets")
	}
	buf := "github.com/bufbuild/buf/cmd/buf@" + *bufVersion
	for _, release := range testenv.Releases() { // in sequence, so that buf is compiled once
		t.Run(release.Name, func(t *testing.T) {
			run(t, sourceTree(t), "go", "run", buf, "breaking", "--against", release.Tree(t))
		})
	}
}
