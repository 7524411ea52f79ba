// Package containerenv names the variables with which a job asks for a container. It is apart from package container
// so that short commands do not link and initialise the libraries for images.
package containerenv

// They correspond to Pyxis's options.
const (
	Image   = "ROWEL_CONTAINER_IMAGE"   // a directory with a root file system, a tar archive, or an OCI layout
	Mounts  = "ROWEL_CONTAINER_MOUNTS"  // comma-separated SRC[:DST[:ro]]
	Workdir = "ROWEL_CONTAINER_WORKDIR" // empty: the image's
	Home    = "ROWEL_CONTAINER_HOME"    // "1": mount the user's home directory
	Keep    = "ROWEL_CONTAINER_ENV"     // comma-separated names of variables that the image does not override
	Root    = "ROWEL_CONTAINER_ROOT"    // "1": the user is root inside
)
