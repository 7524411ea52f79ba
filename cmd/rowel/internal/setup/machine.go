// Package setup configures a machine that has the package installed, for "rowel init" and "rowel join". Every step can be
// repeated, and keeps what an administrator has written.
package setup

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/agentcert"
	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/enrol"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/pki"
)

// In the directory of the configuration.
const (
	configName = recovery.ConfigName
	tlsName    = "tls"
	joinName   = "join"
	mergedName = "imported" // the imported files that the configuration has last received, by role
)

// The roles of a machine.
const (
	Controller = "controller"
	Node       = "node"
	Login      = "login"
)

// Machine is this machine while it is set up. The caller sets the first five fields.
type Machine struct {
	*Host // nil: ThisHost

	Roles     []string
	Name      string // empty: the configured name or the host name, with or without its domain
	Advertise string // the host by which others reach a controller; empty: unchanged
	Warn      func(string)

	Holder  pki.Holder // of its certificate
	Files   pki.Files
	Changed bool // a file was written

	RecoveryKey        string // the secret, if Init has just created it
	HasSetUpChecks     bool   // Init has just activated the standard health checks
	HasRestoredArchive bool   // the configuration that Init has unpacked names a database

	config  *config.Config // as last saved
	draft   draft
	merged  []mergedFile
	cluster Cluster
	names   []string // that it may have
	hasData bool     // a controller has run here
	founded bool     // this run has started a cluster
	unread  bool     // running daemons have not read the new certificate
	shares  bool     // it follows the shared settings, or is about to

	holdsAgent  bool // its agent must not start before the cluster has its shared settings
	contributes bool // it has been given a new import to share
}

func (m *Machine) has(role string) bool { return slices.Contains(m.Roles, role) }

func (m *Machine) caKeyFile() string { return cmp.Or(m.config.TLS.CAKey, m.etc(tlsName, "ca.key")) }

func (m *Machine) joinDir() string { return cmp.Or(m.config.JoinDir, m.etc(joinName)) }

// open reads the present state, and changes nothing.
func (m *Machine) open() (err error) {
	if m.Advertise != "" && core.ValidateNodeName(m.Advertise) != nil && net.ParseIP(m.Advertise) == nil {
		return command.UsageErrorf("invalid --advertise %.80q: give a host name or an IP address, without a port", m.Advertise)
	}
	if m.Host == nil {
		if m.Host, err = ThisHost(); err != nil {
			return err
		}
	}
	text, err := inputfile.ReadSmallText(m.configFile())
	if errors.Is(err, os.ErrNotExist) {
		text, err = []byte("agent { spool_dir = \"/var/lib/rowel-agent\" }\n"), nil
	}
	if err == nil {
		m.draft, m.config, err = parseDraft(m.configFile(), text)
	}
	if err != nil {
		return &command.ExitError{Code: core.ExitBadConfig, Err: err}
	}
	c := m.config
	agentcert.UseEnrolledName(c)
	m.Files = pki.Files{CA: cmp.Or(c.TLS.CA, m.etc(tlsName, "ca.pem")), Cert: cmp.Or(c.TLS.Cert, m.etc(tlsName, "own.pem")), Key: cmp.Or(c.TLS.Key, m.etc(tlsName, "own.key"))}
	m.hasData = exists(filepath.Join(c.DataDir, "raft"))
	switch short := enrol.ShortName(c.Name); {
	case m.hasData && cmp.Or(m.Name, c.Name) != c.Name:
		return core.Errorf(core.Conflict, "this machine has the data of controller %s in %s: omit --name", c.Name, c.DataDir)
	case m.hasData || m.Name != "" || short == c.Name:
		m.names = []string{cmp.Or(m.Name, c.Name)}
	default:
		m.names = []string{short, c.Name}
	}
	return nil
}

// parseDrafted returns the configuration that the draft would be.
func (m *Machine) parseDrafted() (*config.Config, error) {
	next, err := config.Parse(m.configFile(), m.draft.Bytes())
	if err != nil {
		return nil, &command.ExitError{Code: core.ExitBadConfig, Err: fmt.Errorf("the file is unchanged, because it would be invalid:\n%w", err)}
	}
	return next, nil
}

// credentials opens the machine's certificate, as its daemons would.
func (m *Machine) credentials() (c *pki.Credentials, err error) {
	roles := []pki.Role{pki.Controller}
	if !m.has(Controller) {
		roles = append(roles, pki.Agent)
	}
	candidates := []pki.Files{m.Files, m.Files}
	candidates[0].State, candidates[1].State = m.config.ControllerTLSState(), m.config.AgentTLSState()
	if len(m.Roles) == 0 && m.config.TLS.JoinTokenFile != "" { // an agent that has enrolled itself
		candidates = slices.Insert(candidates, 0, pki.EnrolledFiles(m.config.TLS.CA, m.config.AgentTLSState()))
	}
	for _, name := range m.names {
		for _, files := range candidates {
			if c, err = pki.Open(files, "", name, roles...); err == nil {
				m.Holder = c.Holder()
				return c, nil
			}
		}
	}
	return nil, err
}

// write replaces a file unless it has these contents. A controller's user gets the private ones.
func (m *Machine) write(path string, contents []byte, mode os.FileMode) error {
	owner := command.Creator
	if mode&0o004 == 0 && (m.has(Controller) || m.hasData) {
		owner.UID = m.Owner
	}
	return m.writeAs(owner, path, contents, mode)
}

// writeAs is write with a given owner, which the file has from its first moment.
func (m *Machine) writeAs(owner command.Owner, path string, contents []byte, mode os.FileMode) error {
	if err := m.publicDir(filepath.Dir(path)); err != nil {
		return err
	}
	present, err := os.ReadFile(path)
	switch {
	case err != nil || !bytes.Equal(present, contents):
		m.Changed = true
		return m.Disk.Replace(path, contents, mode, owner)
	case owner != command.Creator:
		return m.Disk.Chown(path, owner)
	}
	return nil
}

// writeConfig keeps the file's owner and mode, and a symbolic link to it.
func (m *Machine) writeConfig(text []byte) error {
	var old syscall.Stat_t
	path, err := filepath.EvalSymlinks(m.configFile())
	if err != nil || syscall.Stat(path, &old) != nil {
		return m.write(m.configFile(), text, 0o644)
	}
	return m.writeAs(command.Owner{UID: int(old.Uid), GID: int(old.Gid)}, path, text, os.FileMode(old.Mode).Perm())
}

// writeKeyPair writes the certificate last, so that it is never without its key.
func (m *Machine) writeKeyPair(certFile, keyFile string, cert, key []byte) error {
	m.unread = true
	if err := m.write(keyFile, key, 0o600); err != nil {
		return err
	}
	return m.write(certFile, cert, 0o644)
}

// publicDir creates a directory that the controller's user can read, whatever the umask.
func (m *Machine) publicDir(dir string) error {
	if exists(dir) {
		return nil
	}
	if err := m.publicDir(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := m.Disk.Mkdir(dir, 0o755); err != nil {
		return &command.ExitError{Code: core.ExitCannotOpen, Err: err}
	}
	return nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
