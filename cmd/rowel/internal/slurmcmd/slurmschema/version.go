// Package slurmschema defines the JSON layouts of Slurm's data parsers. One table of types gives both the encoding of
// a record in each version and its OpenAPI schema. It contacts no controller.
package slurmschema

import "strconv"

// Version is a version of Slurm's data parser and REST API: 42 is v0.0.42.
type Version int

// The supported versions.
const (
	Oldest Version = 41
	Newest Version = 45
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
