package agentcert

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/pki"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestEnrolledNodeKeepsItsName(t *testing.T) {
	dir := t.TempDir()
	caFile, keyFile := filepath.Join(dir, "ca.pem"), filepath.Join(dir, "ca.key")
	caCert, caKey, err := pki.NewAuthority("prod", time.Now(), time.Hour)
	must(t, err)
	must(t, os.WriteFile(caFile, caCert, 0o600))
	must(t, os.WriteFile(keyFile, caKey, 0o600))
	ca, err := pki.OpenAuthority(caFile, keyFile)
	must(t, err)
	for _, c := range []struct{ enrolled, host, keys, want string }{
		{enrolled: "n4", host: "n4.cluster", want: "n4"},
		{enrolled: "n4.cluster", host: "n4", want: "n4.cluster"},
		{enrolled: "n4", host: "n40.cluster", want: "n40.cluster"},
		{enrolled: "n4", host: "dhcp-17", keys: "shared_settings = true", want: "n4"},
		{enrolled: "n4", host: "n4.cluster", keys: `name = "n4.cluster"`, want: "n4.cluster"},
	} {
		loaded, err := config.Parse("", fmt.Appendf(nil, "data_dir = %q\ntls { join_token_file = \"/t\" }\n%s", t.TempDir(), c.keys))
		must(t, err)
		signer, key, err := pki.NewKey()
		must(t, err)
		holder := pki.Holder{Cluster: "prod", Role: pki.Agent, Name: c.enrolled}
		cert, err := ca.Issue(pki.Terms{Holder: holder, Life: time.Minute}, signer.Public(), time.Now())
		must(t, err)
		must(t, pki.EnrolledFiles("", loaded.AgentTLSState()).SaveEnrolment(cert, key, caCert))
		loaded.Name = c.host
		UseEnrolledName(loaded)
		if loaded.Name != c.want {
			t.Errorf("%+v: it is %s", c, loaded.Name)
		}
	}
}
