package backupcmd

import (
	"archive/zip"
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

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

// A backup is a zip archive with these files, and with recovery.EntryName if its machine has a recovery key.
const (
	manifestName = "backup.json"
	stateName    = "state.snap"
	historyName  = "history.pb" // length-delimited wire.ImportBatch messages
)

// backupFormat is raised for a change that an older reader must not ignore. Format 1 has no manifest.
const backupFormat = 2

type manifest struct {
	Format int      `json:"format"`
	Lacks  []string `json:"lacks,omitempty"`
}

// backupContents describes a backup or a snapshot.
type backupContents struct {
	controller.SnapshotContents
	history *int // records; nil in a snapshot
	format  int  // of the backup; 0 in a snapshot
	config  bool // it has the encrypted configuration
	newer   bool // the state has a later feature level, so only its header and checksum are known

	lacks []string // see savedConfig
}

// backupWriter writes a backup from its start to its end, so that the destination can be a pipe.
type backupWriter struct {
	archive *zip.Writer
	history io.Writer
	records int
}

// beginBackup writes all but the history.
func beginBackup(to io.Writer, at time.Time, snapshot []byte, config savedConfig) (*backupWriter, error) {
	w := &backupWriter{archive: zip.NewWriter(to)}
	described, err := json.Marshal(manifest{Format: backupFormat, Lacks: config.lacks})
	store := func(name string, contents []byte) {
		var entry io.Writer
		if err == nil && contents != nil {
			entry, err = w.archive.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store, Modified: at})
		}
		if entry != nil {
			_, err = entry.Write(contents)
		}
	}
	store(manifestName, described)
	store(stateName, snapshot)
	store(recovery.EntryName, config.sealed)
	if err == nil {
		w.history, err = w.archive.CreateHeader(&zip.FileHeader{Name: historyName, Method: zip.Deflate, Modified: at})
	}
	return w, err
}

func (w *backupWriter) add(batch *wire.ImportBatch) error {
	w.records += len(batch.GetOwn()) + len(batch.GetJobs())
	_, err := protodelim.MarshalTo(w.history, batch)
	return err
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
	if m.Format > backupFormat {
		return manifest{}, fmt.Errorf("the backup has format %d, and this version reads up to %d: use the version that saved it", m.Format, backupFormat)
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

// inspectFile verifies all of a backup or a snapshot, and copies the snapshot to a writer.
func inspectFile(file *os.File, snapshot io.Writer) (contents backupContents, err error) {
	archive, err := openBackup(file)
	var from io.Reader = file
	if archive != nil {
		var m manifest
		if m, err = readManifest(archive); err == nil {
			contents.format, contents.lacks = m.Format, m.Lacks
			from, err = archive.Open(stateName)
		}
	}
	if err != nil {
		return contents, err
	}
	if snapshot != io.Discard {
		from = inputfile.Limit(from, file.Name(), core.MaxSnapshotBytes)
	}
	err = contents.inspectState(io.TeeReader(from, snapshot)) // a wrong file is refused at its header
	if err == nil {
		_, err = io.Copy(snapshot, from)
	}
	if err != nil || archive == nil {
		return contents, err
	}
	if contents.config, err = checkConfig(archive); err != nil {
		return contents, err
	}
	contents.history = new(0)
	return contents, eachBatch(archive, func(batch *wire.ImportBatch) error {
		*contents.history += len(batch.GetOwn()) + len(batch.GetJobs())
		return nil
	})
}

// eachBatch reads the history of a backup.
func eachBatch(archive *zip.Reader, do func(*wire.ImportBatch) error) error {
	const maxBatchBytes = 256 << 20
	file, err := archive.Open(historyName)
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
func restoreHistory(ctx context.Context, client *api.Client, file *os.File) (added int, err error) {
	archive, err := openBackup(file)
	if archive == nil {
		return 0, cmp.Or(err, errors.New("the backup has changed"))
	}
	err = eachBatch(archive, func(batch *wire.ImportBatch) error {
		stored, err := client.ImportHistory(ctx, batch)
		added += stored
		return err
	})
	return added, err
}
