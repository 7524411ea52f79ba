//go:build install

package systemd

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/rowelhq/rowel/test/testenv"
)

// releasePackage builds a release's package with that release's Makefile, once. Its version sorts before that of any
// checkout, also one without tags.
func releasePackage(t *testing.T, release testenv.Version) string {
	tree, version := release.Tree(t), "0~"+release.Name
	deb := filepath.Join(tree, "bin", "rowel_"+version+"_"+runtime.GOARCH+".deb")
	// In a copy, because other tests use the tree's programs.
	build := exec.Command("sh", "-ec", `[ ! -e "$2" ] || exit 0
		cp -a "$1/." .
		make deb VERSION="$3" PACKAGE_VERSION="$4"
		cp "bin/${2##*/}" "$2.part"
		mv "$2.part" "$2"`, "sh", tree, deb, "v"+release.Name, version)
	build.Dir, build.Env = t.TempDir(), append(os.Environ(), "MAKEFLAGS=")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("package release %s: %v\n%s", release.Name, err, out)
	}
	return deb
}

// TestJourneyUpgrade follows the rolling upgrade of upgrading.md from the last release, while a step runs on both nodes.
func TestJourneyUpgrade(t *testing.T) {
	s := newSite(t, unpackDebian(t))
	defer s.logOnFailure(t)
	last, controller := testenv.LastRelease(), s.machines["ctl-1"]
	s.installByHand(t, releasePackage(t, last))
	loginNode(t, s)
	s.each(t, siteHosts, "rowel version; rowel slurm-links /usr/bin; cp /etc/rowel/config.hcl .", last.Name)

	s.login.program(t, "/home/ada/job.sh", `srun sh -c 'echo started >>attempts; until [ -e end ]; do sleep 0.2; done; echo end on $(hostname)'
		srun echo second step`)
	s.login.sh(t, asUser(`first=$(sbatch --parsable -J running -N 2 --mem 100M -o job.txt job.sh)
		sbatch -J pending -d afterok:$first --wrap true`))
	for _, name := range nodes {
		s.machines[name].until(t, "test -e /home/ada/attempts")
	}

	controller.sh(t, "mkdir /backup; "+span(t, "upgrading.md", "rowel backup save /"))
	for _, name := range controllers {
		s.machines[name].upgrade(t, "rowel-controller")
		controller.until(t, `rowel member list; rowel member list --json | jq -e 'all(.members[]; .health == "ok")'`)
	}
	for _, name := range slices.Concat(nodes, []string{"login1"}) {
		s.machines[name].upgrade(t, "rowel-agent")
	}
	controller.until(t, "rowel member list >members; ! grep -F "+last.Name+" members")
	controller.sh(t, "squeue -h -o '%j %T'", "running RUNNING", "pending PENDING")

	s.each(t, nodes, "touch /home/ada/end")
	controller.until(t, "sacct -a -X -P -o jobname,state", "running|COMPLETED", "pending|COMPLETED")
	s.each(t, nodes, "echo started | diff - /home/ada/attempts")
	s.machines["n001"].sh(t, "cat /home/ada/job.txt", "end on n001\n", "end on n002\n", "second step\nsecond step\n")
	s.runJobs(t)
	s.awaitHealthy(t)
	controller.sh(t, "systemctl start rowel-backup; rowel backup inspect /var/backups/rowel/*")
}

// upgrade installs both packages, which must neither restart the unit nor ask about the configuration. Then it restarts it.
func (m *machine) upgrade(t *testing.T, unit string) {
	t.Helper()
	m.copyPackages(t)
	process := "systemctl show --property MainPID " + unit
	m.sh(t, process+" >before; apt-get install ./bin/rowel*.deb; "+process+" | diff before -; diff config.hcl /etc/rowel/config.hcl")
	m.sh(t, asUser("squeue"), "running")
	m.sh(t, "systemctl restart "+unit)
}
