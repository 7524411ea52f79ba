package recovery

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/pki"
)

// machine is the root directory of a controller. ROOT in a text stands for it.
type machine struct {
	*testing.T
	root string
}

const baseConfig = `shared_settings = true
tls {
  ca     = "ROOT/etc/rowel/tls/ca.pem"
  cert   = "ROOT/etc/rowel/tls/own.pem"
  key    = "ROOT/etc/rowel/tls/own.key"
  ca_key = "ROOT/etc/rowel/tls/ca.key"
}
`

func newMachine(t *testing.T) machine {
	m := machine{T: t, root: t.TempDir()}
	cert, key, err := pki.NewAuthority("prod", time.Now(), 24*time.Hour)
	must(t, err)
	m.write("etc/rowel/tls/ca.pem", string(cert))
	m.write("etc/rowel/tls/ca.key", string(key))
	m.write("etc/rowel/join/recovery.pub", "")
	m.write("etc/rowel/config.hcl", baseConfig)
	return m
}

func (m machine) path(name string) string { return filepath.Join(m.root, name) }

func (m machine) write(name, text string) {
	must(m.T, os.MkdirAll(filepath.Dir(m.path(name)), 0o700), os.WriteFile(m.path(name), []byte(strings.ReplaceAll(text, "ROOT", m.root)), 0o600))
}

func (m machine) collect(settings string) []File {
	files, err := Collect(m.path("etc/rowel"), strings.ReplaceAll(settings, "ROOT", m.root))
	must(m.T, err)
	return files
}

// lacks marks the required files with an exclamation mark.
func (m machine) lacks(settings string) string {
	var all []string
	for _, lack := range Lacks(m.path("etc/rowel"), m.collect(settings)) {
		if lack.IsRequired {
			lack.Path += "!"
		}
		all = append(all, strings.TrimPrefix(lack.Path, m.root))
	}
	return strings.Join(all, " ")
}

func TestEachConfiguredFileIsSavedOrNamed(t *testing.T) {
	const dropIn = "etc/systemd/system/rowel-controller.service.d/db.conf"
	for name, test := range map[string]struct {
		edit     func(machine)
		settings string
		want     string
	}{
		"as set up": {},
		"a linked directory": {edit: func(m machine) {
			must(t, os.Rename(m.path("etc/rowel/tls"), m.path("keys")), os.Symlink(m.path("keys"), m.path("etc/rowel/tls")),
				os.Symlink(".", m.path("keys/loop")), os.Symlink("/", m.path("etc/rowel/everything")))
		}},
		"a broken link": {want: "/etc/rowel/tls/ca.key!", edit: func(m machine) {
			must(t, os.Remove(m.path("etc/rowel/tls/ca.key")), os.Symlink("gone", m.path("etc/rowel/tls/ca.key")))
		}},
		"a key elsewhere": {want: "/etc/rowel-keys/ca.key!", edit: func(m machine) {
			m.write("etc/rowel/config.hcl", strings.Replace(baseConfig, "rowel/tls/ca.key", "rowel/../rowel-keys/ca.key", 1))
		}},
		"shared programs": {want: "/opt/mail /opt/reboot", settings: `mail { program = "ROOT/opt/mail" }
			command "a" { argv = ["ROOT/opt/reboot"] }
			command "b" { argv = ["ROOT/opt/reboot"] }
			command "c" { argv = ["/usr/bin/true"] }`},
		"kept elsewhere": {want: "/optional/mail", settings: `mail { program = "ROOT/optional/mail" }
			command "a" { argv = ["ROOT/opt/reboot"] }
			backup { kept_elsewhere = ["ROOT/opt"] }`},
		"a password": {want: "/srv/pgpass! /var/lib/rowel/.pgpass", settings: "accounting {\npostgres { dsn = \"host=db passfile=ROOT/srv/pgpass\" }\n}"},
		"a drop-in": {want: "/srv/pgpass! /etc/default/rowel", edit: func(m machine) {
			m.write("etc/rowel/db.key", "")
			m.write(dropIn, "[Service]\n#Environment=PGPASSFILE=ROOT/old\nEnvironment=\"PGPASSFILE=ROOT/srv/pgpass\" PGSSLKEY=ROOT/etc/rowel/db.key\n"+
				"EnvironmentFile=-ROOT/etc/default/rowel\n")
		}},
		"an invalid file": {edit: func(m machine) { m.write("etc/rowel/config.hcl", "{") }},
	} {
		m := newMachine(t)
		if test.edit != nil {
			test.edit(m)
		}
		if got := m.lacks(test.settings); got != test.want {
			t.Errorf("%s: it lacks %q, want %q", name, got, test.want)
		}
	}
}

