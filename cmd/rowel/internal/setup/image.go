package setup

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core"
)

const (
	tokenName = "join-token"

	agentUnitFile = "/usr/lib/systemd/system/" + agentUnit + ".service"
	enabledAgent  = "etc/systemd/system/multi-user.target.wants/" + agentUnit + ".service"
)

// Image is the root directory of compute nodes that enrol at every boot.
type Image struct{ m Machine }

// OpenImage checks a directory before a token is created for it, and changes nothing.
func OpenImage(root string) (*Image, error) {
	root, err := filepath.Abs(root)
	if err == nil {
		_, err = os.ReadDir(root)
	}
	if err != nil {
		return nil, &command.ExitError{Code: core.ExitCannotOpen, Err: fmt.Errorf("%w: give the image's root directory, or create an empty one", err)}
	}
	im := &Image{m: Machine{Host: &Host{Root: root, Disk: localDisk{}}}}
	m := &im.m
	for _, path := range []string{m.configFile(), m.etc(tokenName), filepath.Dir(filepath.Join(root, enabledAgent))} {
		if link := firstLink(root, path); link != "" {
			return nil, core.Errorf(core.Conflict, "%s is a symbolic link, which may lead out of the image: replace it, or give an empty directory", link)
		}
	}
	if err := m.open(); err != nil {
		return nil, err
	}
	hasIdentity := m.config.TLS.Cert != "" || m.config.Sets("name") || exists(m.etc(tlsName)) ||
		exists(filepath.Join(root, m.config.AgentTLSState()))
	if hasIdentity {
		return nil, core.Errorf(core.Conflict, "%s has the name or the keys of one machine, which every node would get: "+
			"remove %s and %s from it", root, recovery.Dir, m.config.Spool())
	}
	return im, nil
}

// firstLink returns a symbolic link on the way from a directory to a path below it, or "".
func firstLink(root, path string) string {
	for ; path != root; path = filepath.Dir(path) {
		if info, err := os.Lstat(path); err == nil && info.Mode()&os.ModeSymlink != 0 {
			return path
		}
	}
	return ""
}

// Destination is the cluster that the nodes of an image join.
type Destination struct {
	Name           string
	Controllers    []string
	SharesSettings bool
}

// Write gives the image a token, the keys that lead to the cluster, and an enabled agent. It keeps the other keys.
func (im *Image) Write(to Destination, token string) error {
	m := &im.m
	m.draft.set("", "cluster", to.Name, true)
	m.draft.set("tls", "join_token_file", filepath.Join(recovery.Dir, tokenName), true)
	m.draft.set("agent", "controllers", to.Controllers, !m.config.TLS.Enabled())
	m.draft.set("agent", "discover", true, false)
	if to.SharesSettings {
		m.draft.set("", followKey, true, false)
	}
	if _, err := m.parseDrafted(); err != nil {
		return err
	}
	if err := m.writeAs(command.Creator, m.etc(tokenName), []byte(token+"\n"), 0o600); err != nil {
		return err
	}
	if err := m.writeConfig(m.draft.Bytes()); err != nil {
		return err
	}
	link := filepath.Join(m.Root, enabledAgent)
	if _, err := os.Lstat(link); err == nil {
		return nil
	}
	if err := m.publicDir(filepath.Dir(link)); err != nil {
		return err
	}
	return os.Symlink(agentUnitFile, link)
}
