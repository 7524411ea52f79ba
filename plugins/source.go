// Package plugins holds the source code of the shipped plugins, one main package in each directory KIND/NAME.
package plugins

import "embed"

// Source is this directory. A rowel binary builds a shipped plugin from it when it has no prebuilt module.
//
//go:embed guest.mod guest.sum admission automation check internal luascript policy
var Source embed.FS
