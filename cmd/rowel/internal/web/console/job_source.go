package console

import (
	"cmp"
	"io"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/shellwords"
	"github.com/rowelhq/rowel/cmd/rowel/internal/web/jobform"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/agent/pattern"
)

// maxShownScript bounds the script on a job's page, which is sent with each update.
const maxShownScript = 32 << 10

// jobSource is the part of a job's page for those who may read its output.
type jobSource struct {
	Line      string
	Script    string
	Shortened bool
	Files     []jobFile
}

// jobFile is where a job's stream goes.
type jobFile struct {
	Title, Path, Note string
	Shared            bool // other jobs may write to it
}

func describeSource(source jobform.Source, all *records) *jobSource {
	job := all.jobs[0]
	imported, _ := job.Imported().Get("SubmitLine")
	s := &jobSource{Line: cmp.Or(job.Spec.From().Line, imported), Script: source.Script}
	if command := job.Spec.From().Command; s.Line == "" && command != "" {
		s.Line = shellwords.Join(append([]string{command}, source.Arguments...))
	}
	if len(s.Script) > maxShownScript {
		s.Script, s.Shortened = s.Script[:maxShownScript], true
	}
	if job.Interactive || job.Imported() != "" || job.Spec.On().HetOffset > 0 {
		return s
	}
	spec, ofArray := job.Spec, all.whole && job.ArrayID != 0
	switch descriptor, _ := core.OwnDescriptor(spec.Output); {
	case !spec.SharesOutput():
		s.Files = []jobFile{fileOf("Output", spec.Output, job, ofArray), fileOf("Errors", spec.Error, job, ofArray)}
	case descriptor == core.Stderr:
		s.Files = []jobFile{fileOf("Output and errors", spec.Error, job, ofArray)}
	default:
		s.Files = []jobFile{fileOf("Output and errors", spec.Output, job, ofArray)}
	}
	if input := spec.On().Input; input != "" {
		s.Files = append(s.Files, jobFile{Title: "Input", Path: fileOf("", input, job, ofArray).Path})
	}
	return s
}

// fileOf expands a file name pattern, except for a whole array.
func fileOf(title, name string, job *core.Job, ofArray bool) jobFile {
	if _, own := core.OwnDescriptor(name); own || name == "" {
		return jobFile{Title: title, Note: "No file: the node keeps it for up to a week."}
	}
	node := cmp.Or(job.BatchHost(), "%N")
	f, other := jobFile{Title: title, Path: pattern.JobFile(name, job, node)}, *job
	other.ID, other.ArrayID = job.ID+1, job.ArrayID+min(job.ArrayID, 1)
	sibling := *job
	sibling.ID, sibling.ArrayIndex = job.ID+1, job.ArrayIndex+1
	switch {
	case strings.HasPrefix(f.Path, "/dev/") && !strings.HasPrefix(f.Path, "/dev/shm/"):
	case f.Path == pattern.JobFile(name, &other, node):
		f.Shared, f.Note = true, "The name has no job ID (%j), so a later job may have overwritten the file."
	case job.ArrayID != 0 && f.Path == pattern.JobFile(name, &sibling, node):
		f.Shared, f.Note = true, "The name has no array index (%a), so another element may have overwritten the file."
	}
	if f.Shared && job.Spec.On().Append {
		f.Note = strings.Replace(f.Note, "overwritten", "appended to", 1)
	}
	if ofArray || job.ArrayMaster() { // the IDs of its elements differ, or are not known yet
		f.Path = pattern.JobFile(strings.ReplaceAll(name, "%", "%%"), job, node)
	}
	return f
}

// script sends a job's whole script as plain text.
func script(r *request) error {
	all, err := r.records(r.http.PathValue("id"))
	if err != nil {
		return err
	}
	source, allowed, err := r.source(all)
	switch {
	case err != nil:
		return err
	case !allowed:
		return core.Refuse(core.Denied, "script_denied", all.ref)
	case source.Script == "":
		return core.Errorf(core.NotFound, "the script of job %s is not stored: see jobs.store_scripts in docs/accounting.md", all.ref)
	}
	r.w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(r.w, source.Script) // fails only if the browser has left
	return nil
}
