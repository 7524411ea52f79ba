package reconfigure

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/move/spectree"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmlive"
)

func TestReconfigurationAfterAnImportChangesNothing(t *testing.T) {
	const withAccounts = "../../migrate/slurmimport/testdata/site"
	remote := slurmlive.Record{{Key: "LicenseName", Value: "lm@flex"}, {Key: "Total", Value: "10"}, {Key: "Remote", Value: "yes"}}
	for _, dir := range []string{"testdata/cloud", "testdata/blocks", withAccounts} {
		for _, dump := range []string{"", withAccounts + "/cluster.cfg"} {
			s := newSite(t)
			if err := os.CopyFS(s.dir, os.DirFS(dir)); err != nil {
				t.Fatal(err)
			}
			s.write("plugstack.conf", "") // one of them includes a directory of another machine
			in := slurmimport.Input{SlurmConf: filepath.Join(s.dir, "slurm.conf"), Port: anyPort, LoginNodes: "login", KeepSource: dump == ""}
			if dump != "" {
				in.Dump, in.QOS, in.FirstJobID = dump, withAccounts+"/qos.txt", 1000
				in.Live = &slurmimport.Live{PartitionsHidden: true, Licenses: []slurmlive.Record{remote}}
			}
			imported, err := slurmimport.Import(in)
			if err != nil {
				t.Fatal(err)
			}
			s.spec = imported.Spec
			for range 2 {
				if _, err := s.apply(); err != nil {
					t.Fatal(err)
				}
				if changes := spectree.Compare(imported.Spec, s.spec); len(changes) > 0 {
					t.Errorf("%s with the dump %q: %v", dir, dump, changes)
				}
			}
		}
	}
}

func TestLicensesOfSlurmdbdStayAndThoseOfTheFileFollowIt(t *testing.T) {
	s := newSite(t)
	s.spec.Licenses = "both@flex:1,lm@flex:10,local:1"
	s.reconfigure("PartitionName=p Nodes=ALL", "Licenses=both@flex:2,file@flex:3")
	s.want(s.spec.Licenses, "both@flex:2,file@flex:3,lm@flex:10")
	s.reconfigure("PartitionName=p Nodes=ALL")
	s.want(s.spec.Licenses, "lm@flex:10")
}
