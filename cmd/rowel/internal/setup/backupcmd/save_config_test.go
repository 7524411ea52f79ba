package backupcmd

import (
	"errors"
	"flag"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestOnlyScheduledBackupsToAFileTakeTheConfiguredPipe(t *testing.T) {
	testenv.Root(t, "read the configured pipe")
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "config.hcl"), []byte(`backup { pipe = "ship" }`), 0o600); err != nil {
		t.Fatal(err)
	}
	for args, want := range map[string]string{"-every=1h f": "ship", "f": "", "-every=1h -": "", "-every=1h -pipe=own f": "own"} {
		flags := flag.NewFlagSet("", flag.PanicOnError)
		flags.String("pipe", "", "")
		flags.Duration("every", 0, "")
		_ = flags.Parse(strings.Fields(args))
		if got := pipeOf(cli.NewContext(nil, flags, nil), flags.Arg(0), dir); got != want {
			t.Errorf("%s: got %q, want %q", args, got, want)
		}
	}
}

func TestBackupKeepsTheListOfWhatItLacks(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "backup"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	saved := &backupContents{lacks: []string{"/srv/ca.key (tls.ca_key)"}}
	w, err := beginBackup(file, saved, nil, unreadableSnapshot(wire.FeatureLevel+1), []byte("sealed"))
	if err := errors.Join(err, w.beginHistory(), w.finish()); err != nil {
		t.Fatal(err)
	}
	contents, err := inspectFile(file, io.Discard)
	text := snapshotText(toSnapshotOutput("backup", 1, contents))
	for _, want := range []string{"format 2\n", "Config    /etc/rowel", "Lacks     /srv/ca.key (tls.ca_key)\n"} {
		if err != nil || !strings.Contains(text, want) || contents.format != plainFormat {
			t.Errorf("got %q, want %q: %v", text, want, err)
		}
	}
}

func TestSaveSealsTheConfigurationOrSaysWhyNot(t *testing.T) {
	testenv.Root(t, "seal the configuration")
	const controller = "cluster = \"prod\"\ntls {\nca = \"DIR/ca\"\ncert = \"DIR/c\"\nkey = \"DIR/k\"\nca_key = \"DIR/ca.key\"\n}\n"
	const programs = "mail { program = \"DIR/../mail\" }\ncommand \"of-nodes\" { argv = [\"/nonexistent\"] }\n"
	for name, test := range map[string]struct {
		config, shared string
		without, link  string
		unreadable     error
		isSealed       bool
		lacks          string
	}{
		"a cluster without init":      {},
		"a backup host":               {shared: "#", lacks: "only root on a controller"},
		"one that is accepted":        {shared: `backup { kept_elsewhere = ["DIR"] }`},
		"and locally":                 {shared: "#", without: "join/recovery.pub", config: controller + `backup { kept_elsewhere = ["DIR"] }`},
		"another cluster's machine":   {shared: "#", config: strings.Replace(controller, "prod", "test", 1), lacks: "only root on a controller"},
		"a controller":                {config: controller, isSealed: true},
		"without a recovery key":      {config: controller, without: "join/recovery.pub", lacks: "has no recovery key"},
		"without its CA key":          {config: controller, without: "ca.key", isSealed: true, lacks: "ca.key (tls.ca_key)"},
		"with programs":               {config: controller + programs, isSealed: true, lacks: "mail (mail.program)"},
		"in a pipeline":               {config: controller + `backup { pipe = "gzip|DIR/../ship $1 DIR/../mail" }`, isSealed: true, lacks: "ship (backup.pipe)"},
		"behind sudo":                 {config: controller + `command "a" { argv = ["/usr/bin/sudo", "timeout", "9", "DIR/../ship"] }`, isSealed: true, lacks: "ship"},
		"in a shell's command":        {config: controller + `command "a" { argv = ["/bin/sh", "-c", "exec python3 DIR/../mail"] }`, isSealed: true, lacks: "mail"},
		"with a linked directory":     {config: controller, link: "hooks", isSealed: true, lacks: "hooks (a link to a directory)"},
		"that is kept elsewhere":      {config: controller + `backup { kept_elsewhere = ["DIR/hooks"] }`, link: "hooks", isSealed: true},
		"with an invalid file":        {config: "{", isSealed: true},
		"without the shared settings": {config: controller, unreadable: errors.New("no leader")},
	} {
		dir := filepath.Join(t.TempDir(), "rowel")
		_, public, _ := recovery.NewKey()
		files := map[string]string{"join/recovery.pub": public, "ca": "", "ca.key": "", "tls/ca.pem": "", "tls/ca.key": "", "../mail": ""}
		if test.config != "" {
			files["config.hcl"] = strings.ReplaceAll(test.config, "DIR", dir)
		}
		delete(files, test.without)
		for file, text := range files {
			path := filepath.Join(dir, file)
			if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		_ = os.WriteFile(filepath.Join(dir, "../ship"), nil, 0o700)
		if test.link != "" {
			_ = os.Symlink(t.TempDir(), filepath.Join(dir, test.link))
		}
		shared := core.SharedSettings{Version: uint64(min(len(test.shared), 1)), Text: strings.ReplaceAll(test.shared, "DIR", dir)}
		saved, err := readConfig(dir, "prod", shared, test.unreadable)
		if isOfController := test.isSealed || test.lacks == "has no recovery key"; saved.isOfController != isOfController {
			t.Errorf("%s: it is of a controller: %t", name, saved.isOfController)
		}
		isNamed := len(saved.lacks) == min(len(test.lacks), 1) && strings.Contains(strings.Join(saved.lacks, ""), test.lacks)
		if !errors.Is(err, test.unreadable) || (saved.sealed != nil) != test.isSealed || !isNamed {
			t.Errorf("%s: %d bytes that lack %q, %v", name, len(saved.sealed), saved.lacks, err)
		}
	}
}
