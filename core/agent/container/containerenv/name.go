package containerenv

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// ResolveImage returns the value of Image for a name that a user gave in the directory dir (empty: the working
// directory). It is an absolute path if the name exists or is spelled like a path, and otherwise the name itself, for a
// registry.
func ResolveImage(name, dir string) (string, error) {
	if name == "" {
		return "", errors.New("empty image name: give a path, or a name such as ubuntu:24.04")
	}
	path := name
	if !filepath.IsAbs(path) {
		path = filepath.Join(dir, name)
	}
	if !strings.Contains(name, "://") && (exists(path) || SpelledAsPath(name) || hasImages(untagged(path))) {
		return filepath.Abs(path)
	}
	_, rest, hasScheme := strings.Cut(name, "://")
	if !hasScheme {
		rest = name
	}
	if image, digest, found := strings.CutLast(rest, "@"); found && isDigest(digest) {
		rest = image
	}
	if user, _, found := strings.CutLast(rest, "@"); found && strings.Contains(user, ":") {
		return "", ErrPassword
	}
	return name, nil
}

// ErrPassword refuses an image name with a password, which the job's record would show. Do not print the name with it.
var ErrPassword = errors.New("invalid image name: use [USER@][REGISTRY#]IMAGE[:TAG][@sha256:DIGEST], " +
	"and keep passwords in ~/.docker/config.json or ~/.config/enroot/.credentials")

func isDigest(text string) bool {
	return (strings.HasPrefix(text, "sha256:") || strings.HasPrefix(text, "sha512:")) && !strings.ContainsAny(text, "#/")
}

// SpelledAsPath reports whether a non-empty image name is a path even if no such file exists.
func SpelledAsPath(name string) bool {
	extensions := []string{".sqsh", ".sqfs", ".squashfs", ".sif", ".simg", ".tar", ".tgz", ".gz", ".zst"}
	return strings.ContainsAny(name[:1], "/.~") ||
		slices.Contains(extensions, filepath.Ext(name)) || slices.Contains(extensions, filepath.Ext(untagged(name)))
}

func untagged(name string) string {
	if at := strings.LastIndexByte(name, ':'); at > 0 {
		return name[:at]
	}
	return name
}

// hasImages reports whether a tag can follow a path: it is an OCI layout, or a file that may be an archive of one.
func hasImages(path string) bool {
	info, err := os.Stat(path)
	return err == nil && (info.Mode().IsRegular() || exists(filepath.Join(path, "oci-layout")))
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
