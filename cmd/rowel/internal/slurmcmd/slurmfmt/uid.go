package slurmfmt

import (
	"os/user"
	"sync"
)

// userIDs caches lookups, which may ask a directory server, by name.
var userIDs sync.Map

// UserID returns the UID of a user on this machine in decimal, or "" for an unknown user.
func UserID(name string) string {
	if uid, known := userIDs.Load(name); known {
		return uid.(string)
	}
	uid := ""
	if u, err := user.Lookup(name); err == nil {
		uid = u.Uid
	}
	userIDs.Store(name, uid)
	return uid
}
