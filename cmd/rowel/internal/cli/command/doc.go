// Package command is the framework of the rowel command line: getopt-style parsing, help, completion, shared flags,
// errors and exit codes. urfave/cli only holds the command tree and the flag values.
package command
