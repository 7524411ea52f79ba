package program

import "testing"

func TestOwnPathPrecedesTheDaemonsCommands(t *testing.T) {
	for own, want := range map[string]string{"": "/links:" + systemPath, "/opt/slurm/bin": "/opt/slurm/bin:/links"} {
		if got := (Daemon{Commands: "/links"}).Env(map[string]string{"PATH": own})["PATH"]; got != want {
			t.Errorf("with the PATH %q: got %s, want %s", own, got, want)
		}
	}
}
