// Package slurmschema defines the JSON layouts of Slurm's data parsers. One table of types gives both the encoding of
// a record in each version and its OpenAPI schema. It contacts no controller.
package slurmschema

import (
	"cmp"
	"strconv"

	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmformat/slurmfmt"
)

// Version is a version of Slurm's data parser and REST API: 42 is v0.0.42.
type Version int

// The supported versions.
const (
	Oldest  Version = 41
	Default Version = 42 // of the commands' --json
	Newest  Version = 45
)

func (v Version) String() string { return "v0.0." + strconv.Itoa(int(v)) }

// Versions returns the supported versions, oldest first.
func Versions() (all []Version) {
	for v := Oldest; v <= Newest; v++ {
		all = append(all, v)
	}
	return all
}

// ParseVersion returns the supported version with a name such as v0.0.42.
func ParseVersion(name string) (Version, bool) {
	for _, v := range Versions() {
		if v.String() == name {
			return v, true
		}
	}
	return 0, false
}

// Release returns the Slurm release that the REST API reports in this version: the one that introduced it, or that of
// the commands if it is newer.
func (v Version) Release() string {
	return cmp.Or(map[Version]string{43: "25.05.0", 44: "25.11.0", 45: "26.05.0"}[v], slurmfmt.Version)
}
