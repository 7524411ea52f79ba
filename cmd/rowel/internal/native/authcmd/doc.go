// Package authcmd implements the commands for certificates, tokens, login and the audit log.
package authcmd
