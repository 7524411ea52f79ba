package discovery

import (
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/rowelhq/rowel/core/config"
)

func TestListOutlivesTheAgentButNotAnEdit(t *testing.T) {
	dir := t.TempDir()
	for _, step := range []struct {
		discover                  bool
		configured, learned, want string
	}{
		{false, "b:1", "a:1", "b:1"},
		{true, "b:1", "a:1 b:1 c:1", "b:1 a:1 c:1"},
		{true, "b:1", "", "b:1 a:1 c:1"},
		{true, "b:1", "c:1 d:1", "b:1 c:1 d:1"},
		{false, "b:1", "", "b:1"},
		{true, "other:1", "", "other:1"},
	} {
		agent := config.Agent{Controllers: []string{step.configured}, Discover: step.discover}
		l := Open(&config.Config{DataDir: dir, Agent: agent}, hclog.NewNullLogger())
		l.Learn(strings.Fields(step.learned))
		if got := strings.Join(l.Addresses(), " "); got != step.want {
			t.Errorf("%+v gives %s", step, got)
		}
	}
}
