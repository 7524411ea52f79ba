package setup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/sharedconf"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/wire"
)

// followKey in config.hcl has a machine follow the shared settings.
const followKey = "shared_settings"

// passfileName takes the database's password out of a DSN that is shared.
const passfileName = "pgpass"

// declinesSharing reports whether an administrator has turned the shared settings off on this machine.
func (m *Machine) declinesSharing() bool { return m.config.Sets(followKey) && !m.config.SharedSettings }

// daemons returns those that read the configuration, or are about to.
func (m *Machine) daemons() config.Daemon {
	daemons := sharedconf.DaemonsOf(m.config)
	if m.has(Controller) {
		daemons |= config.ControllerDaemon
	}
	if m.runsAgent() {
		daemons |= config.AgentDaemon
	}
	return daemons
}

// localFile returns the draft as it would be saved.
func (m *Machine) localFile() (sharedconf.LocalFile, error) {
	drafted, err := m.parseDrafted()
	return sharedconf.LocalFile{Config: drafted, Body: m.draft.Body(), Daemons: m.daemons()}, err
}

// contribution is the next text of the shared settings, with what this controller adds to them.
type contribution struct {
	present core.SharedSettings
	text    string

	passfile string // the contents of the file for the password that the draft has lost; empty: none
}

func (c contribution) isNew() bool { return c.text != c.present.Text || c.present.Version == 0 }

// firstDocument is the text of a cluster that has nothing to share yet.
const firstDocument = "# The settings that this cluster's daemons share, with the keys of config.hcl: in a block controllers { ... },\n" +
	"# in blocks such as nodes \"ALL\" { ... } and nodes \"gpu[01-16]\" { ... }, or outside of them for all daemons.\n"

// contribute returns the shared settings with an import, which may be nil, and with this controller's own keys if it
// follows them. It changes only the draft.
func (m *Machine) contribute(ctx context.Context, imported settings) (c contribution, err error) {
	local, err := m.local()
	if err != nil {
		return c, err
	}
	defer local.Close()
	var findings []*wire.SettingsFinding
	if c.present, findings, err = local.SharedSettings(ctx, false); err != nil {
		return c, err
	}
	c.text = c.present.Text
	if c.present.Version == 0 {
		if c.text, err = m.savedDocument(); err != nil {
			return c, err
		}
	}
	if len(imported) > 0 {
		if c.text, err = withImport(c.text, imported); err != nil {
			return c, err
		}
	}
	if !m.shares {
		return c, nil
	}
	for _, finding := range findings { // a first version would replace the only copies
		if finding.GetKind() == core.SettingsLost && !exists(m.etc(recovery.SettingsName)) {
			return c, core.Errorf(core.Conflict, "%s", finding.GetText())
		}
	}
	if c.passfile, err = m.draftPassfile(c.text); err != nil {
		return c, err
	}
	file, err := m.localFile()
	if err != nil {
		return c, err
	}
	c.text, err = file.Contribute(c.text)
	return c, err
}

// savedDocument returns the shared settings that a rebuild has unpacked, or else those of a new cluster.
func (m *Machine) savedDocument() (string, error) {
	text, err := inputfile.ReadText(m.etc(recovery.SettingsName), core.MaxSharedSettingsBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return firstDocument, nil
	}
	return string(text), err
}

func withImport(document string, files settings) (string, error) {
	im, err := sharedconf.ReadImport(files)
	if err != nil {
		return "", err
	}
	document, err = im.Replace(document)
	if err != nil {
		return "", err
	}
	return im.AddOthers(document)
}

// draftPassfile takes the password out of the draft's DSN, unless the document has another database. It returns the
// contents of the file that the DSN names instead.
func (m *Machine) draftPassfile(document string) (string, error) {
	shared, err := config.ParseShared(sharedconf.SourceName, []byte(document))
	if err != nil {
		return "", err
	}
	file, err := m.localFile()
	if err != nil {
		return "", err
	}
	const key = "accounting.postgres.dsn"
	public, contents := file.Config.Accounting.Postgres.WithPassfile(m.etc(passfileName))
	given := shared.For(config.ControllerDaemon, "")
	present, _ := inputfile.Read(m.etc(passfileName), inputfile.MaxSmallBytes) // there is mostly none
	isTaken := (given.Sets(key) && given.Accounting.Postgres != public) || (len(present) > 0 && string(present) != contents)
	if contents == "" || isTaken || public.HasSecret() || file.UsesVariables(key) {
		return "", nil
	}
	m.draft.setIn(m.draft.block("accounting").FirstMatchingBlock("postgres", nil).Body(), "dsn", public.DSN)
	return contents, nil
}

