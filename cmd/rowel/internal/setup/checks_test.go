package setup

import (
	"context"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/api/client"
	"github.com/rowelhq/rowel/test/testenv"
)

func TestInitSetsUpChecksOnlyInANewCluster(t *testing.T) {
	testenv.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		runs []string // of "rowel init"
		want int
	}{
		"repeated":               {runs: []string{"plain", "plain"}, want: 1},
		"declined at first":      {runs: []string{"without", "plain"}, want: 0},
		"interrupted":            {runs: []string{"interrupted", "plain", "plain"}, want: 1},
		"interrupted, then none": {runs: []string{"interrupted", "without", "plain"}, want: 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			host, finished := newTestHost(t, "n1"), 0
			for _, run := range c.runs {
				ctx, interrupt := context.WithCancel(t.Context())
				defer interrupt()
				plan := Plan{Cluster: "prod", Port: portOf(host.addresses[0]), Hosts: map[string][]string{}, TokenLife: time.Hour}
				switch run {
				case "plain":
					plan.SetUpChecks = func(*client.Client) error {
						finished++
						return nil
					}
				case "interrupted":
					plan.SetUpChecks = func(*client.Client) error {
						interrupt()
						return ctx.Err()
					}
				}
				m := host.machine()
				m.Advertise = hostOf(host.addresses[0])
				if _, err := m.Init(ctx, plan); (err != nil) != (run == "interrupted") {
					t.Fatalf("the %s run: %v", run, err)
				}
			}
			if finished != c.want {
				t.Errorf("the checks were set up %d times", finished)
			}
		})
	}
}
