package pmi

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
)

const maxLibraryBytes = 16 << 20

// callsSlurm reports whether a library is Slurm's libpmi.so, which ignores descriptor 3 and speaks Slurm's own protocol
// to srun. One that cannot be read, as after Slurm's removal, counts too. OpenPMIx has a library of that name that works.
func callsSlurm(path string) bool {
	if !strings.HasPrefix(filepath.Base(path), "libpmi.so") {
		return false
	}
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() || info.Size() > maxLibraryBytes {
		return true
	}
	code, err := os.ReadFile(path)
	return err != nil || bytes.Contains(code, []byte("libslurm"))
}