// publish stores a contribution that is new, and returns the version.
func (m *Machine) publish(ctx context.Context, c contribution) (core.SharedSettings, error) {
	if err := sharedconf.Check(sharedconf.SourceName, c.text); err != nil {
		return c.present, core.Errorf(core.Invalid, "the shared settings are unchanged, because they would be invalid:\n%w", err)
	}
	if c.passfile != "" {
		if err := m.write(m.etc(passfileName), []byte(c.passfile), 0o600); err != nil {
			return c.present, err
		}
	}
	if c.isNew() {
		local, err := m.local()
		if err != nil {
			return c.present, err
		}
		defer local.Close()
		if err := local.PublishSettings(ctx, c.present.Version, c.text); err != nil {
			return c.present, err
		}
		m.Changed = true
		c.present = core.SharedSettings{Version: c.present.Version + 1, Text: c.text}
	}
	if exists(m.etc(recovery.SettingsName)) {
		return c.present, m.Disk.Remove(m.etc(recovery.SettingsName))
	}
	return c.present, nil
}

// follow drafts the file of a machine that follows a document. It returns the keys that it removes, because they are
// shared with the same value.
func (m *Machine) follow(document string) (moved []string, _ error) {
	shared, err := config.ParseShared(sharedconf.SourceName, []byte(document))
	if err != nil {
		return nil, core.Errorf(core.Conflict, "this version of rowel cannot read the cluster's shared settings: upgrade it\n%w", err)
	}
	m.draft.set("", followKey, true, true)
	file, err := m.localFile()
	if err != nil {
		return nil, err
	}
	moved = file.Redundant(shared)
	for _, key := range moved {
		sharedconf.Remove(m.draft.Body(), key)
	}
	return moved, nil
}

// storeSecrets writes the files that a document names for controllers. It takes only those in the configuration's
// directory, and none of those that the set-up itself writes.
func (m *Machine) storeSecrets(document string, secrets map[string][]byte) error {
	shared, err := config.ParseShared(sharedconf.SourceName, []byte(document))
	if err != nil {
		return err
	}
	for _, path := range shared.For(config.ControllerDaemon, "").SecretFiles() {
		relative, _ := filepath.Rel(m.etc(), path) // both are absolute
		isOwn := slices.Contains([]string{m.configFile(), m.Files.CA, m.Files.Cert, m.Files.Key, m.caKeyFile()}, filepath.Clean(path))
		if contents, isSent := secrets[path]; isSent && filepath.IsLocal(relative) && !isOwn {
			present, _ := inputfile.Read(path, inputfile.MaxSmallBytes) // a new controller has none
			m.unread = m.unread || !bytes.Equal(present, contents)
			if err := m.write(path, contents, 0o600); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitSettings waits until one of this machine's daemons runs a version, or a later one.
func (m *Machine) awaitSettings(ctx context.Context, daemon config.Daemon, version uint64) error {
	if !m.shares || version == 0 {
		return nil
	}
	unit := controllerUnit
	if daemon == config.AgentDaemon {
		unit = agentUnit
	}
	var refusal *sharedconf.Refusal
	err := m.await(ctx, unit, func() error {
		stored, err := sharedconf.Read(sharedconf.Path(m.config, daemon))
		switch {
		case err != nil:
			return err
		case stored.Next == nil && stored.Refused != nil && stored.Refused.Number >= version:
			refusal = stored.Refused
		case stored.Good == nil || stored.Good.Number < version:
			return fmt.Errorf("it has not applied version %d of the shared settings", version)
		}
		return nil
	})
	if refusal != nil {
		return core.Errorf(core.Conflict, "%s cannot apply version %d of the shared settings: %s\nRepair the cause, and repeat this command",
			unit, refusal.Number, strings.TrimSpace(refusal.Reason))
	}
	return err
}
