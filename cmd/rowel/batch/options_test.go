package batch

import "testing"

func TestOptionsAreWhole(t *testing.T) {
	for _, place := range []Place{OnSubmit, OnRun, InScript, OnAlloc} {
		checkOptionsAt(t, place)
	}
}

func checkOptionsAt(t *testing.T, place Place) {
	seen := map[string]string{}
	for _, o := range Options() {
		for _, name := range []string{o.Name, o.Alias, o.Short, o.Variable} {
			if name == "" || !o.At(place) {
				continue
			}
			if owner := seen[name]; owner != "" {
				t.Errorf("%s is of --%s and of --%s", name, owner, o.Name)
			}
			seen[name] = o.Name
		}
		if o.Lacks == "" && (o.set == nil || o.Usage == "") {
			t.Errorf("--%s is offered and does nothing, or says nothing", o.Name)
		}
	}
}
