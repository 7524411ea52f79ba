package hook

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Programs returns the programs of a prolog or epilog in the order in which they run. Each line of the list is a program,
// a directory or a glob pattern. As in Slurm, matches run in reverse alphabetical order, and a pattern must have one.
func Programs(list string) (programs []string, _ error) {
	for entry := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == '\n' }) {
		found, err := expand(entry)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", entry, err)
		}
		slices.Sort(found)
		slices.Reverse(found)
		programs = append(programs, found...)
	}
	return programs, nil
}

func expand(entry string) (paths []string, _ error) {
	info, err := os.Stat(entry)
	if err == nil && info.IsDir() {
		files, err := os.ReadDir(entry)
		for _, file := range files {
			if !file.IsDir() && !strings.HasPrefix(file.Name(), ".") {
				paths = append(paths, filepath.Join(entry, file.Name()))
			}
		}
		return paths, err
	}
	if err == nil || !strings.ContainsAny(entry, "*?[") {
		return []string{entry}, nil // running a missing one tells why
	}
	pattern := strings.ReplaceAll(filepath.Clean(entry), "[!", "[^")
	if paths, err = filepath.Glob(pattern); err != nil {
		return nil, err
	}
	paths = slices.DeleteFunc(paths, func(path string) bool { return strings.Count(path, "/.") > strings.Count(pattern, "/.") })
	if len(paths) == 0 {
		return nil, errors.New("no file matches")
	}
	return paths, nil
}
