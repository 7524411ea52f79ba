package backupcmd

import (
	"archive/zip"
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"filippo.io/age"
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/devtest"
	"github.com/rowelhq/rowel/core"
)

// clusterWithKeyFile returns a cluster whose backup.public_key_file does not exist yet.
func clusterWithKeyFile(t *testing.T) (c *devtest.Cluster, publicKeyFile string) {
	publicKeyFile = filepath.Join(t.TempDir(), "recovery.pub")
	return devtest.Start(t, "cpus = 2\n}\nbackup {\npublic_key_file = \""+publicKeyFile+`"`), publicKeyFile
}

// encryptedCluster returns a cluster with the failed job 1 and the held job 2, its backup and its recovery key.
func encryptedCluster(t *testing.T) (c *devtest.Cluster, backup, key string) {
	c, publicKeyFile := clusterWithKeyFile(t)
	key = prints(t, c, "# Store [^\n]*\nAGE-SECRET-KEY-\\w+\n", "keygen", publicKeyFile)
	_ = c.Command("submit", "--wait", "--wrap=exit 3 # hunter2").Run()
	c.Rowel("submit", "--hold", "--job-name=hunter2", "--export=ALL,TOKEN=hunter2", "--wrap=true")
	backup = filepath.Join(c.Dir, "saved")
	prints(t, c, `Saved .*: 2 jobs, 1 nodes, 0 plugins, 1 records of history, all encrypted; .*`, "save", backup)
	return c, backup, key
}

