package container

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	securejoin "github.com/cyphar/filepath-securejoin"
	"golang.org/x/sys/unix"

	"github.com/rowelhq/rowel/core/agent/container/containerenv"
	"github.com/rowelhq/rowel/core/agent/container/internal/imagestore"
	"github.com/rowelhq/rowel/core/inputfile"
)

// imageConfig is what an image says about running it.
type imageConfig struct {
	env         []string // from an OCI configuration, or from a SIF image's scripts once they have run
	environment string   // the text of /etc/environment
	fstab       string   // the text of /etc/fstab
	workdir     string
	entrypoint  []string // the command follows it
	sifScripts  bool     // they have yet to run
}

// readImageConfig reads an image whose files are at root. Only a squashfs has its configuration in enroot's files: in
// other images, those are the distribution's.
func readImageConfig(image *imagestore.Image, root string) (*imageConfig, error) {
	c := &imageConfig{env: image.Env, workdir: image.Workdir, entrypoint: image.Entrypoint}
	if image.File == nil && (len(c.entrypoint) > 0 || len(c.env) > 0) {
		return c, nil
	}
	if image.File != nil && hasFile(root, "/.singularity.d/env") {
		if c.sifScripts = true; hasFile(root, "/.singularity.d/runscript") {
			c.entrypoint = []string{"/.singularity.d/runscript"}
		}
		return c, nil
	}
	if hasFile(root, "/etc/rc") {
		c.entrypoint = []string{shellOf(root), "/etc/rc"}
	}
	if image.File == nil {
		return c, nil
	}
	var texts [3][]byte
	for i, name := range []string{"/etc/environment", "/etc/fstab", "/etc/rc"} {
		var err error
		if texts[i], err = readImageFile(root, name); err != nil {
			return nil, err
		}
	}
	c.environment, c.fstab, c.workdir = string(inputfile.Decode(texts[0])), string(texts[1]), parseWorkdir(string(texts[2]))
	return c, nil
}

// shellOf returns the shell for an image's scripts, which may use bash's syntax if it has that.
func shellOf(root string) string {
	if hasFile(root, "/bin/bash") {
		return "/bin/bash"
	}
	return "/bin/sh"
}

func hasFile(root, name string) bool {
	path, err := securejoin.SecureJoin(root, name)
	if err == nil {
		_, err = os.Lstat(path)
	}
	return err == nil
}

// maxImageFileBytes bounds the configuration files of an image.
const maxImageFileBytes = 16 << 20

// readImageFile returns the content of a file in an image, or nothing if there is none.
func readImageFile(root, name string) ([]byte, error) {
	path, err := securejoin.SecureJoin(root, name)
	if err != nil {
		return nil, err
	}
	file, err := os.OpenFile(path, os.O_RDONLY|unix.O_NONBLOCK, 0) // a FIFO must not block
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ENOTDIR) {
		return nil, nil
	} else if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, errors.Unwrap(err))
	}
	defer file.Close()
	if info, err := file.Stat(); err == nil && (!info.Mode().IsRegular() || info.Size() > maxImageFileBytes) {
		return nil, fmt.Errorf("its %s is not a regular file of at most %d MiB", name, maxImageFileBytes>>20)
	}
	text, err := io.ReadAll(io.LimitReader(file, maxImageFileBytes))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, errors.Unwrap(err))
	}
	return text, nil
}

