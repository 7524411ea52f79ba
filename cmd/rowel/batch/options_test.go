package batch

import "testing"

func TestOptionsAreWhole(t *testing.T) {
	seen := map[string]string{}
	for _, o := range Options() {
		for _, name := range []string{o.Name, o.Alias, o.Short, o.Variable} {
			if name == "" {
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
