// Mangen writes the packages' manual pages, from the help that a rowel binary prints.
//
//	mangen -version VERSION -time SECONDS ROWEL DIR
//
// "rowel plugin install" gets rowel-plugin-install.1.gz. Each of Slurm's names is a link such as sbatch.1rowel.gz, so
// that it does not collide with Slurm's own page.
package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

func main() {
	version := flag.String("version", "dev", "the version in the pages' footer")
	seconds := flag.Int64("time", 0, "the pages' date, in seconds since 1970")
	flag.Parse()
	if flag.NArg() != 2 {
		fmt.Fprintln(os.Stderr, "usage: mangen -version VERSION -time SECONDS ROWEL DIR")
		os.Exit(64)
	}
	m := manual{rowel: flag.Arg(0), dir: flag.Arg(1), version: *version, date: time.Unix(*seconds, 0).UTC()}
	if err := m.write(); err != nil {
		fmt.Fprintln(os.Stderr, "mangen:", err)
		os.Exit(1)
	}
}

type manual struct {
	rowel, dir, version string
	date                time.Time
}

func (m manual) write() error {
	if err := os.MkdirAll(m.dir, 0o755); err != nil {
		return err
	}
	if err := m.writePages(nil); err != nil {
		return err
	}
	return m.linkSlurmNames()
}

// writePages writes the page of a command, and those of its subcommands.
func (m manual) writePages(command []string) error {
	p, err := m.help(command...)
	if err != nil {
		return err
	}
	if err := create(filepath.Join(m.dir, p.name+".1.gz"), p.roff(m.version, m.date)); err != nil {
		return err
	}
	for _, name := range p.commands() {
		if err := m.writePages(append(command[:len(command):len(command)], name)); err != nil {
			return err
		}
	}
	return nil
}

func (m manual) linkSlurmNames() error {
	links, err := os.MkdirTemp("", "mangen-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(links)
	if _, err := m.run("slurm-links", links); err != nil {
		return err
	}
	entries, err := os.ReadDir(links)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		p, err := m.help(entry.Name())
		if err != nil {
			return err
		}
		if err := os.Symlink(p.name+".1.gz", filepath.Join(m.dir, entry.Name()+".1rowel.gz")); err != nil {
			return err
		}
	}
	return nil
}

func (m manual) help(command ...string) (page, error) {
	text, err := m.run(append([]string{"--help"}, command...)...)
	return parse(text), err
}

func (m manual) run(args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(m.rowel, args...)
	cmd.Env, cmd.Stderr = []string{}, &stderr // the builder's settings must not reach the pages
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", cmd, err, strings.TrimSpace(stderr.String()))
	}
	return string(out), nil
}

// create writes a compressed file. It fails if the file exists, as when two commands have the same page name.
func create(path, text string) error {
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return err
	}
	compressed := gzip.NewWriter(file)
	_, err = io.WriteString(compressed, text)
	return errors.Join(err, compressed.Close(), file.Close())
}
