package config_test

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"github.com/rowelhq/rowel/core/config"
)

func TestLoadReadsFilesAsWindowsSavesThem(t *testing.T) {
	for _, saved := range []encoding.Encoding{unicode.UTF8BOM, unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)} {
		file, err := saved.NewEncoder().Bytes([]byte("data_dir = \"/srv/café\"\r\n"))
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(t.TempDir(), "config.hcl")
		if err := os.WriteFile(path, file, 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := config.Load(path)
		if err != nil {
			t.Fatalf("%v: %v", saved, err)
		}
		if c.DataDir != "/srv/café" {
			t.Errorf("%v: data_dir is %q", saved, c.DataDir)
		}
	}
}
