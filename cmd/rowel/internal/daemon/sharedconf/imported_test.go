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

func readImport(t *testing.T, texts map[string]string) Import {
	t.Helper()
	files := map[string][]byte{}
	for name, text := range texts {
		files[name] = []byte(text)
	}
	return must(ReadImport(files))(t)
}

// importedBlocks returns the blocks of an import on one line.
func importedBlocks(t *testing.T, im Import) string {
	t.Helper()
	_, blocks, _ := strings.Cut(must(im.Replace(""))(t), "win.\n")
	return strings.TrimSpace(strings.TrimSuffix(oneLine(blocks), "}"))
}

func TestImportedBlockHasWhatNodesShareOnce(t *testing.T) {
	const (
		forN1  = "# For the nodes n1\n"
		forN2  = "# For the nodes n2\n"
		serial = "hooks { serial = true }\n"
		cpus   = "agent { cpus = 4 }\n"
	)
	for name, c := range map[string]struct {
		files map[string]string
		want  string
	}{
		"no daemon's file": {files: map[string]string{"agent-1.hcl.orig": "{", "cluster.hcl": "{"}},
		"a common key": {
			files: map[string]string{"agent-1.hcl": forN1 + serial + cpus, "agent-2.hcl": forN2 + serial + cpus},
			want:  `nodes "ALL" { hooks { serial = true } } nodes "n1" { agent { cpus = 4 } } nodes "n2" { agent { cpus = 4 } }`,
		},
		"a key of one kind": {
			files: map[string]string{"agent-1.hcl": forN1 + serial, "agent-2.hcl": forN2},
			want:  `nodes "n1" { hooks { serial = true } }`,
		},
		"dynamic nodes": {
			files: map[string]string{"agent-1.hcl": forN1, "agent-2.hcl": serial},
			want:  `nodes "ALL" { hooks { serial = true } } nodes "n1" { hooks { serial = false } }`,
		},
		"a controller's own keys and secrets": {
			files: map[string]string{slurmimport.ControllerFile: `
				log { level = "warn" }
				mail { program = "/mail" }
				command "resume" {
				  argv = ["/resume"]
				  env  = { TOKEN = "secret" }
				}`},
			want: `controllers { mail { program = "/mail" } }`,
		},
	} {
		if got := importedBlocks(t, readImport(t, c.files)); got != c.want {
			t.Errorf("%s: got %s", name, got)
		}
	}
	if _, err := ReadImport(map[string][]byte{"agent-1.hcl": []byte("{")}); err == nil {
		t.Error("a broken file is accepted")
	}
}

func TestOtherKeysAreAddedUnlessANodeHasThem(t *testing.T) {
	im := readImport(t, map[string]string{"agent-1.hcl": "# For the nodes n1\nlog { level = \"warn\" }\nhooks { serial = true }"})
	if got := oneLine(must(im.AddOthers(""))(t)); got != `nodes "ALL" { log { level = "warn" } }` {
		t.Errorf("got %s", got)
	}
	const own = "nodes \"n1\" {\nlog { level = \"debug\" }\n}\n"
	if got := must(im.AddOthers(own))(t); got != own {
		t.Errorf("got %s", got)
	}
}

func TestSitesOtherValueShadowsAnImportedKey(t *testing.T) {
	im := readImport(t, map[string]string{
		slurmimport.ControllerFile: "mail { program = \"/mail\" }\nlog { level = \"warn\" }",
		"agent-1.hcl":              "# For the nodes n[1-2]\nagent { cpus = 4 }",
	})
	for document, want := range map[string]string{
		`mail { program = "/mail" }`:            "",
		`log { level = "debug" }`:               "",
		`mail { program = "/other" }`:           "mail.program",
		"nodes \"n2\" {\nagent { cpus = 8 }\n}": "agent.cpus",
	} {
		if got := strings.Join(im.Shadowed(parseShared(t, document)), " "); got != want {
			t.Errorf("%s: got %q, want %q", document, got, want)
		}
	}
}
