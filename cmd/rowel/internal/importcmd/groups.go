package importcmd

import (
	"context"
	"os/exec"
	"strings"
	"sync"
)

// systemGroups returns a lookup of a group's members, including the users whose primary group it is. It runs getent,
// because os/user cannot list members and sites keep them in LDAP. A failed lookup finds no member.
func systemGroups(ctx context.Context) func(group string) []string {
	getent := func(arguments ...string) (entries [][]string) {
		out, _ := exec.CommandContext(ctx, "getent", append([]string{"--"}, arguments...)...).Output()
		for line := range strings.Lines(string(out)) {
			if fields := strings.Split(strings.TrimSpace(line), ":"); len(fields) >= 4 {
				entries = append(entries, fields)
			}
		}
		return entries
	}
	users := sync.OnceValue(func() [][]string { return getent("passwd") })
	return func(group string) (members []string) {
		for _, entry := range getent("group", group) {
			members = strings.FieldsFunc(entry[3], func(r rune) bool { return r == ',' })
			for _, user := range users() {
				if user[3] == entry[2] {
					members = append(members, user[0])
				}
			}
		}
		return members
	}
}
