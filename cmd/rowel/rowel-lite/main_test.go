package main

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// dependencies returns the words that a template of `go list` prints for the program's packages.
func dependencies(t *testing.T, template string) []string {
	t.Helper()
	out, err := exec.Command("go", "list", "-tags=urfave_cli_no_docs", "-deps", "-f", template, ".").Output()
	if err != nil || len(out) == 0 {
		t.Fatalf("go list: %v", err)
	}
	return slices.Compact(slices.Sorted(strings.FieldsSeq(string(out))))
}

func TestImportsNoHeavyPackage(t *testing.T) {
	heavy := regexp.MustCompile(`^(encoding/(gob|xml)|html/template|net/rpc|expvar|go/parser)$|` +
		`klauspost/compress/(zstd|flate)$|descriptorpb$|rowel/core/(api|agent|config|consensus|controller|plugin|state)$`)
	for _, name := range dependencies(t, "{{.ImportPath}}") {
		if heavy.MatchString(name) {
			t.Errorf("rowel-lite imports %s, which every sbatch would initialize", name)
		}
	}
}

func TestLinksOnlyMeasuredModules(t *testing.T) {
	measured := strings.Fields(`connectrpc.com/connect google.golang.org/protobuf
		golang.org/x/sync golang.org/x/sys golang.org/x/term golang.org/x/text
		rowelhq/rowel agext/levenshtein cenkalti/backoff/v5 fatih/color google/renameio/v2 hashicorp/go-hclog
		klauspost/compress mattn/go-colorable mattn/go-isatty moby/sys/userns ncruces/go-strftime urfave/cli/v2
		hashicorp/yamux xrash/smetrics`)
	for _, module := range dependencies(t, "{{with .Module}}{{.Path}}{{end}}") {
		if !slices.Contains(measured, strings.TrimPrefix(module, "github.com/")) {
			t.Errorf("rowel-lite links %s: avoid it, or check its cost with GODEBUG=inittrace=1 and list it here", module)
		}
	}
}
