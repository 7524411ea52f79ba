package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

var errNoHistory = errors.New("nothing was checked, because the git history is missing")

// repository is a working tree.
type repository struct{ root string }

// source is one version of a Go file.
type source struct {
	path string // from the root
	text []byte
}

// changedFiles returns both versions of the Go files in which the working tree differs from a commit. A renamed file
// is in each list under its name at that time.
func (r repository) changedFiles(since string) (before, after []source, _ error) {
	if _, err := r.git("", "cat-file", "-e", since+"^{commit}"); err != nil {
		const remedy = `use a git clone that has it; in a shallow one, run "git fetch --unshallow"`
		return nil, nil, fmt.Errorf("%w: commit %.12s not found: %s", errNoHistory, since, remedy)
	}
	tracked, err := r.git("", "diff", "--name-only", "-z", "--no-renames", since, "--", "*.go")
	if err != nil {
		return nil, nil, err
	}
	untracked, err := r.git("", "ls-files", "-z", "--others", "--exclude-standard", "--", "*.go")
	if err != nil {
		return nil, nil, err
	}
	paths := strings.FieldsFunc(string(tracked)+string(untracked), func(c rune) bool { return c == 0 })
	slices.Sort(paths)
	paths = slices.Compact(paths) // after "git rm --cached", a file is in both lists

	for _, path := range paths {
		text, err := os.ReadFile(filepath.Join(r.root, path))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		after = append(after, source{path: path, text: text})
	}
	before, err = r.committed(since, paths)
	return before, after, err
}

// committed returns those of the files that a commit has. One process reads them all, since a move can change hundreds.
func (r repository) committed(commit string, paths []string) (files []source, _ error) {
	var names strings.Builder
	for _, path := range paths {
		fmt.Fprintf(&names, "%s:%s\n", commit, path)
	}
	out, err := r.git(names.String(), "cat-file", "--batch=%(objectsize)")
	if err != nil {
		return nil, err
	}
	objects := bufio.NewReader(bytes.NewReader(out))
	for _, path := range paths {
		header, err := objects.ReadString('\n')
		if err != nil {
			return nil, fmt.Errorf("read %s of commit %s: %w", path, commit, err)
		}
		if strings.HasSuffix(header, " missing\n") {
			continue
		}
		var size int
		if _, err := fmt.Sscanln(header, &size); err != nil {
			return nil, fmt.Errorf("read the size of %s in %q: %w", path, header, err)
		}
		text := make([]byte, size+1) // git adds a newline
		if _, err := io.ReadFull(objects, text); err != nil {
			return nil, fmt.Errorf("read %s of commit %s: %w", path, commit, err)
		}
		files = append(files, source{path: path, text: text[:size]})
	}
	return files, nil
}

func (r repository) git(input string, args ...string) ([]byte, error) {
	command := exec.Command("git", args...)
	command.Dir = r.root
	command.Stdin = strings.NewReader(input)
	return output(command)
}

// output returns a command's standard output. An error includes its standard error.
func output(command *exec.Cmd) ([]byte, error) {
	var stderr strings.Builder
	command.Stderr = &stderr
	out, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("%.200s: %w\n%s", command, err, &stderr)
	}
	return out, nil
}
