package structure

import (
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// mayUseOSUser are the resolver itself, and the processes of one job, whose wait harms only that job.
var mayUseOSUser = []string{
	"core/internal/nameservice", "core/internal/usergroups", "core/agent/shim", "core/agent/container",
}

// The C library cannot interrupt a lookup, so a direct one hangs with the directory server.
func TestUsersAndGroupsGoThroughTheResolver(t *testing.T) {
	for _, file := range productionFiles(t) {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, read(t, file), parser.ImportsOnly)
		if err != nil {
			t.Fatal(err)
		}
		for _, spec := range parsed.Imports {
			imported := strings.Trim(spec.Path.Value, `"`)
			isLookup := imported == "os/user" || imported == module+"/core/internal/usergroups"
			if isLookup && !slices.Contains(mayUseOSUser, path.Dir(file)) {
				t.Errorf("%s imports %s: use core/internal/nameservice, or in a command client.Accounts", file, imported)
			}
		}
	}
}

// A time limit around net's own dial also covers the lookup, and then never gets past a dead name server.
func TestHostsGoThroughTheResolver(t *testing.T) {
	direct := regexp.MustCompile(`(net\.Dialer\b.*|net)\.Dial(Context|Timeout)?\((\w+, )?"(tcp|udp)"|tls\.Dial|net\.Lookup(Host|IP)\b`)
	for _, file := range productionFiles(t) {
		if found := direct.FindString(read(t, file)); found != "" && !within(path.Dir(file), "core/internal/nameservice") {
			t.Errorf("%s has %s: use nameservice.Dialer, or in a command client.Dialer", file, found)
		}
	}
}

func productionFiles(t *testing.T) []string {
	return slices.DeleteFunc(goFiles(t), func(file string) bool {
		return strings.HasSuffix(file, "_test.go") || isTestPackage(path.Dir(file))
	})
}
