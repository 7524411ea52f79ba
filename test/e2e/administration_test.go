package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestAdministrationByCommand(t *testing.T) {
	t.Parallel()
	if _, stderr, code := dev(t, "--port", "0", "--", "bash", "test/testdata/administration.sh", t.TempDir(), filepath.Dir(rowel)); code != 0 {
		t.Errorf("exit %d: %s", code, stderr)
	}
}

func TestReconfigureReloadsTheLeadersFile(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, "")
	path := c.replicas[0].args[len(c.replicas[0].args)-1]
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for added, want := range map[string]string{"mail { timeout = \"7s\" }": "restart ctl-1 to apply mail.timeout", "colour = 1": "keeps its previous", "": "no slurm.conf was read"} {
		writeFile(t, filepath.Dir(path), filepath.Base(path), string(text)+"\n"+added+"\n", 0o600)
		if _, stderr, _ := cli(t, c, "", "scontrol", "reconfigure"); !strings.Contains(stderr, want) {
			t.Errorf("with %s: %q", added, stderr)
		}
	}
	if stdout, _, _ := cli(t, c, "", "audit"); !strings.Contains(stdout, "Reload") {
		t.Errorf("not audited: %s", stdout)
	}
}

// BenchmarkAddUser compares "sacctmgr add user" on imported sites of 100 and 20,000 users, each with five associations.
func BenchmarkAddUser(b *testing.B) {
	small, _ := importedSite(b, 100)
	large, steps := importedSite(b, 20_000)
	took := map[*cluster][]time.Duration{}
	for i := 0; b.Loop(); i++ {
		for _, c := range []*cluster{small, large} {
			took[c] = append(took[c], timeCommand(b, c, "sacctmgr", "-i", "add", "user", fmt.Sprint("new", i), "Account=a1"))
		}
	}
	median := func(c *cluster) float64 { return milliseconds(slices.Sorted(slices.Values(took[c]))[b.N/2]) }
	b.ReportMetric(median(small), "small-ms")
	b.ReportMetric(median(large)/median(small), "large/small")
	for name, d := range steps {
		b.ReportMetric(d.Seconds(), name+"-s")
	}
}

func timeCommand(b *testing.B, c *cluster, args ...string) time.Duration {
	began := time.Now()
	if _, stderr, code := cli(b, c, "", args...); code != 0 {
		b.Fatalf("%v: %.2000s", args, stderr)
	}
	return time.Since(began)
}

// importedSite returns a cluster, and how long the commands on its whole specification took.
func importedSite(b *testing.B, users int) (*cluster, map[string]time.Duration) {
	var conf, dump strings.Builder
	conf.WriteString("ClusterName=site\nSlurmctldHost=ctl\nAccountingStorageEnforce=limits,qos\nNodeName=n[1-4] CPUs=4\n")
	for p := range 20 {
		fmt.Fprintf(&conf, "PartitionName=p%d Nodes=ALL\n", p)
	}
	dump.WriteString("Cluster - 'site':QOS='normal'\n")
	for a := range users / 10 {
		fmt.Fprintf(&dump, "Parent - 'root'\nAccount - 'a%d':Fairshare=5\nParent - 'a%[1]d'\n", a)
		for i := range 50 {
			fmt.Fprintf(&dump, "User - 'user%d':Partition='p%d':Fairshare=2:MaxJobs=10\n", (a*10+i)%users, i%20)
		}
	}
	c, dir := newCluster(b, 1, ""), b.TempDir()
	accounts := writeFile(b, dir, "site.cfg", dump.String(), 0o600)
	return c, map[string]time.Duration{
		"import":  timeCommand(b, c, "import", "slurm", writeFile(b, dir, "slurm.conf", conf.String(), 0o600), "--accounts", accounts, "--out", dir+"/out"),
		"apply":   timeCommand(b, c, "apply", "--yes", dir+"/out/spec.hcl"),
		"export":  timeCommand(b, c, "export"),
		"dump":    timeCommand(b, c, "sacctmgr", "dump", "site", "file="+dir+"/again.cfg"),
		"load":    timeCommand(b, c, "sacctmgr", "-i", "load", dir+"/again.cfg"),
		"account": timeCommand(b, c, "sacctmgr", "-i", "add", "account", "new"),
	}
}
