package shim

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/rowelhq/rowel/test/testenv"
)

func TestAnotherUsersLinkChoosesNoPrivateFile(t *testing.T) {
	testenv.Root(t, "give a link to another user")
	const tree = `umask 022; mkdir -m 700 home; mkdir -m 770 home/group shared; mkdir open; mkdir -m 700 shared/own
touch home/group/file open/file open/key shared/own/key; chmod 600 open/key shared/own/key`
	for _, c := range []struct {
		target, rest  string
		owner         int
		reads, writes bool
		age           time.Duration // of the link, when the job is submitted
	}{
		{target: "open/key", owner: 7004},
		{target: "open/file", owner: 7004, reads: true},
		{target: "open/new", owner: 7004, reads: true},
		{target: "open", rest: "/key", owner: 7004, writes: true},
		{target: "open/.//", rest: "//file", owner: 7004, reads: true, writes: true},
		{target: "home/group", rest: "/file", owner: 7004},
		{target: "home/group", rest: "/file", owner: 7004, age: -time.Hour},
		{target: "open", rest: "/key", owner: 7004, age: time.Hour, writes: true},
		{target: "home", rest: "/group/file", owner: 7004, age: time.Hour, writes: true},
		{target: "home/group/file", owner: 7004, age: time.Hour},
		{target: "home", rest: "/new", owner: 7004, reads: true, writes: true},
		{target: "shared", rest: "/own/key", owner: 7004, age: time.Hour, reads: true, writes: true},
		{target: "shared", rest: "/own/key", owner: 7004},
		{target: "home/group/file", reads: true, writes: true},
		{target: "home", rest: "/group/file", reads: true, writes: true},
		{target: "open", rest: "/key", owner: 999, reads: true, writes: true},
		{target: "open/key", owner: 65534, reads: true, writes: true},
	} {
		began := time.Now()
		setUp := exec.Command("sh", "-ec", tree)
		setUp.Dir = t.TempDir()
		link := filepath.Join(setUp.Dir, "link")
		if err := errors.Join(setUp.Run(), os.Symlink(c.target, link), os.Lchown(link, c.owner, c.owner)); err != nil {
			t.Fatal(err)
		}
		submittedAt := time.Now().Add(c.age)
		if c.age == 0 {
			submittedAt = began
		}
		allows := func(flags int) bool {
			file, err := openAs(account{submittedAt: submittedAt}, link+c.rest, flags, 0o600)
			_ = file.Close()
			return !errors.Is(err, errOthersLink)
		}
		if reads, writes := allows(os.O_RDONLY), allows(os.O_WRONLY|os.O_CREATE); reads != c.reads || writes != c.writes {
			t.Errorf("%+v: it reads: %t, writes: %t", c, reads, writes)
		}
	}
}
