package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestEveryCommandHasAFileOfItsName(t *testing.T) {
	t.Parallel()
	for _, command := range newApp(time.Now).VisibleCommands() {
		name := strings.ReplaceAll(command.Name, "-", "_") + ".go"
		grouped, _ := filepath.Glob("internal/*/*/" + name) // the patterns are well formed
		direct, _ := filepath.Glob("internal/*/" + name)
		defines := func(file string) bool {
			source, err := os.ReadFile(file)
			return err == nil && strings.Contains(string(source), "*cli.Command {")
		}
		if !slices.ContainsFunc(append(grouped, direct...), defines) {
			t.Errorf("no file %s below internal defines the command %s", name, command.Name)
		}
	}
}
