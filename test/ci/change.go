package main

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
)

// change is the work that a run checks.
type change struct {
	commit string   // HEAD
	base   string   // the commit that it is compared with
	files  []string // that differ from it, committed or not
}

// readChange compares the working tree with a commit. By default that is where the branch began, or if nothing has changed
// since, the parent of HEAD.
func readChange(dir, since string) (c change, err error) {
	if c.commit, err = git(dir, "rev-parse", "HEAD"); err != nil {
		return c, err
	}
	if since != "" {
		return c.since(dir, since)
	}
	if c, err = c.since(dir, branchPoint(dir)); err != nil || len(c.files) > 0 {
		return c, err
	}
	if last, err := c.since(dir, "HEAD~"); err == nil { // a shallow clone has no parent
		return last, nil
	}
	return c, nil
}

// branchPoint returns where the branch left its upstream, or without one, where it was created in this checkout.
func branchPoint(dir string) string {
	for _, upstream := range []string{"origin/HEAD", "@{upstream}"} {
		if base, err := git(dir, "merge-base", "HEAD", upstream); err == nil {
			return base
		}
	}
	log, _ := git(dir, "reflog", "--format=%H", "HEAD") // it is empty if git keeps none
	if commits := strings.Fields(log); len(commits) > 0 {
		return commits[len(commits)-1]
	}
	return "HEAD"
}

func (c change) since(dir, base string) (_ change, err error) {
	if c.base, err = git(dir, "rev-parse", "--short", "--verify", "--end-of-options", base+"^{commit}"); err != nil {
		return c, fmt.Errorf("unknown commit %q: give one that git log shows", base)
	}
	changed, err := git(dir, "diff", "--name-only", "--no-renames", "-z", c.base, "--")
	if err != nil {
		return c, err
	}
	added, err := git(dir, "ls-files", "--others", "--exclude-standard", "-z")
	c.files = strings.FieldsFunc(changed+added, func(r rune) bool { return r == 0 })
	return c, err
}

// draw returns a number below n that depends only on the commit, so that a second run repeats the first.
func draw(commit string, n int) int {
	number, _ := strconv.ParseUint(commit[:6], 16, 32) // git prints hexadecimal digits
	return int(number) % n
}

func git(dir string, args ...string) (string, error) {
	var stderr strings.Builder
	command := exec.Command("git", args...)
	command.Dir = dir
	command.Stderr = &stderr
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(stderr.String()))
	}
	return strings.TrimSpace(string(out)), nil
}
