package main

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
)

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

// draw returns a number below n that depends only on the commit, so that a second run repeats the first.
func draw(commit string, n int) int {
	number, _ := strconv.ParseUint(commit[:6], 16, 32) // git prints hexadecimal digits
	return int(number) % n
}
