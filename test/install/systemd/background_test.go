//go:build install

package systemd

import (
	"fmt"
	"testing"
)

// start runs a long script in the background. The result waits for as long as the script keeps printing, checks its
// exit status, and returns its output.
func (m *machine) start(t *testing.T, script string) (wait func(status int) string) {
	m.write(t, "background.sh", script)
	m.sh(t, "rm -f status; (set +e; bash -e background.sh; echo $? >status) >background.log 2>&1 &")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(m.output(t, "tail -n 100 background.log"))
		}
	})
	return func(status int) string {
		t.Helper()
		for m.check("test -s status") != nil {
			m.until(t, "test -s status || test background.log -nt seen; touch seen")
		}
		m.sh(t, fmt.Sprintf("cat status; test $(cat status) = %d", status))
		return m.output(t, "cat background.log")
	}
}
