package tmpdir

import (
	"encoding/json"
	"os"
	"path/filepath"
)

// Private describes an attempt's private directories. Its shim stores it in the spool, for the attempt's containers
// and for the cleanup after a crash.
type Private struct {
	Dirs  []string `json:"dirs"`  // as the job sees them
	Store string   `json:"store"` // the node's directory that holds their files
}

// PrivateNote returns the path of that file for the attempt with a record in the spool.
func PrivateNote(record string) string {
	return filepath.Join(filepath.Dir(filepath.Dir(record)), "tmp", filepath.Base(record)+".private")
}

// ReadPrivate returns the zero value for an attempt without private directories.
func ReadPrivate(record string) (p Private) {
	text, err := os.ReadFile(PrivateNote(record))
	if err != nil || json.Unmarshal(text, &p) != nil { // a truncated note was written before there was a store
		return Private{}
	}
	return p
}
