package plugincmd

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/view"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/scripts"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
)

const scriptTestSuffix = "_test.lua"

// useScript completes a command for the script at path, and installs its module if the cluster lacks it.
func useScript(c *cli.Context, client *api.Client, path string, cmd *core.ActivatePlugin) error {
	script, err := scripts.Read(path, scripts.Name(path))
	if err != nil {
		return err
	}
	config, err := script.AddTo([]byte(cmd.Config))
	if err != nil {
		return err
	}
	ref, module, err := script.Plugin(c)
	if err != nil {
		return err
	}
	cmd.Plugin, cmd.Config = ref, string(config)
	list, err := client.Plugins(c.Context)
	if err != nil || slices.ContainsFunc(list.Plugins, func(p *core.Plugin) bool { return p.Ref() == ref }) {
		return err
	}
	if c.IsSet("grant") || !slices.ContainsFunc(list.Plugins, func(p *core.Plugin) bool { return p.Name == ref.Name }) { // it keeps none
		if err := checkGrants(script.Grants, cmd); err != nil {
			return err
		}
	}
	_, _, err = client.InstallPlugin(c.Context, module, "", "", func(int) {})
	return err
}

// scriptTests returns the Lua test files that an argument of plugin test stands for. It returns none for a Go module or
// a Rust crate.
func scriptTests(path string) (tests []string, _ error) {
	if scripts.Is(path) {
		return []string{strings.TrimSuffix(strings.TrimSuffix(path, scriptTestSuffix), ".lua") + scriptTestSuffix}, nil
	}
	entries, _ := os.ReadDir(path) // the build reports an error
	hasScript := false
	for _, entry := range entries {
		name := entry.Name()
		if name == "go.mod" || name == "Cargo.toml" {
			return nil, nil
		}
		hasScript = hasScript || scripts.Is(name)
		if strings.HasSuffix(name, scriptTestSuffix) && !strings.HasPrefix(name, ".") {
			tests = append(tests, filepath.Join(path, name))
		}
	}
	if hasScript && len(tests) == 0 {
		return nil, core.Errorf(core.Invalid, "no tests in %s: put those of NAME.lua in NAME%s", path, scriptTestSuffix)
	}
	return tests, nil
}

// testScripts runs each test file against the script of its name.
func testScripts(w io.Writer, tests []string) error {
	total, failed := 0, 0
	for _, test := range tests {
		path := strings.TrimSuffix(test, scriptTestSuffix) + ".lua"
		script, err := scripts.Read(path, scripts.Name(path))
		if err != nil {
			return err
		}
		files, err := scripts.ReadFiles(test)
		if err != nil {
			return err
		}
		results, err := script.Test(filepath.Base(test), files)
		if err != nil {
			return core.Errorf(core.Invalid, "%w", err)
		}
		for _, result := range results {
			total++
			if result.Err == nil {
				fmt.Fprintf(w, "ok    %s: %s\n", scripts.Name(path), view.Printable(result.Name))
				continue
			}
			failed++
			fmt.Fprintf(w, "FAIL  %s: %s\n", scripts.Name(path), view.Printable(result.Name))
			for _, line := range append(result.Printed, result.Err.Error()) {
				fmt.Fprintf(w, "      %s\n", view.Printable(oneLine(line)))
			}
		}
	}
	if failed > 0 {
		return core.Errorf(core.Invalid, "%d of %d tests failed", failed, total)
	}
	return nil
}
