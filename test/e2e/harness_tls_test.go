package e2e

import (
	"crypto/tls"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/pki"
)

// authority makes the certificates of a cluster as an operator does. That of a nil one is
// insecure.
type authority struct {
	t     testing.TB
	dir   string
	signs bool // its key is with the controllers
}

func newAuthority(t testing.TB) *authority {
	t.Helper()
	a := &authority{t: t, dir: filepath.Join(t.TempDir(), "tls")}
	a.tls("init", "rowel")
	a.tls("issue", "user", "root")
	return a
}

func (a *authority) tls(words ...string) {
	a.t.Helper()
	words = append([]string{"tls"}, append(words, "--dir", a.dir)...)
	if out, err := exec.CommandContext(a.t.Context(), rowel, words...).CombinedOutput(); err != nil {
		a.t.Fatalf("rowel %s: %v\n%s", strings.Join(words, " "), err, out)
	}
}

func (a *authority) file(name string) string { return filepath.Join(a.dir, name) }

// settings returns what a daemon's configuration says of its certificate.
func (a *authority) settings(role, name string) string {
	if a == nil {
		return "insecure = true"
	}
	a.tls("issue", role, name)
	signs := ""
	if a.signs {
		signs = a.file("ca.key")
	}
	return fmt.Sprintf("tls {\n  ca = %q\n  cert = %q\n  key = %q\n  ca_key = %q\n}", a.file("ca.pem"), a.file(name+".pem"), a.file(name+".key"), signs)
}

// options make a client that is root.
func (a *authority) options() []api.Option {
	if a == nil {
		return nil
	}
	a.t.Helper()
	roots, err := os.ReadFile(a.file("ca.pem"))
	if err != nil {
		a.t.Fatal(err)
	}
	trust, err := pki.ReadTrust("rowel", roots)
	if err != nil {
		a.t.Fatal(err)
	}
	own, err := tls.LoadX509KeyPair(a.file("root.pem"), a.file("root.key"))
	if err != nil {
		a.t.Fatal(err)
	}
	return []api.Option{api.WithTLS(trust.Client(func() *tls.Certificate { return &own }))}
}

// root returns a client on the controller's own machine.
func (r *replica) root() *api.Client {
	r.t.Helper()
	client, err := api.New([]string{"unix:" + filepath.Join(r.data, "rowel.sock")}, api.WithRetryTimeout(20*time.Second))
	if err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(client.Close)
	return client
}
