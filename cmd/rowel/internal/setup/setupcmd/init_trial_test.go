package setupcmd

import (
	"archive/zip"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
)

// sealedBackup returns a backup that has only a configuration, without the named file, and its recovery key.
func sealedBackup(t *testing.T, without string) (path, key string) {
	const config = `cluster = "prod"
name = "ctl-1"
backup { kept_elsewhere = ["/opt/site"] }
tls {
  ca     = "/etc/rowel/ca.pem"
  cert   = "/etc/rowel/own.pem"
  key    = "/etc/rowel/own.key"
  ca_key = "/etc/rowel/ca.key"
}`
	dir := t.TempDir()
	key, public, noKey := recovery.NewKey()
	ca, caKey, noCA := pki.NewAuthority("prod", time.Now(), time.Hour)
	var files []recovery.File
	for name, contents := range map[string][]byte{"config.hcl": []byte(config), "ca.pem": ca, "ca.key": caKey} {
		if name != without {
			files = append(files, recovery.File{Path: name, Contents: contents})
		}
	}
	unwritten := os.WriteFile(filepath.Join(dir, "pub"), []byte(public), 0o600)
	sealed, unsealed := recovery.Seal(files, filepath.Join(dir, "pub"))
	var backup bytes.Buffer
	archive := zip.NewWriter(&backup)
	entry, _ := archive.Create(recovery.EntryName)
	_, _ = entry.Write(sealed)
	path = filepath.Join(dir, "backup")
	if err := errors.Join(noKey, noCA, unwritten, unsealed, archive.Close(), os.WriteFile(path, backup.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	return path, key
}

func TestOptionsOfARebuildRequireRestore(t *testing.T) {
	for _, option := range []string{"--dry-run", "--rerun", "--json"} {
		app := cli.App{Commands: []*cli.Command{Init(nil)}, ExitErrHandler: func(*cli.Context, error) {}}
		// The invalid port keeps a wrongly accepted option from setting this machine up.
		err := app.RunContext(t.Context(), []string{"rowel", "init", "--port", "1", option})
		if err == nil || strings.Contains(err.Error(), "require --restore") == (option == "--json") {
			t.Errorf("%s: got %v", option, err)
		}
	}
}

func TestDryRunTriesTheBackupAndTheKey(t *testing.T) {
	corrupt := core.Errorf(core.Invalid, "corrupt")
	otherKey, _, _ := recovery.NewKey()
	for name, test := range map[string]struct {
		args, without, key string
		verdict            error
		want               []string
	}{
		"complete":        {args: "prod", want: []string{"lacks /opt/mail", "/opt/site", "summary\n", "can rebuild cluster prod"}},
		"as JSON":         {args: "--json", want: []string{`"cluster": "prod"`, `"name": "ctl-1"`, `"joins": []`, "\"lacks\": [\n"}},
		"another cluster": {args: "test", want: []string{"error: ", "it is of cluster prod"}},
		"another key":     {key: otherKey, want: []string{"error: wrong recovery key"}},
		"no CA key":       {without: "ca.key", args: "test", want: []string{"error: ", "cannot rebuild", "tls.ca_key"}},
		"corrupt":         {verdict: corrupt, want: []string{"error: corrupt"}},
	} {
		path, key := sealedBackup(t, test.without)
		if test.key != "" {
			key = test.key
		}
		verify := func(string, func() (string, error)) (recovery.Summary, error) {
			return recovery.Summary{Text: "summary\n", Lacks: []string{"/opt/mail"}}, test.verdict
		}
		var out strings.Builder
		app := cli.App{
			Commands: []*cli.Command{Init(verify)}, Reader: strings.NewReader(key), Writer: &out, ErrWriter: &out,
			ExitErrHandler: func(*cli.Context, error) {},
		}
		if err := app.RunContext(t.Context(), append([]string{"rowel", "init", "--dry-run", "--restore", path}, strings.Fields(test.args)...)); err != nil {
			out.WriteString("error: " + err.Error())
		}
		for _, want := range test.want {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%s: got %q, want %q", name, &out, want)
			}
		}
	}
}
