// This file and guest.sum are go.mod and go.sum for builds from the sources embedded in the rowel binary.
// List here every third-party module that a shipped plugin imports. These builds download nothing, so the
// rowel binary must import the module too: `go install` then leaves it in the module cache.
module github.com/rowelhq/rowel

go 1.26.0
