package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/controller"
	"github.com/rowelhq/rowel/core/inputfile"
)

// Rebuild has Init replace a lost cluster by its backup.
type Rebuild struct {
	Backup  string                 // the file
	Key     func() (string, error) // asks for the recovery key
	Restore func(address string) error

	Controllers []string // the API addresses that the backup's state has
}

// createRecoveryKey gives a controller that has none the public half of a key, and starts the first backup.
func (m *Machine) createRecoveryKey(ctx context.Context) error {
	path := cmp.Or(m.config.Backup.PublicKeyFile, filepath.Join(m.joinDir(), recovery.PublicKeyName))
	if !exists(path) {
		secret, public, err := recovery.NewKey()
		if err == nil {
			err = m.write(path, []byte(public+"\n"), 0o600)
		}
		if err != nil {
			return err
		}
		m.RecoveryKey = secret
	}
	if m.RecoveryKey != "" || m.founded {
		if err := m.Services.Control(ctx, "start", "--no-block", "rowel-backup.service"); err != nil {
			m.Warn(err.Error())
		}
	}
	return nil
}

// unpack puts the lost controller's configuration in place, without what named that machine and its peers. Where the CA
// key is present, the administrator has put the directory back, or an earlier run has.
func (m *Machine) unpack(ctx context.Context, p Plan) error {
	if m.hasData {
		return nil
	}
	var files []recovery.File
	saved := m.config
	if !exists(m.caKeyFile()) {
		var err error
		if files, err = recovery.Unseal(p.Rebuild.Backup, p.Rebuild.Key); err != nil {
			return err
		}
		at := slices.IndexFunc(files, func(f recovery.File) bool { return f.Path == configName })
		if at < 0 {
			return core.Errorf(core.Invalid, "%s has no %s", p.Rebuild.Backup, m.configFile())
		}
		if saved, err = config.Parse(m.configFile(), inputfile.Decode(files[at].Contents)); err != nil {
			return core.Errorf(core.Invalid, "the configuration in %s is invalid:\n%w", p.Rebuild.Backup, err)
		}
	}
	others := slices.Concat(p.Hosts[Controller], saved.Agent.Controllers, p.Rebuild.Controllers)
	for _, peer := range saved.Raft.Peers {
		others = append(others, hostOf(peer))
	}
	if err := m.checkNoneRuns(ctx, others, portOf(saved.ListenAPI())); err != nil {
		return err
	}
	isCAKey := func(file recovery.File) bool { return m.etc(file.Path) == saved.TLS.CAKey }
	if at := slices.IndexFunc(files, isCAKey); at >= 0 { // it goes last, because it marks the directory as complete
		key := files[at]
		files = append(slices.Delete(files, at, at+1), key)
	}
	if all, _ := recovery.Settings(m.etc(), files); all != nil {
		m.HasRestoredArchive = all.Accounting.Postgres.DSN != ""
	}
	for _, file := range files {
		restore := m.restoreFile
		if strings.HasPrefix(file.Path, recovery.UnitsName+"/") {
			restore = func(file recovery.File) error { return m.restoreDropIn(ctx, file) }
		}
		if err := restore(file); err != nil {
			return err
		}
	}
	if err := m.open(); err != nil {
		return err
	}
	if !exists(m.caKeyFile()) {
		return core.Errorf(core.Conflict, "the CA key %s is not in the backup: put it back, and repeat", m.caKeyFile())
	}
	m.draft.forgetMachine()
	m.replaceLostListeners()
	if err := m.Disk.Remove(m.Files.Cert); err != nil && !errors.Is(err, fs.ErrNotExist) { // it may be another controller's, or expired
		return err
	}
	if err := m.writeConfig(m.draft.Bytes()); err != nil {
		return err
	}
	return m.open()
}

// restoreDropIn gives a unit a saved drop-in, unless the administrator has written one of that name.
func (m *Machine) restoreDropIn(ctx context.Context, file recovery.File) error {
	path := filepath.Join(recovery.UnitsDir(m.etc()), strings.TrimPrefix(file.Path, recovery.UnitsName))
	if !exists(path) {
		if err := m.publicDir(filepath.Dir(path)); err != nil {
			return err
		}
		if err := m.writeAs(command.Owner{}, path, file.Contents, file.Mode); err != nil {
			return err
		}
		m.Warn("the backup has restored " + path + " only here: copy it to the other controllers")
	}
	return m.Services.Control(ctx, "daemon-reload")
}

func (m *Machine) restoreFile(file recovery.File) error {
	path := m.etc(file.Path)
	if err := m.restoreUnsavedDir(filepath.Dir(file.Path)); err != nil {
		return err
	}
	var owner command.Owner // root, for a name that this machine lacks
	if user, err := client.PatientAccounts().User(file.Owner); err == nil {
		owner.UID = int(user.UID)
	}
	if group, err := client.PatientAccounts().Group(file.Group); err == nil {
		owner.GID = int(group.GID)
	}
	if !file.Mode.IsDir() {
		if err := m.writeAs(owner, path, file.Contents, file.Mode); err != nil {
			return err
		}
		return m.Disk.Chmod(path, file.Mode) // an equal file may have had another
	}
	if err := m.publicDir(path); err != nil { // it is empty until it has its mode
		return err
	}
	return errors.Join(m.Disk.Chown(path, owner), m.Disk.Chmod(path, file.Mode))
}

// restoreUnsavedDir creates a directory of the site whose mode the backup lacks. That mode may have been all that protected a secret.
func (m *Machine) restoreUnsavedDir(relative string) error {
	path := m.etc(relative)
	createdBySetup := slices.Contains([]string{".", tlsName, joinName, mergedName}, relative)
	if createdBySetup || exists(path) {
		return nil
	}
	m.Warn("the backup lacks the mode of " + path + ", so only root and the group rowel can read it: use chmod if others must")
	return m.restoreFile(recovery.File{Path: relative, Mode: fs.ModeDir | 0o750, Owner: "root", Group: "rowel"})
}

// restore gives the new controller the backup, unless it has a cluster's nodes or jobs already.
func (m *Machine) restore(ctx context.Context, r *Rebuild) error {
	address := "unix:" + filepath.Join(m.config.DataDir, controller.SocketName)
	local, err := m.local()
	if err != nil {
		return err
	}
	defer local.Close()
	status, err := local.Status(ctx)
	if err != nil {
		return err
	}
	if len(status.GetMembers()) > 1 { // an empty controller joins the cluster that calls it
		return core.Errorf(core.Conflict, "this controller is a member of a cluster in use, with other controllers, and nothing was restored: omit --restore")
	}
	if !m.founded {
		nodes, err := local.Nodes(ctx, false)
		jobs, unlisted := local.Jobs(ctx, client.JobFilter{All: true})
		if err := cmp.Or(err, unlisted); err != nil {
			return err
		}
		nodes = slices.DeleteFunc(nodes, func(n *core.Node) bool { return n.Name == m.Holder.Name })
		if len(nodes)+len(jobs) > 0 {
			return core.Errorf(core.Conflict, `this controller's cluster is in use, and nothing was restored: omit --restore, or use "rowel backup restore"`)
		}
	}
	if err := r.Restore(address); err != nil {
		return fmt.Errorf("%w\nThe controller runs without the backup. Repeat this command, or use \"rowel backup restore --foreign\" "+
			"and repeat it without --restore", err)
	}
	return nil
}
