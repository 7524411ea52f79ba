package slurmfmt

import (
	"strconv"

	"github.com/rowelhq/rowel/core/api/client"
)

// UserID returns the UID of a user on this machine in decimal, or "" for an unknown user.
func UserID(name string) string {
	account, _ := client.Accounts().User(name) // during an outage, the last known one
	if account.Name == "" {
		return ""
	}
	return strconv.FormatUint(uint64(account.UID), 10)
}
