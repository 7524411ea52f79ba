package backupcmd

import (
	"archive/zip"
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"filippo.io/age"
	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core"
	api "github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/controller"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/wire"
)

// A backup is a zip archive with a manifest, the state and the history, and with recovery.EntryName if root has saved it on a
// controller. An encrypted snapshot is such an archive without the history.
const (
	manifestName = "backup.json"
	stateName    = "state.snap"
	historyName  = "history.pb" // length-delimited wire.ImportBatch messages

	encryptedStateName   = stateName + ".age"
	encryptedHistoryName = historyName + ".gz.age"
)

// A format is added for a change that an older reader must not ignore. Format 1 has no manifest.
const (
	plainFormat     = 2 // of a cluster without a recovery key
	encryptedFormat = 3
)

type manifest struct {
	Format int      `json:"format"`
	Lacks  []string `json:"lacks,omitempty"`

	// Only encryptedFormat has these.
	Summary *summary          `json:"summary,omitempty"`
	SHA256  map[string]string `json:"sha256,omitempty"` // of each other entry
}

// backupContents describes a backup or a snapshot.
type backupContents struct {
	controller.SnapshotContents
	jobs    map[string]uint64 // by state
	history *int              // records; nil in a snapshot
	format  int               // of the backup; 0 in an unencrypted snapshot
	config  bool              // it has the encrypted configuration
	newer   bool              // the state has a later feature level, so only its header and checksum are known

	lacks []string // see savedConfig
}

func (c *backupContents) isEncrypted() bool { return c.format == encryptedFormat }

// savedFile reads a backup or a snapshot of any format.
type savedFile struct {
	*os.File
	archive  *zip.Reader // nil: the file is only a state
	manifest manifest
	keys     map[string]age.Identity // by entry; nil until unlock
}

// openInput opens a backup or a snapshot; "-" is standard input. A pipe is copied to a temporary file without a name.
func openInput(path string, stdin io.Reader) (*os.File, error) {
	from := stdin
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, command.TrimPathError(err)
		}
		if info, err := file.Stat(); err != nil || info.Mode()&(os.ModeNamedPipe|os.ModeSocket) == 0 {
			return file, nil
		}
		defer file.Close()
		from = file
	}
	copied, err := os.CreateTemp("", "rowel-backup-")
	if err != nil {
		return nil, err
	}
	err = os.Remove(copied.Name())
	if err == nil {
		_, err = io.Copy(copied, from)
	}
	if err == nil {
		_, err = copied.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(err, copied.Close())
	}
	return copied, nil
}

// readManifest refuses a backup that is too new.
func readManifest(archive *zip.Reader) (m manifest, _ error) {
	file, err := archive.Open(manifestName)
	if errors.Is(err, fs.ErrNotExist) {
		return manifest{Format: 1}, nil
	}
	if err == nil {
		err = json.NewDecoder(io.LimitReader(file, 1<<20)).Decode(&m)
	}
	if err == nil {
		_, err = io.Copy(io.Discard, file) // its end verifies the checksum
	}
	if err != nil {
		return manifest{}, fmt.Errorf("the backup's %s is corrupt: %w", manifestName, err)
	}
	if m.Format > encryptedFormat {
		return manifest{}, fmt.Errorf("the backup has format %d, and this version reads up to %d: use the version that saved it", m.Format, encryptedFormat)
	}
	return m, nil
}

// checkConfig verifies the checksum of a backup's encrypted configuration, and reports whether it has one.
func checkConfig(archive *zip.Reader) (bool, error) {
	file, err := archive.Open(recovery.EntryName)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	if err == nil {
		_, err = io.Copy(io.Discard, file)
	}
	if err != nil {
		return false, fmt.Errorf("the configuration in the backup is corrupt: %w", err)
	}
	return true, nil
}

// openBackup returns the archive in a file, or nil if the file is no backup.
func openBackup(file *os.File) (*zip.Reader, error) {
	magic := make([]byte, 4)
	if _, err := file.ReadAt(magic, 0); err != nil || string(magic) != "PK\x03\x04" {
		return nil, nil
	}
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	archive, err := zip.NewReader(file, info.Size())
	if err != nil {
		return nil, fmt.Errorf("the backup is truncated or corrupt: %w", err)
	}
	return archive, nil
}

