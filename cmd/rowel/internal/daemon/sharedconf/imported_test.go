package sharedconf

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/core/config"
)

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func TestEveryDaemonGetsItsImportedFileFromTheDocument(t *testing.T) {
	result := must(slurmimport.Import(slurmimport.Input{SlurmConf: "../../migrate/slurmimport/testdata/site/slurm.conf", Port: 6817}))(t)
	files := map[string][]byte{}
	for _, file := range result.Files {
		files[file.Name] = file.Contents
	}
	im := must(ReadImport(files))(t)
	const own = "# mine\nlog { level = \"warn\" }\n"
	document := must(im.AddOthers(must(im.Replace(own))(t)))(t)
	if again := must(im.AddOthers(must(im.Replace(document))(t)))(t); again != document || !strings.HasPrefix(document, own) {
		t.Errorf("a repetition changes the document:\n%s", Diff(1, document, again))
	}
	shared := must(config.ParseShared(SourceName, []byte(document)))(t)
	compare := func(file *config.Config, daemon config.Daemon, name string) {
		got := shared.For(daemon, name)
		for _, key := range append(file.Shareable(daemon), got.Shareable(daemon)...) {
			if key != "log.level" && !file.HasSameValue(got, key) {
				t.Errorf("%s: %s differs from the imported file", name, key)
			}
			isFromPyxis := strings.HasPrefix(key, "containers.")
			if key != "log.level" && !isFromPyxis && !IsImported(key) {
				t.Errorf("no reconfiguration would change %s: add it to importedKeys", key)
			}
		}
	}
	compare(im.controller, config.ControllerDaemon, "ctl")
	for list, file := range im.agents {
		compare(file, config.AgentDaemon, hostsOf(list)[0])
	}
	if len(im.agents) < 2 || len(im.Shadowed(shared)) > 0 {
		t.Errorf("%d kinds of nodes, and the shadowed keys %v", len(im.agents), im.Shadowed(shared))
	}
}

func TestFileWithoutAnImportedBlockKeepsThePresentOne(t *testing.T) {
	const present = "log {}\nimported {\n  mail { program = \"/old\" }\n}\n"
	for next, want := range map[string]string{
		"jobs {}":     "jobs {}\n\nimported {\n  mail { program = \"/old\" }\n}\n",
		"imported {}": "imported {}",
	} {
		if got := must(KeepImport(next, present))(t); got != want {
			t.Errorf("%s: got %q", next, got)
		}
	}
}

func TestChangesImportComparesOnlyThatBlock(t *testing.T) {
	const present = "imported {\n  log { level = \"info\" }\n}\n"
	for next, want := range map[string]bool{
		present + "controllers {}\n":                false,
		"imported {\nlog { level=\"info\" }\n}\n":   false,
		"imported {\nlog { level = \"warn\" }\n}\n": true,
	} {
		if got := ChangesImport(present, next); got != want {
			t.Errorf("%q: got %v", next, got)
		}
	}
}
