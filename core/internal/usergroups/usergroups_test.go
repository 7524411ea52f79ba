package usergroups

import (
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestThousandsOfGroups(t *testing.T) {
	const groups = 3000
	if os.Getenv("GROUP_FILE") != "" {
		if ids, err := IDs(&user.User{Username: "root", Uid: "0", Gid: "0"}); len(ids) != groups+1 {
			t.Errorf("got %d groups, %v", len(ids), err)
		}
		return
	}
	testenv.Root(t, "replace /etc/group in a private mount namespace")
	var text []byte
	for i := range groups {
		text = fmt.Appendf(text, "g%d:x:%[1]d:root\n", 10000+i)
	}
	file := t.TempDir() + "/group"
	if err := os.WriteFile(file, text, 0o644); err != nil {
		t.Fatal(err)
	}
	child := exec.Command("unshare", "--mount", "sh", "-c", `mount -n --bind "$GROUP_FILE" /etc/group && exec "$0"`, os.Args[0])
	child.Env = append(os.Environ(), "GROUP_FILE="+file)
	if output, err := child.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}
