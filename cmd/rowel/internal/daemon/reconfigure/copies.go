package reconfigure

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/wire"
)

// maxVersions bounds the digests by which an outdated copy is recognized.
const maxVersions = 100

// versions tells an edited copy of slurm.conf from an outdated one. It uses no clock, because copying a file may keep or
// renew its time.
type versions struct {
	Applied []string          `json:"applied"` // digests, the latest first
	Seen    map[string]string `json:"seen"`    // the digest of each controller's copy at the last reconfiguration
}

func (v *versions) latest() string {
	if len(v.Applied) == 0 {
		return ""
	}
	return v.Applied[0]
}

// isEdited reports whether a copy has changed since the last reconfiguration, other than by catching up with earlier ones.
func (v *versions) isEdited(c *wire.SlurmConfCopy) bool {
	seen := v.Seen[c.GetController()]
	if c.GetDigest() == seen || c.GetDigest() == v.latest() {
		return false
	}
	return seen == v.latest() || !slices.Contains(v.Applied, c.GetDigest())
}

// wasCurrent reports whether a copy was the applied one at the last reconfiguration, so that its edit undoes no other.
func (v *versions) wasCurrent(c *wire.SlurmConfCopy) bool {
	return v.Seen[c.GetController()] == v.latest()
}

// isEverywhere reports whether one copy has replaced the others, which shows that it is intended. A single copy does not
// show that while another controller is unreachable.
func isEverywhere(copies []*wire.SlurmConfCopy) bool {
	named := where(copies, func(c *wire.SlurmConfCopy) bool { return c.GetPath() != "" })
	return areEqual(named) && (len(named) > 1 || !slices.ContainsFunc(copies, (*wire.SlurmConfCopy).GetUnreachable))
}

// choose returns the copy that all controllers have, or else the only edit of a current one, or else the one that was
// applied last.
func (v *versions) choose(copies []*wire.SlurmConfCopy) (*wire.SlurmConfCopy, error) {
	present := where(copies, func(c *wire.SlurmConfCopy) bool { return c.GetDigest() != "" })
	if len(present) == 0 {
		named := where(copies, func(c *wire.SlurmConfCopy) bool { return c.GetPath() != "" })
		return nil, core.Errorf(core.Invalid, "file not found: %s on %s; the packaged unit sees nothing in /home, /root and /tmp",
			named[0].GetPath(), namesOf(named))
	}
	edited := where(present, v.isEdited)
	current := where(present, func(c *wire.SlurmConfCopy) bool { return c.GetDigest() == v.latest() })
	switch {
	case isEverywhere(copies) && (len(present) == len(copies) || len(edited) > 0):
		return present[0], nil
	case len(edited) > 0 && areEqual(edited) && slices.ContainsFunc(edited, v.wasCurrent):
		return edited[0], nil
	case len(edited) > 0 && areEqual(edited):
		return nil, core.Errorf(core.Conflict, "the copy on %s has changed, but was outdated or missing at the last reconfiguration, "+
			"and may undo later changes: compare it with the current one, and copy the right one to all controllers", namesOf(edited))
	case len(edited) > 0:
		return nil, core.Errorf(core.Conflict, "the controllers have different copies (%s): copy the right one, with its "+
			"included files, to the others", groupsOf(present))
	case len(current) > 0:
		return current[0], nil
	}
	return nil, core.Errorf(core.Conflict, "only outdated copies are available, on %s: copy the current file there",
		namesOf(present))
}

// after returns the versions once a copy has been applied.
func (v *versions) after(applied *wire.SlurmConfCopy, copies []*wire.SlurmConfCopy) versions {
	earlier := slices.DeleteFunc(slices.Clone(v.Applied), func(digest string) bool { return digest == applied.GetDigest() })
	next := versions{
		Applied: append([]string{applied.GetDigest()}, earlier[:min(len(earlier), maxVersions-1)]...),
		Seen:    map[string]string{},
	}
	for _, c := range copies {
		if seen, known := v.Seen[c.GetController()]; c.GetUnreachable() && known {
			next.Seen[c.GetController()] = seen
		} else if !c.GetUnreachable() {
			next.Seen[c.GetController()] = c.GetDigest()
		}
	}
	return next
}

// copyNotes names the controllers whose copy is not the applied one.
func copyNotes(applied *wire.SlurmConfCopy, copies []*wire.SlurmConfCopy) (notes []string) {
	read := fmt.Sprintf("applied %s of %s", applied.GetPath(), applied.GetController())
	if silent := where(copies, (*wire.SlurmConfCopy).GetUnreachable); len(silent) > 0 {
		notes = append(notes, fmt.Sprintf("%s without an answer from %s: if the file was edited there, reconfigure again later",
			read, namesOf(silent)))
	}
	others := where(copies, func(c *wire.SlurmConfCopy) bool { return c.GetPath() != "" && c.GetDigest() != applied.GetDigest() })
	if len(others) > 0 {
		notes = append(notes, fmt.Sprintf("%s, which is outdated or missing on %s: copy it there, and reconfigure again", read, namesOf(others)))
	}
	return notes
}

func where(copies []*wire.SlurmConfCopy, wanted func(*wire.SlurmConfCopy) bool) []*wire.SlurmConfCopy {
	return slices.DeleteFunc(slices.Clone(copies), func(c *wire.SlurmConfCopy) bool { return !wanted(c) })
}

func areEqual(copies []*wire.SlurmConfCopy) bool {
	return !slices.ContainsFunc(copies, func(c *wire.SlurmConfCopy) bool { return c.GetDigest() != copies[0].GetDigest() })
}

func namesOf(copies []*wire.SlurmConfCopy) string {
	var names []string
	for _, c := range copies {
		names = append(names, c.GetController())
	}
	return strings.Join(names, ", ")
}

// groupsOf lists the controllers by their copies, as in "one on a, b; one on c".
func groupsOf(copies []*wire.SlurmConfCopy) string {
	byDigest := map[string][]*wire.SlurmConfCopy{}
	for _, c := range copies {
		byDigest[c.GetDigest()] = append(byDigest[c.GetDigest()], c)
	}
	var groups []string
	for group := range maps.Values(byDigest) {
		groups = append(groups, "one on "+namesOf(group))
	}
	slices.Sort(groups)
	return strings.Join(groups, "; ")
}
