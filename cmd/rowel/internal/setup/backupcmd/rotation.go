package backupcmd

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// rotatedLayout names the backups of --keep, as rowel-backup.service names its own.
const rotatedLayout = "daily-2006-01-02T150405Z.backup"

func rotatedPath(dir string, now time.Time) string {
	return filepath.Join(dir, now.UTC().Format(rotatedLayout))
}

// deleteOldBackups leaves the given number of backups beside saved, including that one even if the clock went back.
func deleteOldBackups(saved string, keep int) error {
	dir := filepath.Dir(saved)
	entries, err := os.ReadDir(dir) // the oldest come first
	others := slices.DeleteFunc(entries, func(entry os.DirEntry) bool {
		_, err := time.Parse(rotatedLayout, entry.Name())
		return err != nil || entry.Name() == filepath.Base(saved)
	})
	for _, old := range others[:max(0, len(others)-(keep-1))] {
		err = errors.Join(err, os.Remove(filepath.Join(dir, old.Name())))
	}
	return err
}
