// Package authcmd implements the commands for API tokens, login and the audit log.
package authcmd
