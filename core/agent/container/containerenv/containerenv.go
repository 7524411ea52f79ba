// Package containerenv has the variables with which a job asks for a container, and their syntax. It is apart from
// package container so that short commands do not link and initialise the libraries for images.
package containerenv

import (
	"strings"

	"github.com/rowelhq/rowel/core/internal/lazymap"
)

// They correspond to Pyxis's options. A switch is "1" or "0"; without it, the node's setting applies.
const (
	Image         = "ROWEL_CONTAINER_IMAGE"          // see ResolveImage
	Mounts        = "ROWEL_CONTAINER_MOUNTS"         // see ParseMounts
	Workdir       = "ROWEL_CONTAINER_WORKDIR"        // empty: the image's
	Keep          = "ROWEL_CONTAINER_ENV"            // comma-separated names of variables that the image does not override
	Name          = "ROWEL_CONTAINER_NAME"           // see ParseName
	Save          = "ROWEL_CONTAINER_SAVE"           // the squashfs file to write when the tasks have ended
	Unshare       = "ROWEL_CONTAINER_UNSHARE"        // see ParseUnshare
	Home          = "ROWEL_CONTAINER_HOME"           // switch: mount the user's home directory
	Root          = "ROWEL_CONTAINER_ROOT"           // switch: the user is root inside
	Writable      = "ROWEL_CONTAINER_WRITABLE"       // switch: the root file system is writable
	Entrypoint    = "ROWEL_CONTAINER_ENTRYPOINT"     // switch: run the image's entry point
	EntrypointLog = "ROWEL_CONTAINER_ENTRYPOINT_LOG" // switch: print the entry point's output
)

// Inside is set in a container.
const Inside = "ROWEL_CONTAINER_INSIDE"

const (
	prefix      = "ROWEL_CONTAINER_"
	pyxisPrefix = "PYXIS_CONTAINER_"

	// tooNew stands for an image or a mount in the environments that commands up to 0.7.0 have submitted.
	tooNew = "container options that require a newer Rowel agent"
)

// pyxisNames has each variable with the end of its name in Pyxis, and for a switch the values for yes and no.
var pyxisNames = [...][4]string{
	{Image, "IMAGE"},
	{Mounts, "MOUNTS"},
	{Workdir, "WORKDIR"},
	{Keep, "ENV"},
	{Name, "NAME"},
	{Save, "SAVE"},
	{Unshare, "UNSHARE"},
	{Home, "MOUNT_HOME", "1", "0"},
	{Root, "REMAP_ROOT", "1", "0"},
	{Writable, "WRITABLE", "1", "0"},
	{Writable, "READONLY", "0", "1"},
	{Entrypoint, "ENTRYPOINT", "1", "0"},
	{EntrypointLog, "ENTRYPOINT_LOG", "1", "0"},
}

// IsOption reports whether a variable, with or without its value, is about containers.
func IsOption(variable string) bool {
	return strings.HasPrefix(variable, prefix) || strings.HasPrefix(variable, pyxisPrefix)
}

// Options has the values of the container options that were given, by the names above.
type Options map[string]string

// Read returns the options of an environment. Pyxis's variables count where ours are not set.
func Read(environment []string) Options {
	var variables map[string]string
	for _, variable := range environment {
		if name, value, _ := strings.Cut(variable, "="); IsOption(name) {
			lazymap.Set(&variables, name, value)
		}
	}
	if variables == nil {
		return nil
	}
	unguard(variables)
	return optionsOf(variables)
}

func optionsOf(variables map[string]string) Options {
	o := Options{}
	for _, names := range pyxisNames {
		value := variables[names[0]]
		if value == "" {
			value = variables[pyxisPrefix+names[1]]
			if on, valid := ParseSwitch(value); on && names[2] != "" {
				value = names[2]
			} else if valid && names[2] != "" {
				value = names[3]
			} else if names[2] != "" {
				value = ""
			}
		}
		if value != "" && o[names[0]] == "" {
			o[names[0]] = value
		}
	}
	return o
}

// Asked reports whether the options ask for a container.
func (o Options) Asked() bool { return o[Image] != "" || o[Name] != "" }

// Clean removes from the variables of a submission or step what it must not inherit from a job. It returns the options.
func Clean(variables map[string]string) Options {
	unguard(variables)
	delete(variables, Inside)
	return optionsOf(variables)
}

// unguard removes tooNew, and the variables that are then empty.
func unguard(variables map[string]string) {
	for _, name := range [...]string{Image, Mounts} {
		if strings.Contains(variables[name], tooNew) { // a script or a task prolog may have added mounts around it
			variables[name] = strings.Trim(strings.ReplaceAll(variables[name], tooNew, ""), ",")
		}
		if variables[name] == "" {
			delete(variables, name)
		}
	}
}
