package client

import (
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// An allowlist keeps out wazero, bbolt, raft and the agent, and also the server's future dependencies.
func TestClientHasNoServerDependencies(t *testing.T) {
	const rowel = "github.com/rowelhq/rowel"
	packages := strings.Fields(`core core/api/client core/api/internal/rpc core/cluster core/inputfile
		core/internal/batchdelay core/internal/feature core/internal/localsock core/internal/retry core/pki core/wire core/wire/wireconnect
		core/internal/nameservice core/internal/quoting core/internal/usergroups`)
	modules := strings.Fields(`connectrpc.com/connect google.golang.org/protobuf github.com/cenkalti/backoff/v5
		github.com/hashicorp/go-hclog github.com/fatih/color github.com/mattn/go-colorable github.com/mattn/go-isatty
		golang.org/x/sys golang.org/x/text github.com/agext/levenshtein`)
	list := exec.Command("go", "list", "-deps", "-f", "{{if .Module}}{{.Module.Path}} {{.ImportPath}}{{end}}")
	list.Stderr = t.Output()
	out, err := list.Output()
	if err != nil || len(out) == 0 {
		t.Fatalf("go list printed %q: %v", out, err)
	}
	for line := range strings.Lines(string(out)) {
		module, path, _ := strings.Cut(strings.TrimSpace(line), " ")
		if !slices.Contains(modules, module) && !slices.Contains(packages, strings.TrimPrefix(path, rowel+"/")) {
			t.Errorf("the client depends on %s: move the code it needs to a package without that import", path)
		}
	}
}
