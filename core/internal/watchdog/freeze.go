package watchdog

import (
	"os"
	"path/filepath"
	"time"
)

// freezeVariable is empty, except in the binary of a test that sets it with the linker's -X. It then names a variable
// of the environment, and that a directory: a loop blocks at its next work for as long as a file there has its name.
var freezeVariable string

// FreezeIfAsked is that place. Busy and Request call it; a loop that another detector watches calls it itself.
func FreezeIfAsked(loop string) {
	if freezeVariable == "" {
		return
	}
	dir := os.Getenv(freezeVariable)
	asked := func() bool {
		_, err := os.Stat(filepath.Join(dir, loop))
		return dir != "" && err == nil
	}
	if !asked() {
		return
	}
	_ = os.WriteFile(filepath.Join(dir, loop+".frozen"), nil, 0o666) // the test notices its absence
	for asked() {
		<-time.After(200 * time.Millisecond) // time.Sleep would count as a wait with a limit
	}
}
