package containerenv

import (
	"maps"
	"strings"
	"testing"
)

func variablesOf(text string) map[string]string {
	variables := map[string]string{}
	for variable := range strings.FieldsSeq(strings.NewReplacer(" R_", " "+prefix, " P_", " "+pyxisPrefix).Replace(" " + text)) {
		name, value, _ := strings.Cut(variable, "=")
		variables[name] = value
	}
	return variables
}

// An agent of 0.3.0 reads only Image, Mounts, Workdir, Keep, Home and Root.
func TestGuardStopsAnOlderAgentOnlyIfItWouldIgnoreAnOption(t *testing.T) {
	for text, guarded := range map[string]bool{
		"":                    false,
		"R_WRITABLE=1":        false,
		"R_IMAGE=/i R_HOME=0": false,
		"R_IMAGE=/i R_MOUNTS=/a R_ROOT=1 R_ENTRYPOINT=0 P_IMAGE=/other": false,
		"R_NAME=n":                            true,
		"P_IMAGE=/i":                          true,
		"R_IMAGE=/i P_WORKDIR=/w":             true,
		"R_IMAGE=/i P_READONLY=yes":           true,
		"R_IMAGE=/i R_MOUNTS=/a R_SAVE=/s":    true,
		"R_IMAGE=/i R_MOUNTS=/a R_UNSHARE=ip": true,
		"R_IMAGE=/i R_ENTRYPOINT=1":           true,
	} {
		variables := variablesOf(text)
		want := optionsOf(variables)
		Guard(variables)
		Guard(variables) // as srun does in a job
		var environment []string
		for name, value := range variables {
			environment = append(environment, name+"="+value)
		}
		if n := strings.Count(variables[Image]+variables[Mounts], tooNew); n > 1 || guarded != (n == 1) {
			t.Errorf("%s: variables %q, want guarded: %v", text, variables, guarded)
		}
		if got := Read(environment); !maps.Equal(got, want) {
			t.Errorf("%s: options %q, want %q", text, got, want)
		}
	}
}

func TestPyxisSwitches(t *testing.T) {
	got := optionsOf(variablesOf("P_READONLY=true P_REMAP_ROOT=n P_MOUNT_HOME=perhaps R_ENTRYPOINT=0 P_ENTRYPOINT=1"))
	if want := variablesOf("R_WRITABLE=0 R_ROOT=0 R_ENTRYPOINT=0"); !maps.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func FuzzOptionSyntax(f *testing.F) {
	for _, seed := range []string{"/a,./b:/c:ro+rprivate,tmpfs:/d:size=1m,umount:/e", "a:no_exec", "net,uts", ":", "../x"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		mounts, _ := ParseMounts(text)
		for _, m := range mounts {
			if m.Source == "" || !isPath(m.Target) {
				t.Errorf("mount %q", m)
			}
		}
		if name, _, err := ParseName(text); err == nil && (name == "" || name == ".." || strings.ContainsAny(name, "/:")) {
			t.Errorf("name %q", name)
		}
		if namespaces, _ := ParseUnshare(text); len(namespaces) > 3 {
			t.Errorf("namespaces %q", namespaces)
		}
	})
}
