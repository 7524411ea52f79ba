package core

import (
	"slices"
	"strings"
)

// Role is a caller's level of authorization. Each role has all permissions of the lower ones.
type Role uint8

// The roles, lowest first. The API uses their names, not their numbers.
const (
	RoleNone     Role = iota // not authenticated
	RoleViewer               // read-only access
	RoleUser                 // submits jobs and manages the user's own
	RoleOperator             // manages all jobs and nodes
	RoleAdmin                // manages the specification, plugins, controllers and state
)

var roleNames = []string{"none", "viewer", "user", "operator", "admin"}

// String returns the role's name.
func (r Role) String() string {
	if int(r) < len(roleNames) {
		return roleNames[r]
	}
	return "unknown"
}

// ParseRole returns the role with a name, or an Invalid error that lists the assignable roles.
func ParseRole(name string) (Role, error) {
	if i := slices.Index(roleNames, name); i > int(RoleNone) {
		return Role(i), nil
	}
	return RoleNone, Refuse(Invalid, "role_name_invalid", name, strings.Join(roleNames[RoleViewer:], ", "))
}

// MarshalText returns the role's name.
func (r Role) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText reads the name of any role.
func (r *Role) UnmarshalText(text []byte) error {
	i := slices.Index(roleNames, string(text))
	if i < 0 {
		return Refuse(Invalid, "role_invalid", string(text))
	}
	*r = Role(i)
	return nil
}
