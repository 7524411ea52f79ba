// Package setupcmd implements the commands that set up machines and their certificates: init, join, join-token, reset
// and tls. Package setup does the work on the machine.
package setupcmd
