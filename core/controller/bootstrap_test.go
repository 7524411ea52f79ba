package controller

import (
	"testing"
	"time"

	"github.com/rowelhq/rowel/core/api"
	"github.com/rowelhq/rowel/core/config"
)

func TestBootstrapSetsOnlyTheFirstMode(t *testing.T) {
	for _, first := range []bool{true, false} {
		dir := t.TempDir()
		for _, configured := range []bool{first, !first} {
			replica, stop := launch(t, func(c *config.Config) { c.DataDir, c.Bootstrap.Strict = dir, configured })
			client, err := api.NewClient([]string{"unix:" + replica.SocketPath()}, time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			spec, _, err := client.Spec(t.Context()) // the very first answer has the mode
			if client.Close(); err != nil {
				t.Fatal(err)
			}
			until(t, "the cluster is seeded", func() bool { return replica.store.View().PluginsSeeded() })
			if err := replica.seeder.selectMode(t.Context(), "test"); err != nil {
				t.Fatal(err)
			}
			if later := replica.store.View().Rules().Spec().Slurm.Strict; spec.Slurm.Strict != first || later != first {
				t.Errorf("created with %v, started with %v: strict is %v, then %v", first, configured, spec.Slurm.Strict, later)
			}
			stop()
		}
	}
}

func TestShippedConfigurationsBootstrapInStrictMode(t *testing.T) {
	for name, value := range map[string]string{"POD_NAME": "rowel-0", "POD_NAMESPACE": "rowel", "CA_KEY_FILE": "", "METRICS_LISTEN": "127.0.0.1:0"} {
		t.Setenv(name, value)
	}
	for _, dir := range []string{"package", "kubernetes/single", "kubernetes/ha"} {
		if c, err := config.Load("../../deploy/" + dir + "/config.hcl"); err != nil || !c.Bootstrap.Strict {
			t.Errorf("deploy/%s does not select strict mode (%v)", dir, err)
		}
	}
}
