// This file and guest.sum are go.mod and go.sum for builds from the sources embedded in the rowel binary.
// List here every third-party module that a shipped plugin imports. A build downloads it if the module cache
// lacks it, and verifies it against guest.sum.
module github.com/rowelhq/rowel

go 1.27.0

require github.com/yuin/gopher-lua v1.1.2
