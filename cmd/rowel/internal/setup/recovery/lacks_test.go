package recovery

import (
	"errors"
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
		"shared settings that are not followed": {settings: `mail { program = "ROOT/opt/mail" }`, edit: func(m machine) {
			m.write("etc/rowel/config.hcl", strings.Replace(baseConfig, "true", "false", 1))
		}},
		"scripts": {want: "/opt/a.py /log /opt/b /opt/ship /vault", settings: `command "a" { argv = ["/usr/bin/python3.12", "-u", "ROOT/opt/a.py", "ROOT/log"] }
			command "b" { argv = ["/usr/bin/env", "A=/b", "bash", "ROOT/opt/b"] }
			command "c" { argv = ["/usr/bin/tee", "ROOT/log"] }`, edit: func(m machine) {
			m.write("etc/rowel/config.hcl", baseConfig+`backup { pipe = "'ROOT/opt/ship' $1 ROOT/vault" }`)
		}},
		"a pipe to a script": {want: "/opt/ship", edit: func(m machine) {
			m.write("etc/rowel/config.hcl", baseConfig+`backup { pipe = "sh ROOT/opt/ship" }`)
		}},
		"invalid shared settings": {settings: "{"},
		"an invalid file":         {edit: func(m machine) { m.write("etc/rowel/config.hcl", "{") }},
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

func TestCopyOfALinkHasNoMoreReadersThanItsTarget(t *testing.T) {
	for _, test := range []struct{ file, dir, want string }{
		{file: "644 root root", dir: "711 root root", want: "644 root root"},
		{file: "644 root root", dir: "750 root rowel", want: "640 root rowel"},
		{file: "660 root rowel", dir: "750 root rowel", want: "660 root rowel"},
		{file: "640 root users", dir: "750 root rowel", want: "600 root users"},
		{file: "644 root root", dir: "700 rowel rowel", want: "600 rowel root"},
		{file: "640 root rowel", dir: "700 ann rowel", want: "600 root rowel"},
	} {
		var file, dir File
		_, _ = fmt.Sscanf(test.file+" "+test.dir, "%o %s %s %o %s %s", &file.Mode, &file.Owner, &file.Group, &dir.Mode, &dir.Owner, &dir.Group)
		file.restrictBy(dir)
		if got := fmt.Sprintf("%o %s %s", uint32(file.Mode), file.Owner, file.Group); got != test.want {
			t.Errorf("%s in %s: got %s, want %s", test.file, test.dir, got, test.want)
		}
	}

	m := newMachine(t)
	m.write("private/public/secret", "")
	m.write("etc/rowel/plain", "")
	must(t, os.Chmod(m.path("private/public"), 0o755), os.Chmod(m.path("private/public/secret"), 0o644), os.Chmod(m.path("etc/rowel/plain"), 0o644),
		os.Symlink(m.path("private/public/secret"), m.path("etc/rowel/smtp")), os.Symlink(m.path("private"), m.path("etc/rowel/hooks")),
		os.Mkdir(m.path("etc/rowel/"+FormerName), 0o700), os.Symlink("gone", m.path("etc/rowel/broken")))
	files := m.collect("")
	for name, want := range map[string]fs.FileMode{"smtp": 0o600, "plain": 0o644} {
		if got := files[slices.IndexFunc(files, func(file File) bool { return file.Path == name })].Mode; got != want {
			t.Errorf("%s has the mode %v", name, got)
		}
	}
	if got := SkippedLinks(m.path("etc/rowel"), files); !slices.Equal(got, []string{m.path("etc/rowel/hooks")}) {
		t.Errorf("skipped: %q", got)
	}
}

func TestEachLackNamesItsKey(t *testing.T) {
	m := newMachine(t)
	m.write("etc/systemd/system/rowel-controller.service.d/db.conf", "EnvironmentFile=/x/env")
	m.write("etc/rowel/config.hcl", strings.Replace(baseConfig, "ROOT/etc/rowel/tls/ca.pem", "/x/ca", 1)+`join_dir = "/x/join"
		plugins { policy = "/x/policy" }
		mail { program = "/x/mail" }
		reconfigure { slurm_conf = "/x/slurm.conf" }
		oidc {
			issuer = "https://id.example.org"
			audience = "rowel"
		}
		web {
			cert = "/x/1"
			key = "/x/2"
			ca = "/x/3"
			oidc_secret_file = "/x/4"
			jwt_key_file = "/x/5"
			node_cert = "/x/6"
			node_key = "/x/7"
		}`)
	const want = "[/x/ca (tls.ca) /x/policy (plugins.policy) /x/env (EnvironmentFile of rowel-controller.service) /x/mail (mail.program) " +
		"/x/join/recovery.pub (join_dir) /x/slurm.conf (reconfigure.slurm_conf) /x/1 (web.cert) /x/2 (web.key) /x/3 (web.ca) " +
		"/x/4 (web.oidc_secret_file) /x/5 (web.jwt_key_file) /x/6 (web.node_cert) /x/7 (web.node_key)]"
	if got := fmt.Sprint(Lacks(m.path("etc/rowel"), m.collect(""))); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestWhatCannotBeSavedWholeIsAnError(t *testing.T) {
	for name, path := range map[string]string{"a file": "etc/rowel/sub/large", "a drop-in": "etc/systemd/system/rowel-backup.timer.d/large.conf"} {
		m := newMachine(t)
		m.write(path, "")
		m.write("etc/rowel/z", "")
		must(t, os.Truncate(m.path(path), maxBytes+1))
		if _, err := Collect(m.path("etc/rowel"), ""); core.KindOf(err) != core.Invalid {
			t.Errorf("%s that is too large: %v", name, err)
		}
	}
	m := newMachine(t)
	if _, err := Collect(m.path("missing"), ""); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing directory: %v", err)
	}
	if _, err := Seal(m.collect(""), m.path("missing")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing key: %v", err)
	}
	if _, err := Seal(m.collect(""), m.path("etc/rowel/join/recovery.pub")); core.KindOf(err) != core.Invalid {
		t.Errorf("an empty key: %v", err)
	}
}

func TestDropInsAndSpecialModesAreSaved(t *testing.T) {
	m := newMachine(t)
	secret, public, err := NewKey()
	m.write("key.pub", public)
	m.write("etc/systemd/system/rowel-backup.timer.d/hourly.conf", "[Timer]\n")
	m.write("etc/systemd/system/sshd.service.d/other.conf", "")
	m.write("etc/rowel/"+UnitsName+"/left by an earlier version", "")
	must(t, os.Mkdir(m.path("etc/rowel/empty"), 0o700))
	must(t, err, os.Chmod(m.path("etc/rowel/tls"), 0o750|fs.ModeSetgid|fs.ModeSticky))
	sealed, err := Seal(m.collect("# shared"), m.path("key.pub"))
	must(t, err)
	files, err := Unseal(backupWith(t, EntryName, sealed), func() (string, error) { return secret, nil })
	must(t, err)
	var got []string
	for _, file := range files {
		got = append(got, fmt.Sprint(file.Path, " ", file.Mode))
		if isKnown := os.Geteuid() == 0 || file.Path == SettingsName; isKnown && file.Owner+":"+file.Group != "root:root" {
			t.Errorf("%s belongs to %s:%s", file.Path, file.Owner, file.Group)
		}
	}
	for _, want := range []string{"tls dgtrwxr-x---", UnitsName + "/rowel-backup.timer.d/hourly.conf -rw-------", SettingsName + " -rw-------"} {
		if !slices.Contains(got, want) || len(got) != 10 {
			t.Errorf("got %q, want %q among 10", got, want)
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

func TestWordsOfACommandAreProgramsOrOperands(t *testing.T) {
	for _, test := range []struct {
		argv []string
		want string // a question mark follows an operand
	}{
		{argv: []string{"/opt/a", "/log"}, want: "/opt/a,/log?"},
		{argv: []string{"/bin/python3", "-u", "/opt/a", "/log"}, want: "/bin/python3,/opt/a,/log?"},
		{argv: []string{"env", "A=/b", "sh", "/opt/a"}, want: "env,sh,/opt/a"},
		{argv: []string{"sh", "-c", "a | /opt/b"}, want: "sh,a,/opt/b?"},
		{argv: []string{"/opt/my tools/a"}, want: "/opt/my,tools/a?,/opt/my tools/a?"},
		{argv: []string{"echo", "two words"}, want: "echo,two?,words?"},
	} {
		var words []string
		for _, file := range filesOfCommand("command.a", test.argv) {
			if file.Key != "command.a" {
				t.Errorf("%s has the key %q", file.Path, file.Key)
			}
			if file.IsOperand {
				file.Path += "?"
			}
			words = append(words, file.Path)
		}
		if got := strings.Join(words, ","); got != test.want {
			t.Errorf("%q: got %s, want %s", test.argv, got, test.want)
		}
	}
}

func TestLinkIsFollowedOnlyToTheDirectoryOfAConfiguredFile(t *testing.T) {
	m := newMachine(t)
	m.write("srv/hooks/mail", "")
	m.write("srv/plain", "text")
	must(t, os.Symlink(m.path("srv/hooks"), m.path("etc/rowel/hooks")), os.Symlink(m.path("srv/plain"), m.path("etc/rowel/plain")))
	files := m.collect(`mail { program = "ROOT/etc/rowel/hooks/mail" }
		command "a" { argv = ["ROOT/etc/rowel/plain/a"] }`)
	if !has(files, "hooks/mail") || string(textOf(files, "plain")) != "text" {
		t.Errorf("saved: %v", files)
	}
	if skipped := SkippedLinks(m.path("etc/rowel"), files); len(skipped) > 0 {
		t.Errorf("skipped: %q", skipped)
	}
}

func TestTrialAcceptsACertificateThatIsKeptElsewhere(t *testing.T) {
	m := newMachine(t)
	m.write("etc/rowel/config.hcl", strings.Replace(baseConfig, "etc/rowel/tls/ca.pem", "vault/ca.pem", 1)+`backup { kept_elsewhere = ["ROOT/vault"] }`)
	if _, err := Try(m.path("etc/rowel"), m.collect(""), time.Now()); err != nil {
		t.Error(err)
	}
}
