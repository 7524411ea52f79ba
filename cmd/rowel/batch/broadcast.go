package batch

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// Broadcast says how srun --bcast or sbcast copies a file to the nodes.
type Broadcast struct {
	Destination string // with a final slash, a directory; empty: nothing is copied
	Compress    bool
	Libraries   bool     // also copy the shared libraries that the file needs
	Exclude     []string // directories whose libraries are not copied; nil: the system's
}

func broadcastOptions() []Option {
	return []Option{
		{
			Name: "bcast", Value: "PATH", Bare: "./", Where: OnRun,
			Usage: "copy the program to PATH on the step's nodes and run the copy; a final / names a directory " +
				"(default: no copy; without a value: the working directory)",
			set: func(r *Request, v string) error { return setText(&r.steps.broadcast.Destination, v) },
		},
		{
			Name: "compress", Value: "TYPE", Bare: "lz4", Where: OnRun,
			Usage: "compress the copy of --bcast in transit, unless TYPE is none (default: none)",
			set:   func(r *Request, v string) error { return r.steps.broadcast.SetCompress(v) },
		},
		{
			Name: "send-libs", Value: "yes|no", Bare: "yes", Where: OnRun,
			Usage: "with --bcast, also copy and use the program's shared libraries (default: no)",
			set:   func(r *Request, v string) error { return r.steps.broadcast.SetLibraries(v) },
		},
		{
			Name: "bcast-exclude", Value: "DIRS", Where: OnRun,
			Usage: "comma-separated directories that --send-libs omits, or NONE (default: " + systemLibraries + ")",
			set:   func(r *Request, v string) error { return r.steps.broadcast.SetExclude(v) },
		},
	}
}

const systemLibraries = "/lib,/usr/lib,/lib64,/usr/lib64"

// SetCompress reads the value of --compress. All types select the same algorithm.
func (b *Broadcast) SetCompress(text string) error {
	if b.Compress = text != "none"; !slices.Contains([]string{"", "lz4", "zlib", "zstd", "none"}, text) {
		return fmt.Errorf("invalid type %.80q: use lz4, zlib, zstd or none", text)
	}
	return nil
}

// SetLibraries reads the value of --send-libs.
func (b *Broadcast) SetLibraries(text string) error {
	word := strings.ToLower(text)
	if b.Libraries = strings.HasPrefix("yes", word); !b.Libraries && !strings.HasPrefix("no", word) {
		return fmt.Errorf("invalid value %.80q: use yes or no", text)
	}
	return nil
}

// SetExclude reads comma-separated absolute directories, or NONE.
func (b *Broadcast) SetExclude(text string) error {
	if b.Exclude = []string{}; strings.EqualFold(text, "none") {
		return nil
	}
	for directory := range strings.SplitSeq(text, ",") {
		if !filepath.IsAbs(directory) {
			return fmt.Errorf("invalid directory %.80q: give absolute paths, or NONE", directory)
		}
		b.Exclude = append(b.Exclude, filepath.Clean(directory))
	}
	return nil
}

// Excludes reports whether a library is below an excluded directory.
func (b *Broadcast) Excludes(library string) bool {
	directories := b.Exclude
	if directories == nil {
		directories = strings.Split(systemLibraries, ",")
	}
	return slices.ContainsFunc(directories, func(directory string) bool {
		return strings.HasPrefix(filepath.Clean(library), strings.TrimSuffix(directory, "/")+"/")
	})
}