// replaceImageFile replaces a file or link in a writable root by what create puts at a path. The job's other containers
// may be reading it.
func replaceImageFile(root, name string, create func(path string) error) error {
	dir, err := securejoin.SecureJoin(root, filepath.Dir(name))
	if err != nil {
		return err
	}
	partial := filepath.Join(dir, fmt.Sprint(".rowel-", os.Getpid()))
	if err = os.MkdirAll(dir, 0o755); err == nil {
		err = create(partial)
	}
	if err == nil {
		err = os.Rename(partial, filepath.Join(dir, filepath.Base(name)))
	}
	if err != nil {
		_ = os.Remove(partial)
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}

func writeImageFile(root, name string, text []byte) error {
	return replaceImageFile(root, name, func(path string) error { return os.WriteFile(path, text, 0o644) })
}

// variables returns the image's variables for a job.
func (c *imageConfig) variables(job map[string]string) map[string]string {
	variables := variablesOf(c.env)
	for line := range strings.Lines(c.environment) {
		name, value, found := strings.Cut(strings.TrimLeft(strings.TrimRight(line, "\r\n"), " \t"), "=")
		name = strings.TrimPrefix(name, "export ")
		if !found || !isVariableName(name) || strings.ContainsRune(value, 0) {
			continue
		}
		if quoted := strings.TrimRight(value, " \t"); len(quoted) > 1 && strings.ContainsAny(quoted[:1], `"'`) &&
			quoted[0] == quoted[len(quoted)-1] {
			value = quoted[1 : len(quoted)-1]
		}
		variables[name] = substitute(value, func(name string) string { return job[name] })
	}
	return variables
}

func isVariableName(name string) bool {
	const letters = "_abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
	return name != "" && strings.Contains(letters, name[:1]) && strings.Trim(name, letters+"0123456789") == ""
}

// substitute replaces each ${NAME}.
func substitute(text string, lookup func(string) string) string {
	return regexp.MustCompile(`\$\{[A-Za-z_]\w*\}`).ReplaceAllStringFunc(text, func(use string) string { return lookup(strings.Trim(use, "${}")) })
}

// parseWorkdir returns the directory to which an /etc/rc changes, if it names it literally.
func parseWorkdir(rc string) string {
	const word = `(?:'[^'\n]*'|"(?:[^"$\x60\\\n]|\\.)*"|\\.|[^\s'"$\x60\\;&|<>()])+`
	match := regexp.MustCompile(`(?m)^(?:[^#\n]*?(?:&&|;))??[ \t]*cd (` + word + `)(?:[\s;&|]|$)`).FindStringSubmatch(rc)
	if match == nil {
		return ""
	}
	var dir []byte
	var open byte // the quote
	for text := match[1]; text != ""; text = text[1:] {
		switch c := text[0]; {
		case c == '\\' && open != '\'' && len(text) > 1:
			text = text[1:]
			dir = append(dir, text[0])
		case c == open:
			open = 0
		case open == 0 && (c == '"' || c == '\''):
			open = c
		default:
			dir = append(dir, c)
		}
	}
	return string(dir)
}

// mounts returns the bind and tmpfs mounts of the image's /etc/fstab. Other entries are a distribution's disks.
func (c *imageConfig) mounts(job map[string]string, root string) (mounts []containerenv.Mount) {
	lookup := func(name string) string {
		if name == "ENROOT_ROOTFS" {
			return root
		}
		return job[name]
	}
	for line := range strings.Lines(c.fstab) {
		fields := strings.Fields(line)
		if len(fields) < 2 || strings.HasPrefix(fields[0], "#") {
			continue
		}
		m := containerenv.Mount{Source: substitute(unescape(fields[0]), lookup), Target: substitute(unescape(fields[1]), lookup)}
		words := strings.Split(strings.Join(fields[2:min(4, len(fields))], ","), ",") // the type and the options
		switch {
		case slices.Contains(words, "noauto"):
			continue
		case m.Source == "tmpfs" || slices.Contains(words, "tmpfs"):
			m.Source = "tmpfs"
		case len(fields) == 2 && strings.Contains(m.Target, "bind") && !strings.HasPrefix(m.Target, "/"):
			m.Target, words = m.Source, strings.Split(m.Target, ",")
		case len(fields) > 2 && !slices.Contains(words, "bind") && !slices.Contains(words, "rbind"):
			continue
		}
		m.Flags = slices.DeleteFunc(words, func(flag string) bool { return !m.Accepts(flag) })
		if filepath.IsAbs(m.Target) && filepath.Clean(m.Target) != "/" && (m.Source == "tmpfs" || filepath.IsAbs(m.Source)) {
			mounts = append(mounts, m)
		}
	}
	return mounts
}

// unescape replaces the octal escapes of fstab(5).
func unescape(field string) string {
	return regexp.MustCompile(`\\[0-3][0-7]{2}`).ReplaceAllStringFunc(field, func(escape string) string {
		code, _ := strconv.ParseUint(escape[1:], 8, 8)
		return string([]byte{byte(code)})
	})
}
