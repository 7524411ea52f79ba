package backupcmd

import (
	"archive/zip"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"hash"
	"io"

	"filippo.io/age"
	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/rowelhq/rowel/cmd/rowel/internal/setup/recovery"
	"github.com/rowelhq/rowel/core/wire"
)

// backupWriter writes an archive from its start to its end, so that the destination can be a pipe.
type backupWriter struct {
	archive    *zip.Writer
	contents   *backupContents // it counts the history there
	recipients []age.Recipient // none: the state and the history are not encrypted

	sums    map[string]hash.Hash // of the encrypted entries
	entry   io.Writer            // the one that is being written
	filters []io.Closer          // those of that entry, outermost first
}

// beginBackup writes the state and the configuration, which may be nil.
func beginBackup(to io.Writer, contents *backupContents, recipients []age.Recipient, snapshot, config []byte) (*backupWriter, error) {
	w := &backupWriter{archive: zip.NewWriter(to), contents: contents, recipients: recipients, sums: map[string]hash.Hash{}}
	contents.format, contents.config = plainFormat, config != nil
	state := stateName
	if w.encrypts() {
		contents.format, state = encryptedFormat, encryptedStateName
	}
	if err := w.store(state, snapshot); err != nil {
		return nil, err
	}
	if config != nil {
		if err := w.store(recovery.EntryName, config); err != nil {
			return nil, err
		}
	}
	return w, nil
}

func (w *backupWriter) encrypts() bool { return len(w.recipients) > 0 }

func (w *backupWriter) store(name string, contents []byte) error {
	if err := w.beginEntry(name, zip.Store); err != nil {
		return err
	}
	_, err := w.entry.Write(contents)
	return err
}

// beginEntry ends the previous entry. It encrypts the state and the history if their names say so.
func (w *backupWriter) beginEntry(name string, method uint16) (err error) {
	for _, filter := range w.filters {
		if err := filter.Close(); err != nil {
			return err
		}
	}
	w.filters = nil
	w.entry, err = w.archive.CreateHeader(&zip.FileHeader{Name: name, Method: method, Modified: w.contents.At})
	if err != nil || name == manifestName || !w.encrypts() {
		return err
	}
	w.sums[name] = sha256.New()
	w.entry = io.MultiWriter(w.entry, w.sums[name])
	if name == recovery.EntryName { // no admin may read the CA key, so it is encrypted for the recovery key alone
		return nil
	}
	encrypted, err := age.Encrypt(w.entry, w.recipients...)
	if err != nil {
		return err
	}
	w.entry, w.filters = encrypted, []io.Closer{encrypted}
	if name == encryptedHistoryName {
		compressed := gzip.NewWriter(encrypted)
		w.entry, w.filters = compressed, []io.Closer{compressed, encrypted}
	}
	return nil
}

func (w *backupWriter) beginHistory() error {
	w.contents.history = new(0)
	if w.encrypts() {
		return w.beginEntry(encryptedHistoryName, zip.Store)
	}
	return w.beginEntry(historyName, zip.Deflate)
}

func (w *backupWriter) add(batch *wire.ImportBatch) error {
	*w.contents.history += len(batch.GetOwn()) + len(batch.GetJobs())
	_, err := protodelim.MarshalTo(w.entry, batch)
	return err
}

// finish writes the manifest, which is last because it has the checksums of the other entries.
func (w *backupWriter) finish() error {
	if err := w.beginEntry(manifestName, zip.Store); err != nil {
		return err
	}
	m := manifest{Format: w.contents.format, Lacks: w.contents.lacks}
	if w.encrypts() {
		m.Summary, m.SHA256 = summaryOf(w.contents), map[string]string{}
		for name, sum := range w.sums {
			m.SHA256[name] = hex.EncodeToString(sum.Sum(nil))
		}
	}
	if err := json.NewEncoder(w.entry).Encode(m); err != nil {
		return err
	}
	return w.archive.Close()
}
