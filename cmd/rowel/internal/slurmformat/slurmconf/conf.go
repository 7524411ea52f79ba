package slurmconf

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// maxIncludes bounds the files that one configuration reads, counting repeats.
const maxIncludes = 10_000

// Conf is slurm.conf, gres.conf, topology.conf or cgroup.conf with its included files.
type Conf struct {
	Records []Record
	Files   []string // all that were read

	// Relocated has the Include lines whose absolute path does not exist here, so that a file of the same name beside
	// the main file was read. Unmatched has those whose pattern matches no file.
	Relocated, Unmatched []*Setting
}

type confReader struct {
	Conf
	dir, cluster string
	open         []os.FileInfo // the chain of files being read
	files        int
	parse        func(*line) (Record, error)
	problems     []error
}

// ReadConf reads a file and those that it includes. In their names %c stands for cluster, until a ClusterName line
// replaces it. The error has a line for each problem.
func ReadConf(path, cluster string) (*Conf, error) {
	return readLines(path, cluster, (*line).settings)
}

// ReadWords is ReadConf for a file with another syntax, such as plugstack.conf. A line is one setting: its first word,
// and the rest.
func ReadWords(path, cluster string) (*Conf, error) {
	return readLines(path, cluster, func(l *line) (Record, error) {
		key, rest := word(strings.TrimLeft(l.text, blanks))
		return Record{{l.first, key, rest}}, nil
	})
}

func readLines(path, cluster string, parse func(*line) (Record, error)) (*Conf, error) {
	r := &confReader{dir: filepath.Dir(path), cluster: cluster, parse: parse}
	if err := r.read(path); err != nil {
		return nil, err
	}
	return &r.Conf, errors.Join(r.problems...)
}

// read collects the problems of single lines, and returns those of the whole file.
func (r *confReader) read(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(r.open, func(open os.FileInfo) bool { return os.SameFile(open, info) }) {
		return fmt.Errorf("include cycle: %s is already being read", path)
	}
	if r.files++; r.files > maxIncludes {
		return fmt.Errorf("too many included files: the limit is %d", maxIncludes)
	}
	text, err := ReadText(path)
	if err != nil {
		return err
	}
	r.open, r.Files = append(r.open, info), append(r.Files, path)
	defer func() { r.open = r.open[:len(r.open)-1] }()
	for l := range lines(path, text, uncommentConf) {
		if err := r.line(l); err != nil {
			r.problems = append(r.problems, err)
		}
		if r.files > maxIncludes {
			break
		}
	}
	return nil
}

func (r *confReader) line(l *line) error {
	if key, name := word(strings.TrimLeft(l.text, blanks)); strings.EqualFold(key, "include") {
		if err := r.include(&Setting{l.first, key, strings.Trim(name, `"`)}); err != nil {
			return l.first.Errorf("Include: %w", err)
		}
		return nil
	}
	record, err := r.parse(l)
	if err != nil {
		return err
	}
	for _, s := range record {
		if s.Name() == "clustername" {
			r.cluster = strings.ToLower(s.Value)
		}
	}
	r.Records = append(r.Records, record)
	return nil
}

func (r *confReader) include(s *Setting) error {
	switch {
	case s.Value == "":
		return errors.New("missing file name")
	case r.cluster == "" && strings.Contains(s.Value, "%c"):
		return errors.New("%c requires ClusterName on an earlier line")
	}
	name := strings.ReplaceAll(s.Value, "%c", r.cluster)
	for i, place := range r.places(name, filepath.Dir(s.File)) {
		paths := matches(place[0], place[1])
		if len(paths) == 0 {
			continue
		}
		if i > 0 && filepath.IsAbs(name) {
			r.Relocated = append(r.Relocated, s)
		}
		for _, path := range paths {
			if err := RefusePipe(path); err != nil {
				return err
			}
			if err := r.read(path); err != nil {
				return err
			}
		}
		return nil
	}
	if !strings.ContainsAny(name, "*?[") {
		return fmt.Errorf("file not found: %s; copy it into %s", name, r.dir)
	}
	r.Unmatched = append(r.Unmatched, s)
	return nil
}

// places lists the directories and names under which an included file is looked for. Slurm's versions differ in
// whether a relative name starts at the including file or at the main one. For a configuration that was copied from
// another machine, ever shorter ends of an absolute name are tried beside the main file.
func (r *confReader) places(name, including string) [][2]string {
	if !filepath.IsAbs(name) {
		return [][2]string{{including, name}, {r.dir, name}}
	}
	places := [][2]string{{"/", name}}
	for end, more := name[1:], true; more; _, end, more = strings.Cut(end, "/") {
		if strings.HasPrefix(end, "*") { // would match the main file and its unrelated neighbours
			break
		}
		places = append(places, [2]string{r.dir, end})
	}
	return places
}

// Find returns the files that a name or pattern in the configuration in dir stands for. It looks where Include does.
func Find(name, dir string) []string {
	for _, place := range (&confReader{dir: dir}).places(name, dir) {
		if paths := matches(place[0], place[1]); len(paths) > 0 {
			return paths
		}
	}
	return nil
}

// matches returns the files in dir that a name or pattern stands for, in alphabetical order.
func matches(dir, name string) []string {
	if _, err := os.Lstat(filepath.Join(dir, name)); err == nil {
		return []string{filepath.Join(dir, name)}
	}
	literal := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(dir)
	paths, _ := filepath.Glob(filepath.Join(literal, name)) // a malformed pattern matches nothing
	return slices.DeleteFunc(paths, func(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") })
}
