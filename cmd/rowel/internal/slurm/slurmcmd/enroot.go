package slurmcmd

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

// ExpandEnroot turns a call through the link "enroot" into a subcommand. If PATH has the real enroot, that replaces this
// process: it may have been installed after the link, or only on some nodes.
func ExpandEnroot(words []string) []string {
	if filepath.Base(words[0]) != "enroot" {
		return words
	}
	self, _ := os.Executable() // other copies are known by their name
	for _, dir := range filepath.SplitList(os.Getenv("PATH")) {
		program, err := filepath.EvalSymlinks(filepath.Join(dir, "enroot"))
		if err == nil && filepath.IsAbs(dir) && program != self && filepath.Base(program) != "rowel" {
			_ = syscall.Exec(program, words, os.Environ()) // a shell would skip it too
		}
	}
	return append([]string{"rowel", "enroot"}, words[1:]...)
}

// linkEnroot creates the link "enroot", unless the name is taken. rowel-lite lacks that command.
func linkEnroot(dir string) error {
	self, err := os.Executable()
	if err == nil {
		err = os.Symlink(self, filepath.Join(dir, "enroot"))
	}
	if errors.Is(err, os.ErrExist) {
		return nil
	}
	return err
}
