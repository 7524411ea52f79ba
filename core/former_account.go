package core

// FormerAccount is a deleted account. Reports still count its usage for its last parent. Feature level 9.
type FormerAccount struct {
	Name   string
	Parent string // never empty: an account at the top needs no record
}
