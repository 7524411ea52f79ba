package slurmfmt

// AccessList returns the names that a reservation allows, and those that it denies with a minus sign.
func AccessList(allowed, denied []string) []string {
	list := append([]string{}, allowed...)
	for _, name := range denied {
		list = append(list, "-"+name)
	}
	return list
}
