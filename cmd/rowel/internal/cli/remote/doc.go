// Package remote connects commands to the controllers, using the connection flags, the environment and the saved
// login.
package remote