func entriesOf(t *testing.T, path string) map[string][]byte {
	t.Helper()
	archive, err := zip.OpenReader(path)
	if err != nil {
		t.Fatal(err)
	}
	defer archive.Close()
	entries := map[string][]byte{}
	for _, file := range archive.File {
		entry, err := file.Open()
		if err == nil {
			entries[file.Name], err = io.ReadAll(entry)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return entries
}

func TestOnlyTheManifestIsReadableWithoutAKey(t *testing.T) {
	c, backup, key := encryptedCluster(t)
	identities, err := age.ParseIdentities(strings.NewReader(key))
	snapshot := filepath.Join(c.Dir, "snapshot")
	if result := c.Execute(Snapshot(), "", "save", snapshot); err != nil || result.Err != nil {
		t.Fatal(err, result)
	}
	for path, count := range map[string]int{backup: 3, snapshot: 2} {
		entries := entriesOf(t, path)
		if len(entries) != count || bytes.Contains(entries[manifestName], []byte("hunter2")) {
			t.Errorf("%s has %d entries, and the manifest %s", path, len(entries), entries[manifestName])
		}
		delete(entries, manifestName)
		for name, entry := range entries {
			if _, err := age.Decrypt(bytes.NewReader(entry), identities...); err != nil {
				t.Errorf("age cannot open %s of %s: %v", name, path, err)
			}
		}
		summary := prints(t, c, `File .*format 3\n.*Checksum +valid.*1 PENDING, 1 FAILED; the next job ID is 3\n.*Encrypted [^\n]*\n`, "inspect", path)
		if got := c.Execute(Backup(), key, "inspect", "--key-file=-", path); got.Err != nil || got.Stdout != summary {
			t.Errorf("with the key: %+v\nwithout: %s", got, summary)
		}
		c.Rowel("cancel", "2")
		prints(t, c, `Restored \S+: 2 jobs; the next job ID is 3\n`, "restore", path) // it needs no key
	}
}

func TestAnotherClusterNeedsTheRecoveryKey(t *testing.T) {
	lost, backup, key := encryptedCluster(t)
	c := devtest.Start(t, "cpus = 2")
	other := prints(t, c, ".*", "keygen", filepath.Join(c.Dir, "other.pub"))
	for stdin, want := range map[string]string{"": "recovery key required", other: "wrong recovery key", "typo": "invalid recovery key"} {
		if err := c.Execute(Backup(), stdin, "restore", "--foreign", backup).Err; err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
	if _, err := VerifyBackup(backup, func() (string, error) { return other, nil }); core.KindOf(err) != core.Denied {
		t.Errorf("a trial with another key gives %v", err)
	}
	if summary, err := VerifyBackup(backup, nil); err != nil || len(summary.Controllers) != 1 {
		t.Errorf("without a key: %+v, %v", summary, err)
	}
	if result := c.Execute(Backup(), key, "restore", "--foreign", "--dry-run", backup); result.Err != nil {
		t.Errorf("with the key on standard input: %+v", result)
	}
	result := c.Execute(Backup(), lost.ReadFile("saved"), "restore", "--foreign", "--skip-jobs=100", "--key-file", c.WriteFile("key", key), "-")
	if result.Err != nil || !strings.Contains(result.Stdout, "2 jobs; the next job ID is 103") {
		t.Fatalf("from a pipe: %+v", result)
	}
	if script := c.Rowel("sacct", "--batch-script", "--jobs=1"); !strings.Contains(script, "hunter2") {
		t.Errorf("the stored script is %q", script)
	}
}

func TestCorruptEncryptedBackupIsFoundWithoutAKey(t *testing.T) {
	c, backup, _ := encryptedCluster(t)
	entries := entriesOf(t, backup)
	for _, changed := range []string{encryptedStateName, encryptedHistoryName} {
		for _, isMissing := range []bool{false, true} {
			var file bytes.Buffer
			archive := zip.NewWriter(&file) // so that the archive's own checksums are valid
			for name, contents := range entries {
				if name == changed && isMissing {
					continue
				}
				if name == changed {
					contents = contents[:len(contents)-1]
				}
				entry, _ := archive.Create(name)
				_, _ = entry.Write(contents)
			}
			_ = archive.Close()
			err := c.Execute(Backup(), file.String(), "inspect", "-").Err
			if core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), changed) {
				t.Errorf("%s, missing %t: %v", changed, isMissing, err)
			}
		}
	}
}

func TestBackupIsEncryptedOnlyForAValidRecoveryKey(t *testing.T) {
	c, publicKeyFile := clusterWithKeyFile(t)
	backup := filepath.Join(c.Dir, "saved")
	prints(t, c, `[^\n]*not encrypted: the controller has no recovery key in [^\n]*\nSaved .*`, "save", backup)
	prints(t, devtest.Start(t, "cpus = 2"), ".*Restored .*", "restore", "--foreign", backup)

	key := prints(t, c, ".*", "keygen", publicKeyFile)
	if err := c.Execute(Backup(), "", "keygen", publicKeyFile).Err; core.KindOf(err) != core.Conflict {
		t.Errorf("replacing a key gives %v", err)
	}
	if err := os.WriteFile(publicKeyFile, []byte(key), 0o600); err != nil {
		t.Fatal(err)
	}
	result := c.Execute(Backup(), "", "save", "-")
	if result.Err == nil || result.Stdout != "" || strings.Contains(result.Err.Error(), "AGE-SECRET") {
		t.Errorf("with the secret half in place of the public one: %+v", result)
	}
}

func TestRedirectedOutputIsPrivate(t *testing.T) {
	c := devtest.Start(t, "cpus = 2")
	for name, args := range map[string][]string{
		"backup":   {"backup", "save", "--address", c.Address, "-"},
		"snapshot": {"snapshot", "save", "--address", c.Address, "-"},
		"key":      {"backup", "keygen", filepath.Join(c.Dir, "pub")},
	} {
		file, err := os.Create(filepath.Join(c.Dir, name))
		if err != nil || file.Chmod(0o644) != nil {
			t.Fatal(err)
		}
		app := cli.App{Commands: []*cli.Command{Backup(), Snapshot()}, Writer: file, ErrWriter: io.Discard, ExitErrHandler: func(*cli.Context, error) {}}
		if err := app.RunContext(t.Context(), append([]string{"rowel"}, args...)); err != nil || file.Close() != nil {
			t.Fatal(err)
		}
	}
	c.Rowel("backup", "save", "--pipe", `cat >"$1"`, "piped")
	for _, name := range []string{"backup", "snapshot", "key", "piped"} {
		if info, err := os.Stat(filepath.Join(c.Dir, name)); err != nil || info.Mode() != 0o600 || info.Size() == 0 {
			t.Errorf("%s: %v, %v", name, info.Mode(), err)
		}
	}
}

func TestKeepDeletesOnlyOlderBackupsAndOnlyAfterASave(t *testing.T) {
	c, dir := devtest.Start(t, "cpus = 2"), t.TempDir()
	kept := []string{"daily-2998-01-01T000000Z.backup", "daily-mine.backup", "login.json"}
	for _, name := range append([]string{"daily-2001-01-01T000000Z.backup", "daily-2002-01-01T000000Z.backup"}, kept...) {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	names := func() (all []string) {
		entries, _ := os.ReadDir(dir)
		for _, entry := range entries {
			all = append(all, entry.Name())
		}
		return all
	}
	for _, flag := range []string{"--keep=0", "--pipe=cat", "--address=unix:" + filepath.Join(c.Dir, "none")} {
		if err := c.Execute(Backup(), "", "save", "--keep=1", "--retry-timeout=10ms", flag, dir).Err; err == nil || len(names()) != 5 {
			t.Errorf("%s gives %v, and leaves %q", flag, err, names())
		}
	}
	prints(t, c, "Saved .*", "save", "--keep=2", dir)
	if got := names(); len(got) != 4 || !slices.Equal(got[1:], kept) {
		t.Fatalf("the directory has %q", got)
	}
	prints(t, c, ".*Checksum +valid.*", "inspect", filepath.Join(dir, names()[0]))
}

func TestSaveFailsIfTheRecoveryKeyIsGone(t *testing.T) {
	c, publicKeyFile := clusterWithKeyFile(t)
	prints(t, c, ".*", "keygen", publicKeyFile)
	prints(t, c, "Saved .*", "save", filepath.Join(c.Dir, "first"))
	if err := os.Remove(publicKeyFile); err != nil {
		t.Fatal(err)
	}
	if result := c.Execute(Backup(), "", "save", "-"); core.KindOf(result.Err) != core.Conflict {
		t.Errorf("a save without the key gives %v", result.Err)
	}
}

func TestSaveReplacesNoLink(t *testing.T) {
	c, _ := clusterWithKeyFile(t)
	link, target := filepath.Join(c.Dir, "latest"), filepath.Join(c.Dir, "target")
	if err := errors.Join(os.WriteFile(target, nil, 0o600), os.Symlink(target, link)); err != nil {
		t.Fatal(err)
	}
	result := c.Execute(Backup(), "", "save", link)
	if _, err := os.Readlink(link); err != nil || result.Err == nil {
		t.Errorf("the save gives %v, and the link %v", result.Err, err)
	}
}
