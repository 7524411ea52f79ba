package raftcmd

import (
	"archive/zip"
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/consensus"
	"github.com/rowelhq/rowel/core/controller"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/core/wire"
)

// A backup is a zip archive with these files.
const (
	stateName   = "state.snap"
	historyName = "history.pb" // length-delimited wire.ImportBatch messages
)

// backupContents describes a backup or a snapshot.
type backupContents struct {
	controller.SnapshotContents
	history *int // records; nil in a snapshot
}

// addHistory turns the snapshot in the file into a backup.
func (s *snapshotFile) addHistory(ctx context.Context, client *api.Client, stale bool) error {
	snapshot, err := os.ReadFile(s.file.Name())
	if err != nil {
		return cannotCreate(err)
	}
	opened, err := consensus.OpenSnapshot(bytes.NewReader(snapshot))
	if err != nil {
		return err
	}
	var archive *zip.Writer
	err = client.SaveHistory(ctx, opened.Header.Index, stale, func() (func(*wire.ImportBatch) error, error) {
		to, err := s.begin(func(int) {})
		if err == nil {
			archive = zip.NewWriter(to)
			to, err = archive.CreateHeader(&zip.FileHeader{Name: stateName, Method: zip.Store, Modified: opened.Header.At})
		}
		if err == nil {
			_, err = to.Write(snapshot)
		}
		if err == nil {
			to, err = archive.CreateHeader(&zip.FileHeader{Name: historyName, Method: zip.Deflate, Modified: opened.Header.At})
		}
		return func(batch *wire.ImportBatch) error {
			_, err := protodelim.MarshalTo(to, batch)
			return err
		}, err
	})
	if err != nil {
		return err
	}
	return archive.Close()
}

// openBackup returns the archive in a file, or nil if the file is no backup.
func openBackup(file *os.File) (*zip.Reader, error) {
	magic := make([]byte, 4)
	if _, err := file.ReadAt(magic, 0); err != nil || string(magic) != "PK\x03\x04" {
		return nil, nil // a pipe can only have a snapshot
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

// inspectFile verifies all of a backup or a snapshot, and copies the snapshot to a writer.
func inspectFile(file *os.File, snapshot io.Writer) (contents backupContents, err error) {
	archive, err := openBackup(file)
	var from io.Reader = file
	if archive != nil {
		from, err = archive.Open(stateName)
	}
	if err != nil {
		return contents, err
	}
	if snapshot != io.Discard {
		from = inputfile.Limit(from, file.Name(), core.MaxSnapshotBytes)
	}
	contents.SnapshotContents, err = controller.InspectSnapshot(io.TeeReader(from, snapshot)) // a wrong file is refused at its header
	if err == nil {
		_, err = io.Copy(snapshot, from)
	}
	if err != nil || archive == nil {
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
