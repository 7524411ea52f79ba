package recovery

import (
	"crypto/tls"
	"encoding/pem"
	"path/filepath"
	"strings"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
)

// Summary is what a backup says of itself without the recovery key.
type Summary struct {
	Text  string   // as "rowel backup inspect" prints it
	Lacks []string // the configured files that its save has named

	Controllers []string // the API addresses of those that have led its cluster
}

// Try checks that the files of a backup suffice for a rebuild in dir, and returns their settings. It does not look at the disk.
func Try(dir string, files []File, now time.Time) (*config.Config, error) {
	c, err := Settings(dir, files)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "its configuration is invalid:\n%w", err)
	}
	var required []string
	for _, lack := range Lacks(dir, files) {
		if lack.IsRequired {
			required = append(required, lack.String())
		}
	}
	if len(required) > 0 {
		return c, core.Errorf(core.Invalid, "it lacks %s. A rebuild fails unless these files are put back first: "+
			"move them to %s, and save another backup", strings.Join(required, ", "), dir)
	}
	certificate, _ := filepath.Rel(dir, c.TLS.CA)
	key, _ := filepath.Rel(dir, c.TLS.CAKey)
	if !has(files, certificate) || !has(files, key) { // the site keeps them elsewhere
		return c, nil
	}
	return c, checkAuthority(textOf(files, certificate), textOf(files, key), now)
}

// checkAuthority looks for the key's certificate among the trusted ones, of which there are two while a CA is replaced.
func checkAuthority(certificates, key []byte, now time.Time) error {
	for block, rest := pem.Decode(certificates); block != nil; block, rest = pem.Decode(rest) {
		pair, err := tls.X509KeyPair(pem.EncodeToMemory(block), key)
		if err != nil {
			continue
		}
		if now.After(pair.Leaf.NotAfter) {
			return core.Errorf(core.Invalid, "its CA has expired on %s", pair.Leaf.NotAfter.Format(time.DateOnly))
		}
		return nil
	}
	return core.Errorf(core.Invalid, "its tls.ca_key is not the key of a certificate in tls.ca")
}
