package plugincmd

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/inputfile"
	"github.com/rowelhq/rowel/plugins/luascript"
)

func fileFlag() cli.Flag {
	return &cli.StringSliceFlag{
		Name: "file", Usage: "`PATH` text file or directory to add to the configuration's key \"files\"; repeatable (default: none)",
	}
}

// addFiles returns a configuration with the contents of each --file in its member "files". The keys are the paths
// below the files' common directory.
func addFiles(c *cli.Context, config string) (string, error) {
	if !c.IsSet("file") {
		return config, nil
	}
	var members map[string]json.RawMessage
	if json.Unmarshal([]byte(cmp.Or(config, "{}")), &members) != nil || members == nil || members["files"] != nil {
		return "", core.Errorf(core.Invalid, `--file requires a configuration that is an object without the key "files"`)
	}
	files := fileSet{text: map[string]string{}, warn: func(text string) { command.Warn(c.App.ErrWriter, text) }}
	for _, path := range c.StringSlice("file") {
		if err := files.addPath(path); err != nil {
			return "", core.Errorf(core.Invalid, "--file: %w", command.TrimPathError(err))
		}
	}
	command.WarnAll(c.App.ErrWriter, luaWarnings(files.relative()))
	members["files"], _ = json.Marshal(files.relative()) // strings always encode
	merged, err := json.Marshal(members)
	return string(merged), cmp.Or(err, core.CheckPluginConfigSize(merged))
}

type fileSet struct {
	text map[string]string // by absolute path
	size int
	warn func(string)
}

// addPath adds a file or a directory. In a directory it skips private files, because users can read configurations.
func (s *fileSet) addPath(path string) error {
	root, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		if err == nil {
			err = s.addFile(root)
		}
		return err
	}
	return fs.WalkDir(os.DirFS(root), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		file := filepath.Join(root, name)
		switch info, err := os.Stat(file); {
		case s.size > inputfile.MaxSmallBytes:
			return fmt.Errorf("directory %s is too large: name the files that the plugin needs", path)
		case strings.HasPrefix(entry.Name(), "."):
		case err != nil || info.Mode().Perm()&0o004 == 0 || !entry.IsDir() && !info.Mode().IsRegular():
			s.warn("skipped " + file + ": not a world-readable file; name it with --file to add it")
		case entry.IsDir():
			return nil
		default:
			if err := s.addFile(file); err != nil {
				s.warn("skipped " + err.Error())
			}
		}
		if entry.IsDir() {
			return fs.SkipDir
		}
		return nil
	})
}

func (s *fileSet) addFile(path string) error {
	content, err := inputfile.ReadSmallText(path)
	switch {
	case err != nil:
		return err
	case bytes.IndexByte(content, 0) >= 0:
		return fmt.Errorf("%s: binary file: save it as UTF-8 text", path)
	case !utf8.Valid(content):
		s.warn(path + " is not valid UTF-8: the invalid bytes become U+FFFD")
	}
	s.text[path] = string(content)
	s.size += len(path) + len(content)
	return nil
}

func (s *fileSet) relative() map[string]string {
	common := ""
	for path := range s.text {
		common = cmp.Or(common, filepath.Dir(path))
		for common != "/" && !strings.HasPrefix(path, common+"/") {
			common = filepath.Dir(common)
		}
	}
	files := map[string]string{}
	for path, text := range s.text {
		files[strings.TrimPrefix(path[len(common):], "/")] = text
	}
	return files
}

// configLine formats a configuration for a table, with the sizes of its files in place of their contents.
func configLine(config string) string {
	members, files := filesOf(config)
	if files == nil {
		return oneLine(config)
	}
	for name, text := range files {
		files[name] = fmt.Sprintf("(%d bytes, sha256 %s)", len(text), shortSum(text))
	}
	members["files"], _ = json.Marshal(files) // both were just decoded
	line, _ := json.Marshal(members)
	return string(line)
}

// filesOf returns the members of a configuration, and the files in it or nil.
func filesOf(config string) (members map[string]json.RawMessage, files map[string]string) {
	if json.Unmarshal([]byte(config), &members) != nil || json.Unmarshal(members["files"], &files) != nil {
		return nil, nil
	}
	return members, files
}

func shortSum(text string) string { return fmt.Sprintf("%.6x", sha256.Sum256([]byte(text))) }

// scriptSum identifies the text of a script, whose version stays the same through most edits. For one file it begins as
// the output of sha256sum does. It is "" for a plugin that is no script.
func scriptSum(ref core.PluginRef, config string) string {
	_, files := filesOf(config)
	if len(files) == 0 || !strings.HasPrefix(ref.Version, luascript.VersionPrefix) {
		return ""
	}
	var texts []string
	for _, name := range slices.Sorted(maps.Keys(files)) {
		texts = append(texts, files[name])
	}
	return shortSum(strings.Join(texts, "\x00"))
}

// titleOf names a plugin version, and for a script also its text.
func titleOf(ref core.PluginRef, config string) string {
	if sum := scriptSum(ref, config); sum != "" {
		return ref.String() + " (script " + sum + ")"
	}
	return ref.String()
}