// inspectState verifies and describes a snapshot. For one of a later feature level, the checksum suffices.
func (c *backupContents) inspectState(from io.Reader) error {
	var start bytes.Buffer
	probe, err := consensus.OpenSnapshot(io.TeeReader(from, &start))
	from = io.MultiReader(&start, from)
	c.newer = err == nil && probe.Header.Level > wire.FeatureLevel
	if !c.newer {
		c.SnapshotContents, err = controller.InspectSnapshot(from)
		c.jobs = map[string]uint64{}
		for state := core.JobPending; state.Known(); state++ {
			if n := c.Jobs.Of(state); n > 0 {
				c.jobs[state.String()] = n
			}
		}
		return err
	}
	c.SnapshotHeader = probe.Header
	snapshot, err := consensus.OpenSnapshot(from)
	if err == nil {
		_, err = io.Copy(io.Discard, snapshot)
	}
	if err != nil {
		return core.Errorf(core.Invalid, "%w", err)
	}
	c.SHA256 = hex.EncodeToString(snapshot.SHA256())
	return nil
}

// inspectFile verifies all of a backup or a snapshot without a key. It copies an unencrypted state to a writer.
func inspectFile(file *os.File, snapshot io.Writer) (backupContents, error) {
	return (&savedFile{File: file}).inspect(snapshot)
}

// inspect verifies all of the file, and copies the state to a writer. Of an encrypted file that is not unlocked, it
// verifies only the checksums and copies nothing.
func (f *savedFile) inspect(snapshot io.Writer) (contents backupContents, err error) {
	if f.archive, err = openBackup(f.File); f.archive != nil {
		f.manifest, err = readManifest(f.archive)
	}
	if err != nil {
		return contents, err
	}
	contents.format, contents.lacks = f.manifest.Format, f.manifest.Lacks
	if contents.isEncrypted() && f.keys == nil {
		err = f.verifyEncrypted(&contents)
		return contents, err
	}
	from, err := f.openState()
	if err != nil {
		return contents, err
	}
	if snapshot != io.Discard {
		from = inputfile.Limit(from, f.Name(), core.MaxSnapshotBytes)
	}
	err = contents.inspectState(io.TeeReader(from, snapshot)) // a wrong file is refused at its header
	if err == nil {
		_, err = io.Copy(snapshot, from)
	}
	if err != nil || f.archive == nil {
		return contents, err
	}
	if contents.config, err = checkConfig(f.archive); err != nil {
		return contents, err
	}
	if contents.isEncrypted() && f.keys[encryptedHistoryName] == nil { // it is a snapshot
		return contents, nil
	}
	contents.history = new(0)
	return contents, f.eachBatch(func(batch *wire.ImportBatch) error {
		*contents.history += len(batch.GetOwn()) + len(batch.GetJobs())
		return nil
	})
}

func (f *savedFile) openState() (io.Reader, error) {
	switch {
	case f.archive == nil:
		return f.File, nil
	case f.keys != nil:
		return f.decrypt(encryptedStateName)
	}
	return f.archive.Open(stateName)
}

func (f *savedFile) openHistory() (io.Reader, error) {
	if f.keys == nil {
		return f.archive.Open(historyName)
	}
	compressed, err := f.decrypt(encryptedHistoryName)
	if err != nil {
		return nil, err
	}
	return gzip.NewReader(compressed)
}

// eachBatch reads the history of a backup.
func (f *savedFile) eachBatch(do func(*wire.ImportBatch) error) error {
	const maxBatchBytes = 256 << 20
	file, err := f.openHistory()
	if err != nil {
		return err
	}
	for r := bufio.NewReader(file); ; {
		batch := new(wire.ImportBatch)
		err := protodelim.UnmarshalOptions{MaxSize: maxBatchBytes}.UnmarshalFrom(r, batch)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			err = fmt.Errorf("the history in the backup is corrupt: %w", err)
		} else {
			err = do(batch)
		}
		if err != nil {
			return err
		}
	}
}

// restoreHistory adds the records and steps of a backup that the cluster lacks, and returns their number.
func restoreHistory(ctx context.Context, client *api.Client, file *savedFile) (added int, err error) {
	err = file.eachBatch(func(batch *wire.ImportBatch) error {
		stored, err := client.ImportHistory(ctx, batch)
		added += stored
		return err
	})
	return added, err
}
