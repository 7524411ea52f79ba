package slurmimport

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmconf"
	"github.com/rowelhq/rowel/core/inputfile"
)

// Bounds on what is read for one program.
const (
	maxScripts     = 500
	maxScriptBytes = 1 << 20
)

// programKeys name the site's programs that Rowel runs.
const programKeys = "prolog epilog taskprolog taskepilog healthcheckprogram rebootprogram suspendprogram resumeprogram " +
	"resumefailprogram mailprog jobcomploc"

const slurmCommand = `(squeue|sinfo|scontrol|scancel|sbatch|srun|salloc|sacctmgr|sacct|sstat|sshare|sprio|sreport|sdiag|seff)`

// scriptPatterns find what matters in a line of a script.
type scriptPatterns struct {
	command, byPath, setsPath, keepsPath, changes, drains, tres, path *regexp.Regexp
}

func newScriptPatterns() *scriptPatterns {
	return &scriptPatterns{
		command:   regexp.MustCompile(`\b` + slurmCommand + `\b`),
		byPath:    regexp.MustCompile(`([\w${}/.+-]*[/}]` + slurmCommand + `)($|[^\w./-])`),
		setsPath:  regexp.MustCompile(`(^|[^\w$])PATH(["']?[\]}]\s*)?=($|[^=])|\benv +(-i?|--ignore-environment) |\b(sudo|su) .*\b` + slurmCommand + `\b`),
		keepsPath: regexp.MustCompile(`\bPATH="?\$\{?(PATH|ROWEL_COMMANDS_DIR)\b`),
		changes:   regexp.MustCompile(`(?i)\bscontrol\}?"? +(update|requeue|reboot|hold|notify)|\bscancel\b`),
		drains:    regexp.MustCompile(`(?i)\bscontrol\}?"? +update\b.*\bstate=["']?(drain|down|resume|undrain|idle)\b`),
		tres:      regexp.MustCompile(`(^|[^A-Za-z])TRES=`),
		path:      regexp.MustCompile(`(^|[\s"'=(;])(/[\w.+/-]+)`),
	}
}

type script struct {
	path  string
	lines []string // comments are empty
}

// reportScripts reports the lines of the site's programs that would reach Slurm instead of Rowel. It comes before the
// converters take their settings.
func (im *importer) reportScripts() {
	patterns := newScriptPatterns()
	for key := range strings.FieldsSeq(programKeys) {
		for _, s := range append(slices.Concat(im.records[key]...), im.global[key]) {
			switch {
			case lower(s) == "", s.Line == 0:
			case key == "jobcomploc" && lower(im.global["jobcomptype"]) != "jobcomp/script":
			case key == "healthcheckprogram" && inList("nhc nhc-wrapper", filepath.Base(s.Value)): // see nhcPath
			default:
				im.reportProgram(patterns, s)
			}
		}
	}
}

func (im *importer) reportProgram(p *scriptPatterns, s *setting) {
	program, _, _ := strings.Cut(s.Value, " ")
	paths := im.findScripts(program)
	if len(paths) == 0 && s.Name() != "mailprog" { // that is usually the system's
		im.note(Changed, s, "not found here, so not checked for paths to Slurm's commands; see docs/nodes.md#slurms-commands-in-hooks")
	}
	scripts := im.readScripts(p, paths)
	if !slices.ContainsFunc(scripts, func(f script) bool { return slices.ContainsFunc(f.lines, p.command.MatchString) }) {
		return
	}
	for _, f := range scripts {
		for i, line := range f.lines {
			note := func(kind Kind, format string, args ...any) {
				at := &setting{Position: slurmconf.Position{File: f.path, Line: i + 1}, Key: s.Key, Value: s.Value}
				im.register(slurmconf.Record{at})
				im.note(kind, at, format, args...)
			}
			if found := p.byPath.FindStringSubmatch(line); found != nil && !strings.Contains(found[1], "rowel") {
				note(Restriction, "%.200s would ask Slurm, which does not know Rowel's jobs: call %s without a directory", found[1], found[2])
			}
			if p.setsPath.MatchString(line) && !p.keepsPath.MatchString(line) {
				note(Restriction, "replaces PATH, so Slurm's own commands may be found before Rowel's: keep $PATH first")
			}
			if inList("prolog epilog", s.Name()) && p.changes.MatchString(line) && !p.drains.MatchString(line) {
				note(Restriction, "root on a compute node can only read, and drain or resume that node: leave this to an automation, "+
					"or list the node in rights.admin_nodes")
			}
			if p.tres.MatchString(line) && strings.Contains(line, "scontrol") && strings.Contains(line, "job") {
				im.spec.Slurm.SingleTRESLine = true
				note(Changed, `reads the TRES line of Slurm 22.05, so slurm.single_tres_line removes ReqTRES and AllocTRES from "scontrol show job"`)
			}
		}
	}
}

// findScripts expands a path or pattern. For a copy of /etc/slurm, it also tries the path's ends beside slurm.conf.
func (im *importer) findScripts(name string) (files []string) {
	paths := slurmconf.Find(name, im.beside(""))
	for _, path := range paths {
		entries, _ := os.ReadDir(path) // none for a file
		for _, entry := range entries {
			files = append(files, filepath.Join(path, entry.Name()))
		}
	}
	return slices.DeleteFunc(append(files, paths...), func(path string) bool { return !isFile(path) })
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// readScripts reads programs, and the scripts and NAME.d directories that they name, as a dispatcher does.
func (im *importer) readScripts(p *scriptPatterns, paths []string) (scripts []script) {
	for i, own := 0, len(paths); i < min(len(paths), maxScripts); i++ {
		text, err := inputfile.Read(paths[i], maxScriptBytes)
		isScript := i < own || bytes.HasPrefix(text, []byte("#!")) || filepath.Ext(paths[i]) == ".sh"
		if err != nil || !isScript || bytes.IndexByte(text, 0) >= 0 {
			continue
		}
		f := script{paths[i], strings.Split(string(text), "\n")}
		for n, line := range f.lines {
			if strings.HasPrefix(strings.TrimSpace(line), "#") {
				f.lines[n] = ""
			}
			for _, found := range p.path.FindAllStringSubmatch(f.lines[n], -1) {
				paths = append(paths, slices.DeleteFunc(im.namedScripts(found[2]), func(path string) bool { return slices.Contains(paths, path) })...)
			}
		}
		scripts = append(scripts, f)
	}
	return scripts
}

// namedScripts returns the files of a path in a script, unless they belong to the system.
func (im *importer) namedScripts(path string) []string {
	path = filepath.Clean(path)
	if inList("/ /bin/* /sbin/* /usr/bin/* /usr/sbin/* /dev* /proc* /sys*", path) {
		return nil
	}
	return slices.DeleteFunc(im.findScripts(path), func(file string) bool {
		return filepath.Base(file) != filepath.Base(path) && filepath.Ext(path) != ".d"
	})
}
