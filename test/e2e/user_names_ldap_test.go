package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/test/network"
	"github.com/rowelhq/rowel/test/testenv"
)

// The UIDs of a directory's users.
const (
	annUID = 71001 + iota // Ann.Lee
	bobUID                // bob
	cyUID                 // Cy Young
	deeUID                // Dee
)

const slapdConf = `include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/nis.schema
modulepath /usr/lib/ldap
moduleload back_mdb
database mdb
suffix "o=test"
directory /var/lib/ldap
`

const sssdConf = `[sssd]
services = nss
domains = ad.test
%s
[nss]
memcache_timeout = 0
[domain/ad.test]
id_provider = ldap
auth_provider = none
ldap_uri = ldap://127.0.0.1
ldap_search_base = o=test
ldap_id_use_start_tls = false
case_sensitive = preserving
`

// directoryHost is a machine whose users come from a real SSSD and LDAP server. Its network and mounts are private.
type directoryHost struct {
	*mountNamespace
	sssd *process
}

// newDirectoryHost takes more lines for the section [sssd].
func newDirectoryHost(t *testing.T, settings string) *directoryHost {
	t.Helper()
	packages := os.Getenv("ROWEL_TEST_SSSD")
	if packages == "" {
		testenv.Missing(t, "SSSD and slapd in ROWEL_TEST_SSSD, as test/scripts/requirements.sh unpacks them")
	}
	d := &directoryHost{mountNamespace: newMountNamespace(t, network.New(t, 1).Hosts[0])}
	entries := "dn: o=test\nobjectClass: organization\no: test\n"
	for uid, name := range map[int]string{annUID: "Ann.Lee", bobUID: "bob", cyUID: "Cy Young", deeUID: "Dee"} {
		entries += fmt.Sprintf("\ndn: uid=%s,o=test\nobjectClass: account\nobjectClass: posixAccount\n", name)
		entries += fmt.Sprintf("uid: %s\ncn: %[1]s\nuidNumber: %d\ngidNumber: 100\nhomeDirectory: /\n", name, uid)
	}
	etc := t.TempDir()
	if err := os.Chmod(etc, 0o755); err != nil {
		t.Fatal(err)
	}
	writeFile(t, etc, "nsswitch.conf", "passwd: files sss\ngroup: files sss\nhosts: files\n", 0o644)
	writeFile(t, etc, "passwd", localAccounts+"Twin:x:72001:100::/:\ntwin:x:72002:100::/:\nO'Lee:x:72003:100::/:\n", 0o644)
	writeFile(t, etc, "resolv.conf", "nameserver 127.0.0.1\n", 0o644)
	writeFile(t, etc, "sssd.conf", fmt.Sprintf(sssdConf, settings), 0o600)
	writeFile(t, etc, "slapd.conf", slapdConf, 0o600)
	writeFile(t, etc, "users.ldif", entries, 0o600)

	d.mount("overlay", "/usr", "lowerdir="+packages+"/usr:/usr")
	d.mount("overlay", "/etc", "lowerdir="+etc+":"+packages+"/etc:/etc")
	for _, dir := range []string{"/run", "/var/lib", "/var/log"} {
		d.mount("tmpfs", dir, "mode=755")
	}
	d.shell(0, "mkdir -p /run/bin /var/log/sssd /var/lib/ldap /var/lib/sss/{db,mc,pubconf,pipes/private}")
	d.shell(0, "touch /run/bin/rowel")
	d.bind(rowel, "/run/bin/rowel") // where every user can run it
	d.shell(0, "slapadd -f /etc/slapd.conf -l /etc/users.ldif")
	d.daemon("/usr/sbin/slapd", "-d0", "-f", "/etc/slapd.conf", "-h", "ldap://127.0.0.1")
	d.await(": </dev/tcp/127.0.0.1/389")
	d.startSSSD()
	return d
}

func (d *directoryHost) mount(kind, dir, options string) {
	d.t.Helper()
	d.run(func() error { return os.NewSyscallError("mount "+dir, unix.Mount(kind, dir, kind, 0, options)) })
}

func (d *directoryHost) daemon(program string, args ...string) (p *process) {
	d.t.Helper()
	d.run(func() error {
		p = startVersion(d.t, program, filepath.Base(program), args...)
		return nil
	})
	return p
}

func (d *directoryHost) startSSSD() {
	d.t.Helper()
	sssd := d.daemon("/usr/sbin/sssd", "--interactive", "--config=/etc/sssd.conf")
	d.t.Cleanup(func() {
		if !sssd.exited() {
			sssd.stop() // with its children
		}
	})
	d.sssd = sssd
	d.await("getent passwd ANN.LEE")
}

// try runs a shell command as a user, and returns the words of its output.
func (d *directoryHost) try(uid uint32, command string) (words string, err error) {
	d.t.Helper()
	cmd := exec.CommandContext(d.t.Context(), "/bin/bash", "-e", "-o", "pipefail", "-c", command)
	cmd.Dir = "/"
	cmd.Env = []string{"PATH=/run/bin:/usr/sbin:/usr/bin"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid, Gid: 100}}
	var output []byte
	d.run(func() error {
		output, err = cmd.CombinedOutput()
		return nil
	})
	return strings.Join(strings.Fields(string(output)), " "), err
}

func (d *directoryHost) shell(uid uint32, command string) string {
	d.t.Helper()
	words, err := d.try(uid, command)
	if err != nil {
		d.t.Fatalf("%s: %v: %s", command, err, words)
	}
	return words
}

func (d *directoryHost) prints(uid uint32, command, want string) {
	d.t.Helper()
	if got, err := d.try(uid, command); err != nil || got != want {
		d.t.Errorf("%s: got %q (%v), want %q", command, got, err, want)
	}
}

// await repeats a command of root's until it succeeds.
func (d *directoryHost) await(command string) {
	d.t.Helper()
	eventually(d.t, hangTimeout, command, func() bool {
		_, err := d.try(0, command)
		return err == nil
	})
}
