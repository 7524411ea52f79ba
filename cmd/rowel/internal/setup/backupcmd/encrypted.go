package backupcmd

import (
	"crypto/fips140"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"filippo.io/age"
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/native/authcmd"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/wire"
)

// summary is what an encrypted backup says of itself without a key. It has nothing that a user has written.
type summary struct {
	StateFormat int       `json:"state_format"`
	StateSHA256 string    `json:"state_sha256"`
	ClusterID   string    `json:"cluster_id"`
	Cluster     string    `json:"cluster"`
	Index       uint64    `json:"index"`
	Term        uint64    `json:"term"`
	At          time.Time `json:"at"`
	Version     string    `json:"version"`
	Level       uint32    `json:"level"`
	History     *int      `json:"history,omitempty"`

	Uncounted   bool              `json:"uncounted,omitempty"` // the state was newer than the command, so the following are empty
	NextJob     uint64            `json:"next_job"`
	Jobs        map[string]uint64 `json:"jobs"`
	Nodes       int               `json:"nodes"`
	Plugins     int               `json:"plugins"`
	Members     int               `json:"members"`
	Controllers []string          `json:"controllers"` // API addresses
}

func summaryOf(c *backupContents) *summary {
	return &summary{
		StateFormat: c.Format, StateSHA256: c.SHA256, ClusterID: c.ClusterID, Cluster: c.Cluster,
		Index: c.Index, Term: c.Term, At: c.At, Version: c.Version, Level: uint32(c.Level), History: c.history,
		Uncounted: c.newer, NextJob: uint64(c.NextJob), Jobs: c.jobs, Nodes: c.Nodes, Plugins: c.Plugins,
		Members: c.Members, Controllers: strings.Fields(c.MemberAddresses),
	}
}

func (s *summary) fill(c *backupContents) {
	c.Format, c.SHA256, c.ClusterID, c.Cluster = s.StateFormat, s.StateSHA256, s.ClusterID, s.Cluster
	c.Index, c.Term, c.At, c.Version, c.Level = s.Index, s.Term, s.At, s.Version, s.Level
	c.history, c.newer = s.History, s.Uncounted || s.Level > wire.FeatureLevel
	c.NextJob, c.jobs, c.Nodes, c.Plugins = core.JobID(s.NextJob), s.Jobs, s.Nodes, s.Plugins
	c.Members, c.MemberAddresses = s.Members, strings.Join(s.Controllers, " ")
}

// verifyEncrypted checks all entries of an encrypted backup without a key, and describes it.
func (f *savedFile) verifyEncrypted(contents *backupContents) error {
	if f.manifest.Summary == nil {
		return fmt.Errorf("the backup's %s is corrupt: it has no summary", manifestName)
	}
	f.manifest.Summary.fill(contents)
	contents.config = f.manifest.SHA256[recovery.EntryName] != ""
	names := []string{encryptedStateName}
	if contents.config {
		names = append(names, recovery.EntryName)
	}
	if contents.history != nil {
		names = append(names, encryptedHistoryName)
	}
	for _, name := range names {
		sum := sha256.New()
		entry, err := f.archive.Open(name)
		if err == nil {
			_, err = io.Copy(sum, entry)
		}
		if err == nil && hex.EncodeToString(sum.Sum(nil)) != f.manifest.SHA256[name] {
			err = errors.New("wrong SHA-256")
		}
		if err != nil {
			return fmt.Errorf("the backup's %s is corrupt: %w", name, err)
		}
	}
	return nil
}

// keySource returns the key of the encrypted entry with this header.
type keySource func(header []byte) (fileKey []byte, _ error)

// unlock gets the keys of the state and the history, so that the file is read from then on like an unencrypted one.
func (f *savedFile) unlock(source keySource) error {
	if fips140.Enforced() {
		return core.Errorf(core.Conflict, "GODEBUG=fips140=only forbids the cipher of this backup: see docs/backup.md")
	}
	keys := map[string]age.Identity{}
	for _, name := range []string{encryptedStateName, encryptedHistoryName} {
		if f.manifest.SHA256[name] == "" {
			continue
		}
		var header []byte
		entry, err := f.archive.Open(name)
		if err == nil {
			header, err = age.ExtractHeader(entry)
		}
		if err != nil {
			return core.Errorf(core.Invalid, "the backup's %s is corrupt: %w", name, err)
		}
		fileKey, err := source(header)
		if err != nil {
			return err
		}
		keys[name] = age.NewInjectedFileKeyIdentity(fileKey)
	}
	f.keys = keys
	return nil
}

func (f *savedFile) decrypt(name string) (io.Reader, error) {
	entry, err := f.archive.Open(name)
	if err != nil {
		return nil, err
	}
	return age.Decrypt(entry, f.keys[name])
}

// fromRecoveryKey asks for the secret once, when it is first needed.
func fromRecoveryKey(path string, secret func() (string, error)) keySource {
	secret = sync.OnceValues(secret)
	return func(header []byte) ([]byte, error) { return recovery.Unwrap(path, header, secret) }
}

func keyFileFlag(usage string) cli.Flag {
	return &cli.StringFlag{Name: "key-file", Usage: "`FILE` with the recovery key, or - for standard input; " + usage}
}

// checkKeyFile refuses to read both the key and the backup from standard input.
func checkKeyFile(c *cli.Context) error {
	if c.String("key-file") == "-" && c.Args().First() == "-" {
		return command.UsageErrorf("%s: standard input cannot have both the key and the file", command.Name(c))
	}
	return nil
}

// fromKeyFile takes the recovery key from --key-file.
func fromKeyFile(c *cli.Context) keySource {
	return fromRecoveryKey(c.Args().First(), func() (string, error) {
		if c.String("key-file") == "-" {
			return authcmd.ReadSecretFile(c, "Recovery key")
		}
		text, err := inputfile.ReadSmallText(c.String("key-file"))
		if err != nil {
			return "", core.Errorf(core.Invalid, "read the recovery key: %w", err)
		}
		return string(text), nil
	})
}

// fromCluster has the controllers decrypt. If they cannot, it reads the recovery key from standard input.
func fromCluster(c *cli.Context, client *api.Client) keySource {
	path := c.Args().First()
	fallback := fromRecoveryKey(path, func() (secret string, err error) {
		if path != "-" {
			secret, err = authcmd.ReadSecretFile(c, "Recovery key")
		}
		if secret == "" || err != nil {
			return "", core.Errorf(core.Denied, "recovery key required: no reachable controller can decrypt %s; give --key-file", path)
		}
		return secret, nil
	})
	return func(header []byte) ([]byte, error) {
		fileKey, err := client.UnwrapBackupKey(c.Context, header)
		if err != nil || len(fileKey) > 0 {
			return fileKey, err
		}
		return fallback(header)
	}
}
