package e2e

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// TestManualExamples follows each page of the manual from top to bottom, on a new cluster.
// test/README.md describes the blocks and markers. test/structure checks that all HCL is valid.
func TestManualExamples(t *testing.T) {
	t.Parallel()
	for _, page := range manualPages(t, "../..") {
		t.Run(strings.TrimPrefix(page, "../../"), func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(page)
			if err != nil {
				t.Fatal(err)
			}
			examples, err := parseExamples(string(text))
			if err != nil {
				t.Fatal(err)
			}
			if !slices.ContainsFunc(examples, manualExample.runs) {
				return
			}
			testenv.Root(t, "follow the manual as an administrator")
			shell := newManualShell(t, examples, manualVersions{repository: "../..", commands: rowel, daemons: rowel})
			for _, example := range examples {
				shell.follow(example)
			}
		})
	}
}

// manualPages returns README.md and the pages below docs, without the generated ones and the decision records.
func manualPages(t *testing.T, tree string) []string {
	pages := []string{tree + "/README.md"}
	err := filepath.WalkDir(tree+"/docs", func(path string, _ fs.DirEntry, err error) error {
		if path == tree+"/docs/decisions" || path == tree+"/docs/reference" {
			return fs.SkipDir
		}
		if filepath.Ext(path) == ".md" {
			pages = append(pages, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return pages
}

func TestManualRefusesBlocksThatItCannotFollow(t *testing.T) {
	t.Parallel()
	for page, want := range map[string]string{
		"```\nsinfo\n```\n":                               "unknown language",
		"```shell\nsinfo\n```\n":                          "unknown language",
		"```sh\nsinfo\n":                                  "is not closed",
		"<!-- skip: yes -->\n```sh\nsinfo\n```\n":         "unknown marker",
		"<!-- needs: luck -->\n```sh\nsinfo\n```\n":       "unknown need",
		"<!-- needs: systemd -->\nText.\n":                "no block follows",
		"<!-- prints: idle -->\n```text\nsinfo\n```\n":    "only for an sh block",
		"<!-- daemon: agent -->\n```sh\nsinfo\n```\n":     "only for an hcl block",
		"```bash\nsinfo\n```\n":                           "has no name",
		"```json\n{\n```\n":                               "invalid JSON",
		"```console\nsinfo\n```\n":                        "must begin with a prompt",
		"```sh\nrowel export > /etc/rowel/x\n```\n":       "outside the test",
		"1. Run:\n   ```sh\n   ssh n1 true\n   ```\n":     "outside the test",
		"```console\n$ rowel login ctl-1:6817\n```\n":     "outside the test",
		"Save `a.sh`:\n\n```bash\nsystemctl stop\n```\n":  "outside the test",
		"```sh\nsbatch job.sh\nsleep 1\nsqueue -h\n```\n": "depends on timing",
	} {
		if _, err := parseExamples(page); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", page, err, want)
		}
	}
}

func TestManualComparesShownOutput(t *testing.T) {
	t.Parallel()
	const printed = "JOBID  STATE\n    1  RUNNING\n\n    2  PENDING\n"
	for shown, want := range map[string]bool{
		"JOBID STATE\n1 RUNNING\n2 PENDING\n": true,
		"JOBID ...\n... RUNNING\n2 P...\n":    true,
		"...\n2 PENDING\n...\n":               true,
		"JOBID STATE\n1 RUNNING\n":            false,
		"JOBID ...\n2 PENDING\n":              false,
		"...\n2 RUNNING\n":                    false,
		"":                                    false,
	} {
		if got := showsOutput(shown, printed); got != want {
			t.Errorf("%q: got %v, want %v", shown, got, want)
		}
	}
}
