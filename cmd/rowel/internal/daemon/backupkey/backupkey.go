// Package backupkey has a controller's keys for backups: the public half of the recovery key, and a key pair of its own, with
// which the running cluster decrypts. That secret is in data_dir, so only a reader of the unencrypted state can read it.
package backupkey

import (
	"bytes"
	"crypto/fips140"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"filippo.io/age"
	"github.com/google/renameio/v2"
	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/config"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/wire"
)

const (
	// PublicKeyName is the file in the controllers' join_dir that has the public half of the recovery key.
	PublicKeyName = "recovery.pub"

	ownKeyName = "backup.key" // in data_dir
)

// New returns both halves of a new key.
func New() (secret, public string, _ error) {
	//lint:ignore SA1019 age cannot mix post-quantum keys with the X25519 recovery keys of existing clusters
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return "", "", err
	}
	return identity.String(), identity.Recipient().String(), nil
}

// PublicKeyFile returns the file with the public half of the recovery key, given the controller's join_dir. It is ""
// for a controller that has neither setting.
func PublicKeyFile(c *config.Config, joinDir string) string {
	if c.Backup.PublicKeyFile != "" || joinDir == "" {
		return c.Backup.PublicKeyFile
	}
	return filepath.Join(joinDir, PublicKeyName)
}

// ReadPublicKeys returns the keys in a recipients file of age.
func ReadPublicKeys(path string) (keys []string, _ error) {
	text, err := inputfile.ReadSmallText(path)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(text)) {
		if key := strings.TrimSpace(line); key != "" && !strings.HasPrefix(key, "#") {
			keys = append(keys, key)
		}
	}
	if _, err := Recipients(keys); err != nil || len(keys) == 0 { // that error could quote a secret key
		return nil, core.Errorf(core.Invalid, `invalid public key in %s: delete the file, and run "rowel init" or "rowel backup keygen"`, path)
	}
	return keys, nil
}

// Recipients parses public keys.
func Recipients(keys []string) (recipients []age.Recipient, _ error) {
	for _, key := range keys {
		//lint:ignore SA1019 the recovery keys of existing clusters are X25519 keys
		recipient, err := age.ParseX25519Recipient(key)
		if err != nil {
			return nil, err
		}
		recipients = append(recipients, recipient)
	}
	return recipients, nil
}

// Keys implements api.BackupKeys. It reads its files at each call, so a new recovery key needs no restart.
type Keys struct {
	publicKeyFile, ownKeyFile string
	usedMark                  string // a file that exists once a backup was encrypted
	log                       hclog.Logger

	creating sync.Mutex // so that two first backups agree on the key
}

// Open returns the keys of a controller. It reads no file yet.
func Open(c *config.Config, log hclog.Logger) *Keys {
	return &Keys{
		publicKeyFile: PublicKeyFile(c, c.JoinDir), ownKeyFile: filepath.Join(c.DataDir, ownKeyName),
		usedMark: filepath.Join(c.DataDir, "backups-are-encrypted"), log: log,
	}
}

// Public returns the public keys. A recovery key that cannot be read is an error, since the backup would be unencrypted.
func (k *Keys) Public() (*wire.ListBackupKeysResponse, error) {
	answer := &wire.ListBackupKeysResponse{}
	if fips140.Enforced() {
		return answer, nil
	}
	if k.publicKeyFile != "" {
		var err error
		answer.RecoveryKeys, err = ReadPublicKeys(k.publicKeyFile)
		_, notUsed := os.Stat(k.usedMark)
		switch {
		case errors.Is(err, fs.ErrNotExist) && notUsed != nil:
			answer.Warning = "the controller has no recovery key in " + k.publicKeyFile
		case errors.Is(err, fs.ErrNotExist):
			return nil, core.Errorf(core.Conflict, "the controller's recovery key %s is missing, and earlier backups were encrypted: "+
				"restore it, or delete %s to save without encryption", k.publicKeyFile, k.usedMark)
		case err != nil:
			return nil, core.Errorf(core.Conflict, "the controller cannot read the recovery key: %v", err)
		case notUsed != nil:
			_ = os.WriteFile(k.usedMark, nil, 0o600) // a full disk must not prevent a backup
		}
	}
	own, err := k.readOrCreateOwn()
	if err != nil { // a full disk must not prevent a backup
		k.log.Warn("this controller cannot decrypt the next backup", "file", k.ownKeyFile, "error", err)
		return answer, nil
	}
	answer.ControllerKeys = []string{own.Recipient().String()}
	return answer, nil
}

// Unwrap returns the key of the encrypted file with this header, or nil if it is not for this controller.
func (k *Keys) Unwrap(header []byte) ([]byte, error) {
	if fips140.Enforced() {
		return nil, nil
	}
	own, err := k.readOwn()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, core.Errorf(core.Conflict, "the controller cannot read its key for backups: %v; give --key-file", err)
	}
	fileKey, err := age.DecryptHeader(header, own)
	if err != nil && !errors.As(err, new(*age.NoIdentityMatchError)) {
		return nil, core.Errorf(core.Invalid, "invalid header of an encrypted file: %w", err)
	}
	return fileKey, nil
}

func (k *Keys) readOwn() (*age.X25519Identity, error) {
	text, err := inputfile.ReadSmallText(k.ownKeyFile)
	if err != nil {
		return nil, err
	}
	own, err := age.ParseX25519Identity(string(bytes.TrimSpace(text)))
	if err != nil {
		return nil, fmt.Errorf("%s is corrupt", k.ownKeyFile)
	}
	return own, nil
}

func (k *Keys) readOrCreateOwn() (*age.X25519Identity, error) {
	k.creating.Lock()
	defer k.creating.Unlock()
	own, err := k.readOwn()
	if !errors.Is(err, fs.ErrNotExist) {
		return own, err
	}
	secret, _, err := New()
	if err != nil {
		return nil, err
	}
	if err := renameio.WriteFile(k.ownKeyFile, []byte(secret+"\n"), 0o600, renameio.WithTempDir(filepath.Dir(k.ownKeyFile))); err != nil {
		return nil, err
	}
	return k.readOwn()
}
