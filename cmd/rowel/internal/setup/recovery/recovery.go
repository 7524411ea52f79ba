// Package recovery encrypts a controller's configuration directory, with its CA key, for a backup. Controllers have only
// the public half of the recovery key. The format is a tar archive in age encryption, so the tools age and tar read it too.
// The directories follow the files in a second archive, because 0.6.0 refuses any in the first and reads no further.
package recovery

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"crypto/fips140"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"filippo.io/age"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/cmd/rowel/internal/daemon/backupkey"
	"github.com/rowelhq/rowel/core"
)

const (
	// Dir is the directory that "rowel init" sets up.
	Dir = "/etc/rowel"
	// ConfigName is the configuration file in it.
	ConfigName = "config.hcl"
	// PublicKeyName is the file in the controllers' join_dir that has the public half of the key.
	PublicKeyName = backupkey.PublicKeyName
	// EntryName is the file in a backup.
	EntryName = "config.tar.age"
	// SettingsName is the file in a backup's configuration that has the shared settings. A rebuild publishes and removes it.
	SettingsName = "saved-shared-settings.hcl"
	// FormerName is the directory to which "rowel reset" moves the files of an earlier cluster. No backup includes it.
	FormerName = "former"

	maxBytes = 64 << 20
)

// NewKey returns both halves of a new recovery key.
func NewKey() (secret, public string, _ error) { return backupkey.New() }

// File is a file or a directory.
type File struct {
	Path     string // relative
	Mode     fs.FileMode
	Owner    string
	Group    string
	Contents []byte
}

// Seal returns files and directories in one encrypted archive.
func Seal(files []File, publicKeyFile string) ([]byte, error) {
	keys, err := backupkey.ReadPublicKeys(publicKeyFile)
	if err != nil {
		return nil, err
	}
	recipients, err := backupkey.Recipients(keys)
	if err != nil {
		return nil, err
	}
	var sealed bytes.Buffer
	encrypted, err := age.Encrypt(&sealed, recipients...)
	if err != nil {
		return nil, err
	}
	for _, kind := range []byte{tar.TypeReg, tar.TypeDir} {
		if err := writeFiles(tar.NewWriter(encrypted), files, kind); err != nil {
			return nil, err
		}
	}
	if err := encrypted.Close(); err != nil {
		return nil, err
	}
	return sealed.Bytes(), nil
}

func writeFiles(archive *tar.Writer, files []File, kind byte) error {
	for _, file := range files {
		if file.Mode.IsDir() != (kind == tar.TypeDir) {
			continue
		}
		header := &tar.Header{
			Typeflag: kind, Name: file.Path, Size: int64(len(file.Contents)), Mode: int64(file.Mode.Perm()),
			Uname: file.Owner, Gname: file.Group, ModTime: time.Now(),
		}
		if file.Mode&fs.ModeSetgid != 0 {
			header.Mode |= unix.S_ISGID
		}
		if file.Mode&fs.ModeSticky != 0 {
			header.Mode |= unix.S_ISVTX
		}
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		if _, err := archive.Write(file.Contents); err != nil {
			return err
		}
	}
	return archive.Close()
}

// readIdentities asks for an identity file of age. It allows the spaces that copying adds around a line.
func readIdentities(secret func() (string, error)) ([]age.Identity, error) {
	text, err := secret()
	if err != nil {
		return nil, err
	}
	var trimmed strings.Builder
	for line := range strings.Lines(text) {
		fmt.Fprintln(&trimmed, strings.TrimSpace(line))
	}
	identities, err := age.ParseIdentities(strings.NewReader(trimmed.String()))
	if err != nil {
		return nil, core.Errorf(core.Invalid,
			`invalid recovery key: give the line AGE-SECRET-KEY-… that "rowel init" or "rowel backup keygen" printed`)
	}
	return identities, nil
}

func wrongKey(backup string) error {
	return core.Errorf(core.Denied, "wrong recovery key: %s was saved for another one", backup)
}

// Unwrap returns the key of a backup's encrypted entry, given its header.
func Unwrap(backup string, header []byte, secret func() (string, error)) ([]byte, error) {
	identities, err := readIdentities(secret)
	if err != nil {
		return nil, err
	}
	fileKey, err := age.DecryptHeader(header, identities...)
	if errors.As(err, new(*age.NoIdentityMatchError)) {
		return nil, wrongKey(backup)
	}
	if err != nil {
		return nil, core.Errorf(core.Invalid, "%s is corrupt: %w", backup, err)
	}
	return fileKey, nil
}

// Unseal returns the directories in a backup, parents first, and then its files. One of 0.6.0 has only files.
// It asks for the secret key only if there are any.
func Unseal(backup string, secret func() (string, error)) ([]File, error) {
	archive, err := zip.OpenReader(backup)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "read the backup %s: %w", backup, err)
	}
	defer archive.Close()
	sealed, err := archive.Open(EntryName)
	if err != nil {
		return nil, core.Errorf(core.Invalid, "%s has no configuration: put your copy of %s back, and repeat", backup, Dir)
	}
	if fips140.Enforced() {
		return nil, core.Errorf(core.Conflict, "GODEBUG=fips140=only forbids the cipher of the configuration in %s: see docs/backup.md", backup)
	}
	identities, err := readIdentities(secret)
	if err != nil {
		return nil, err
	}
	plain, err := age.Decrypt(sealed, identities...)
	if errors.As(err, new(*age.NoIdentityMatchError)) {
		return nil, wrongKey(backup)
	}
	var files, directories []File
	if err == nil {
		plain = io.LimitReader(plain, 2*maxBytes)
		files, err = readFiles(tar.NewReader(plain), tar.TypeReg)
	}
	if err == nil {
		directories, err = readFiles(tar.NewReader(plain), tar.TypeDir)
	}
	if err != nil {
		return nil, core.Errorf(core.Invalid, "the configuration in %s is corrupt: %w", backup, err)
	}
	return append(directories, files...), nil
}

func readFiles(archive *tar.Reader, kind byte) (files []File, _ error) {
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, err
		}
		if header.Typeflag != kind || !filepath.IsLocal(header.Name) {
			return nil, fmt.Errorf("%.80q is no file of %s", header.Name, Dir)
		}
		contents, err := io.ReadAll(archive)
		if err != nil {
			return nil, err
		}
		mode := header.FileInfo().Mode()
		if kind == tar.TypeReg {
			mode = mode.Perm()
		}
		files = append(files, File{
			Path: header.Name, Mode: mode, Owner: header.Uname, Group: header.Gname, Contents: contents,
		})
	}
}
