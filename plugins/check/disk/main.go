// Disk is a health check that drains a node while a file system is nearly full, read-only, unmounted or hung.
package main

import (
	_ "embed"
	"path"
	"slices"
	"strconv"

	"github.com/rowelhq/rowel/sdk"
	"github.com/rowelhq/rowel/sdk/abi"
	"github.com/rowelhq/rowel/sdk/json"
)

//go:embed schema.json
var schema string

// settings is what Configure was given.
var settings struct {
	paths      []string // none: every file system that can be written
	free       uint64   // percent
	freeInodes uint64   // percent
}

var check = sdk.Check{
	Info: sdk.Info{
		Name: "disk", Version: "0.3.0", ConfigSchema: schema,
		Description: "Keeps jobs off nodes with a full, read-only, missing or hung file system.",
	},
	Configure: configure, OnFailure: abi.OnFailureKeep, Judge: judge, Closes: closes,
}

func init() { sdk.Register(check) }

func main() {}

func configure(v json.Value) error {
	settings.paths = v.Get("paths").Texts()
	settings.free = v.Get("min_free_percent").Uint(5)
	settings.freeInodes = v.Get("min_free_inodes_percent").Uint(5)
	return nil
}

// judge finds a configured file system that is gone, or that has become read-only.
func judge(node *abi.CheckRequest) string {
	for _, path := range settings.paths {
		switch f, isMounted := mountAt(&node.Facts, path); {
		case !isMounted:
			return path + " is not mounted"
		case f.ReadOnly:
			return path + " is mounted read-only"
		}
	}
	return ""
}

// closes finds a file system that jobs may have filled or overloaded.
func closes(node *abi.CheckRequest) string {
	watched := node.Facts.Filesystems
	if len(settings.paths) > 0 {
		watched = nil
	}
	for _, path := range settings.paths {
		f, _ := mountAt(&node.Facts, path) // judge has found it
		watched = append(watched, f)
	}
	for _, f := range watched {
		// What is mounted read-only on purpose, such as an image, is always full.
		if unfit := full(f); unfit != "" && !f.ReadOnly {
			return unfit
		}
	}
	return ""
}

func mountAt(facts *abi.Facts, mountPoint string) (_ abi.Filesystem, isMounted bool) {
	for _, f := range slices.Concat(facts.Filesystems, facts.OtherFilesystems) {
		if f.Path == path.Clean(mountPoint) {
			return f, true
		}
	}
	return abi.Filesystem{}, false
}

// full says what a file system lacks, in whole percent rounded down.
func full(f abi.Filesystem) string {
	if f.Silent {
		return f.Path + " is not responding"
	}
	if f.SizeMiB > 0 && f.FreeMiB*100 < f.SizeMiB*settings.free {
		return lacks(f.Path, "space", f.FreeMiB*100/f.SizeMiB, settings.free)
	}
	if f.Inodes > 0 && f.InodesFree*100 < f.Inodes*settings.freeInodes {
		return lacks(f.Path, "inodes", f.InodesFree*100/f.Inodes, settings.freeInodes)
	}
	return ""
}

func lacks(path, what string, percent, least uint64) string {
	return path + " has " + strconv.FormatUint(percent, 10) + " % of its " + what + " free, the minimum is " + strconv.FormatUint(least, 10) + " %"
}