func TestDropInsAndSpecialModesAreSaved(t *testing.T) {
	m := newMachine(t)
	secret, public, err := NewKey()
	m.write("key.pub", public)
	m.write("etc/systemd/system/rowel-backup.timer.d/hourly.conf", "[Timer]\n")
	m.write("etc/systemd/system/sshd.service.d/other.conf", "")
	must(t, err, os.Chmod(m.path("etc/rowel/tls"), 0o750|fs.ModeSetgid|fs.ModeSticky))
	sealed, err := Seal(m.collect("# shared"), m.path("key.pub"))
	must(t, err)
	files, err := Unseal(backupWith(t, EntryName, sealed), func() (string, error) { return secret, nil })
	must(t, err)
	var got []string
	for _, file := range files {
		got = append(got, fmt.Sprint(file.Path, " ", file.Mode))
	}
	for _, want := range []string{"tls dgtrwxr-x---", UnitsName + "/rowel-backup.timer.d/hourly.conf -rw-------", SettingsName + " -rw-------"} {
		if !slices.Contains(got, want) || len(got) != 9 {
			t.Errorf("got %q, want %q among 9", got, want)
		}
	}
}

func TestTrialFindsWhatWouldStopARebuild(t *testing.T) {
	_, otherKey, _ := pki.NewAuthority("prod", time.Now(), time.Hour)
	for name, test := range map[string]struct {
		edit  func(machine)
		after time.Duration
		want  string
	}{
		"complete":         {edit: func(machine) {}},
		"no CA key":        {edit: func(m machine) { must(t, os.Remove(m.path("etc/rowel/tls/ca.key"))) }, want: "ca.key (tls.ca_key)"},
		"another CA's key": {edit: func(m machine) { m.write("etc/rowel/tls/ca.key", string(otherKey)) }, want: "not the key"},
		"an expired CA":    {edit: func(machine) {}, after: 48 * time.Hour, want: "has expired"},
		"a typo":           {edit: func(m machine) { m.write("etc/rowel/config.hcl", "nmae = 1") }, want: "nmae"},
		"no file":          {edit: func(m machine) { must(t, os.Remove(m.path("etc/rowel/config.hcl"))) }, want: "it has no"},
		"a key that is kept elsewhere": {edit: func(m machine) {
			m.write("etc/rowel/config.hcl", strings.Replace(baseConfig, "etc/rowel/tls/ca.key", "vault/ca.key", 1)+`backup { kept_elsewhere = ["ROOT/vault"] }`)
		}},
	} {
		m := newMachine(t)
		test.edit(m)
		_, err := Try(m.path("etc/rowel"), m.collect(""), time.Now().Add(test.after))
		if (err == nil) != (test.want == "") || (err != nil && (core.KindOf(err) != core.Invalid || !strings.Contains(err.Error(), test.want))) {
			t.Errorf("%s: got %v, want %q", name, err, test.want)
		}
	}
}

func FuzzDropIn(f *testing.F) {
	f.Add("Environment=\"PGPASSFILE=/a b\" PGSSLKEY=/c\nEnvironmentFile=-/d")
	f.Fuzz(func(t *testing.T, text string) {
		for _, file := range filesOfDropIn(File{Contents: []byte(text)}) {
			if !filepath.IsAbs(file.Path) || !strings.Contains(text, file.Path) {
				t.Errorf("%q names %q", text, file.Path)
			}
		}
	})
}
