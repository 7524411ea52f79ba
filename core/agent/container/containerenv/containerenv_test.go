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

func TestReadRemovesTheGuardOfStoredEnvironments(t *testing.T) {
	for _, test := range []struct {
		environment []string
		want        Options
	}{
		{[]string{Image + "=" + tooNew, Name + "=n"}, Options{Name: "n"}},
		{[]string{Image + "=/i", Mounts + "=" + tooNew + ",/a"}, Options{Image: "/i", Mounts: "/a"}},
	} {
		if got := Read(test.environment); !maps.Equal(got, test.want) {
			t.Errorf("%q: options %q, want %q", test.environment, got, test.want)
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
