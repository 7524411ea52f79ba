package remote

import (
	"cmp"
	"crypto/tls"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/pki"
)

// Login holds a user's credentials for TCP connections to the controllers.
type Login struct {
	Addresses []string `json:"addresses"` // default controllers
	Cluster   string   `json:"cluster"`
	CA        string   `json:"ca,omitempty"`    // PEM; empty for a cluster token, which pins the CA
	Token     string   `json:"token,omitempty"` // empty if a certificate is used
	Cert      string   `json:"cert,omitempty"`  // a path, so that renewals take effect
	Key       string   `json:"key,omitempty"`
}

// LoginPath returns the path of the login file, or "" without ROWEL_LOGIN and a home directory.
func LoginPath() string {
	if path := os.Getenv("ROWEL_LOGIN"); path != "" {
		return path
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "rowel", "login.json")
}

// Save writes the login to LoginPath with mode 0600.
func (l *Login) Save() error {
	path := LoginPath()
	if path == "" {
		return command.UsageErrorf("login: home directory not found: set ROWEL_LOGIN to a file")
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
	}
	contents, err := json.MarshalIndent(l, "", "  ")
	if err != nil {
		return err
	}
	return command.ReplaceFile(path, append(contents, '\n'), 0o600)
}

// loadLogin returns the saved login, or nil if there is none.
func loadLogin() (*Login, error) {
	path := LoginPath()
	// After su or setpriv, HOME may be another user's directory; for some daemons it is /dev/null.
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) || err != nil && os.Getenv("ROWEL_LOGIN") == "" {
		return nil, nil
	}
	contents, err := inputfile.ReadJSON(path)
	l := &Login{}
	if err == nil {
		err = json.Unmarshal(contents, l)
	}
	if err != nil {
		return nil, core.Errorf(core.Invalid, `read the login %s: %w; run "rowel login" again`, path, err)
	}
	return l, nil
}

// Options returns the client options that authenticate with this login.
func (l *Login) Options() ([]api.Option, error) {
	trust, err := l.trust()
	if err != nil {
		return nil, err
	}
	if l.Token != "" {
		return []api.Option{api.WithTLS(trust.Client(nil)), api.WithToken(l.Token)}, nil
	}
	own, err := inputfile.ReadKeyPair(l.Cert, l.Key)
	if err != nil {
		return nil,
			core.Errorf(core.Invalid, "read certificate %s and key %s: %s", l.Cert, l.Key, strings.TrimPrefix(err.Error(), "tls: "))
	}
	return []api.Option{api.WithTLS(trust.Client(func() *tls.Certificate { return &own }))}, nil
}

// Cluster returns the addresses that NewClient would use, and the CA of the saved login or nil. It is for a server, which
// must not use that login's credential.
func Cluster(c *cli.Context) (addresses []string, trust *pki.Trust, err error) {
	addresses = command.SplitList(cmp.Or(c.String("address"), os.Getenv("ROWEL_ADDR")))
	l, err := loadLogin()
	if err != nil || l == nil {
		return addresses, nil, err
	}
	if len(addresses) == 0 {
		addresses = l.Addresses
	}
	trust, err = l.trust()
	return addresses, trust, err
}

func (l *Login) trust() (*pki.Trust, error) {
	if l.Token != "" && l.CA == "" {
		pin, err := api.TokenPin(l.Token)
		return &pki.Trust{Cluster: l.Cluster, Pin: pin}, err
	}
	return pki.ReadTrust(l.Cluster, []byte(l.CA))
}
