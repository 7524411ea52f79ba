package shim

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

var errOthersLink = errors.New("is a symbolic link that another user may have placed; name its target instead")

// linkGuard follows one walk of a path, on a thread with the rights of the job's user. In a shared directory, another user
// can plant a link and so choose which of the job's user's files it reads or overwrites. A link to a directory leaves the
// file's name to the owner, and is common, as when a group's leader links each member's directory. So it is refused for output
// only if it is newer than the job.
type linkGuard struct {
	submittedAt time.Time
	creates     bool // the file is opened for writing

	isNew bool     // a link was made or changed since shortly before the submission
	link  string   // the last one's name
	rests []string // the path behind each link whose target is still being walked

	unshared bool // a target was a directory that only the user can write to
	private  bool // a target has passed a directory that only the user can enter
}

// isOtherPerson reports whether a UID is neither the calling thread's nor the system's. NFS shows root as nobody.
func isOtherPerson(uid uint32) bool {
	const firstPerson, nobody = 1000, 65534
	return uid >= firstPerson && uid != nobody && int(uid) != os.Geteuid()
}

// follow notes a link and the rest of the path behind it, and reports whether the walk may go on.
func (g *linkGuard) follow(name string, link *unix.Stat_t, rest string) bool {
	if !isOtherPerson(link.Uid) {
		return true
	}
	isNew := time.Unix(link.Ctim.Unix()).After(g.submittedAt.Add(-clockTolerance))
	isOutput := g.creates && rest == "" // that link would choose the name of a new file too
	if isNew || isOutput || !g.creates {
		g.link = name
		g.rests = append(g.rests, rest)
		g.isNew = g.isNew || isNew
	}
	return !isOutput
}

// entered notes a directory, and the rest of the path behind it.
func (g *linkGuard) entered(dir int, rest string) {
	if len(g.rests) == 0 && !g.isNew {
		return
	}
	g.private = g.private || isOwnWithout(dir, unix.S_IXGRP|unix.S_IXOTH)
	if at := slices.Index(g.rests, rest); at >= 0 {
		g.unshared = g.unshared || isOwnWithout(dir, unix.S_IWGRP|unix.S_IWOTH)
		g.rests = g.rests[:at]
	}
}

// protectsFromWriting reports whether an existing file at the end of the path must stay as it is.
func (g *linkGuard) protectsFromWriting() bool { return g.creates && g.private }

// protectsFromReading reports whether a link has chosen a file that only the user can read.
func (g *linkGuard) protectsFromReading(file int) bool {
	if g.creates {
		return false
	}
	isChosen := g.isNew || g.unshared || len(g.rests) > 0
	return g.private || (isChosen && isOwnWithout(file, unix.S_IRGRP|unix.S_IROTH))
}

func (g *linkGuard) refusal() error {
	return fmt.Errorf("permission denied: %q %w", g.link, errOthersLink)
}

// isOwnWithout reports whether a file belongs to the user, and has none of some permissions.
func isOwnWithout(file int, permissions uint32) bool {
	var info unix.Stat_t
	err := unix.Fstat(file, &info)
	return err != nil || (int(info.Uid) == os.Geteuid() && info.Mode&permissions == 0)
}
