package raftcmd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/recovery"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestSaveSealsTheConfigurationOrSaysWhyNot(t *testing.T) {
	testenv.Root(t, "seal the configuration")
	const controller = "cluster = \"prod\"\ntls {\nca = \"DIR/ca\"\ncert = \"DIR/c\"\nkey = \"DIR/k\"\nca_key = \"DIR/ca.key\"\n}\n"
	const programs = "mail { program = \"DIR/../mail\" }\ncommand \"of-nodes\" { argv = [\"/nonexistent\"] }\n"
	for name, test := range map[string]struct {
		config, shared string
		without        string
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
		shared := core.SharedSettings{Version: uint64(min(len(test.shared), 1)), Text: strings.ReplaceAll(test.shared, "DIR", dir)}
		saved, err := readConfig(dir, "prod", shared, test.unreadable)
		isNamed := len(saved.lacks) == min(len(test.lacks), 1) && strings.Contains(strings.Join(saved.lacks, ""), test.lacks)
		if !errors.Is(err, test.unreadable) || (saved.sealed != nil) != test.isSealed || !isNamed {
			t.Errorf("%s: %d bytes that lack %q, %v", name, len(saved.sealed), saved.lacks, err)
		}
	}
}
