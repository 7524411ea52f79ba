package activation

import (
	"strings"
	"testing"

	"aead.dev/minisign"

	"github.com/rowelhq/rowel/core"
)

func TestOnlySignedPluginsAreInstalledAndLoadedWhereKeysAreTrusted(t *testing.T) {
	s := newSite(t)
	key, private := keyPair(t)
	_, stranger := keyPair(t)
	s.config.Trusted = []minisign.PublicKey{key}
	good := string(minisign.Sign(private, modeModule(t)))
	for name, test := range map[string]struct {
		signature string
		kind      core.Kind
		says      string
	}{
		"unsigned":       {"", core.Denied, "not signed"},
		"by a stranger":  {string(minisign.Sign(stranger, modeModule(t))), core.Denied, "not in plugins.trusted_keys"},
		"of other bytes": {string(minisign.Sign(private, []byte("other"))), core.Denied, "signature verification failed"},
		"tampered with":  {strings.Replace(good, "\ntrusted comment: ", "\ntrusted comment: x", 1), core.Denied, "signature verification failed"},
		"nonsense":       {"nonsense", core.Invalid, "invalid minisign signature"},
	} {
		_, err := s.Inspect(t.Context(), modeModule(t), test.signature)
		if core.KindOf(err) != test.kind || !strings.Contains(err.Error(), test.says) {
			t.Errorf("%s: got %v, want %v that says %q", name, err, test.kind, test.says)
		}
	}
	installed, err := s.Inspect(t.Context(), modeModule(t), good)
	if err != nil || installed.Signature != good {
		t.Fatalf("a signed plugin gives %+v, %v", installed, err)
	}
	if err := s.Prepare(t.Context(), note("a")); core.KindOf(err) != core.Denied {
		t.Errorf("what was installed without a signature is loaded: %v", err)
	}
	s.apply(core.InstallPlugin{Plugin: installed}) // the same bytes, signed by now
	if err := s.Prepare(t.Context(), note("a")); err != nil {
		t.Errorf("after it was signed: %v", err)
	}
}

func TestSignaturesAreKeptWhereNoneIsAskedFor(t *testing.T) {
	s := newSite(t)
	_, private := keyPair(t)
	signature := string(minisign.Sign(private, modeModule(t)))
	if got, err := s.Inspect(t.Context(), modeModule(t), signature); err != nil || got.Signature != signature {
		t.Errorf("got %+v, %v", got, err)
	}
	if _, err := s.Inspect(t.Context(), modeModule(t), "nonsense"); core.KindOf(err) != core.Invalid {
		t.Errorf("nonsense gives %v", err)
	}
}

func keyPair(t *testing.T) (minisign.PublicKey, minisign.PrivateKey) {
	t.Helper()
	public, private, err := minisign.GenerateKey(nil)
	if err != nil {
		t.Fatal(err)
	}
	return public, private
}
