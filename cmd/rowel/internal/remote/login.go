package remote

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/pki"
)

// Login is what this user's commands show controllers over TCP. It lies in a file of its
// owner's alone.
type Login struct {
	Addresses []string `json:"addresses"` // where to go when nothing else is said
	Cluster   string   `json:"cluster"`
	CA        string   `json:"ca,omitempty"`    // PEM; a token of the cluster's knows the authority itself
	Token     string   `json:"token,omitempty"` // or a certificate
	Cert      string   `json:"cert,omitempty"`  // a file: it may be renewed
	Key       string   `json:"key,omitempty"`
}

// LoginPath returns where the login is, or will be.
func LoginPath() string {
	if path := os.Getenv("ROWEL_LOGIN"); path != "" {
		return path
	}
	dir, err := os.UserConfigDir()
	if err != nil {
		return "" // without a home nobody is logged in
	}
	return filepath.Join(dir, "rowel", "login.json")
}

func (l *Login) Save() error {
	path := LoginPath()
	if path == "" {
		return command.UsageErrorf("login: there is no home directory: set ROWEL_LOGIN to a file")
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

// savedLogin returns what login remembered, nil if nobody is logged in.
func savedLogin() (*Login, error) {
	path := LoginPath()
	contents, err := inputfile.ReadJSON(path)
	if path == "" || errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	l := &Login{}
	if err == nil {
		err = json.Unmarshal(contents, l)
	}
	if err != nil {
		return nil, core.Errorf(core.Invalid, "read the login %s: %w. rowel login makes it anew", path, err)
	}
	return l, nil
}

// Options returns how a client shows who this is.
func (l *Login) Options() ([]api.Option, error) {
	if l.Token != "" && l.CA == "" {
		pin, err := api.TokenPin(l.Token)
		trust := &pki.Trust{Cluster: l.Cluster, Pin: pin}
		return []api.Option{api.WithTLS(trust.Client(nil)), api.WithToken(l.Token)}, err
	}
	trust, err := pki.ReadTrust(l.Cluster, []byte(l.CA))
	if err != nil {
		return nil, err
	}
	if l.Token != "" {
		return []api.Option{api.WithTLS(trust.Client(nil)), api.WithToken(l.Token)}, nil
	}
	own, err := inputfile.ReadKeyPair(l.Cert, l.Key)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "read certificate %s and key %s: %s", l.Cert, l.Key, strings.TrimPrefix(err.Error(), "tls: "))
	}
	return []api.Option{api.WithTLS(trust.Client(func() *tls.Certificate { return &own }))}, nil
}
