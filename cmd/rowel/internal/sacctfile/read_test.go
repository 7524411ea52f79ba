package sacctfile

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/simulation"
)

func recordsOf(t *testing.T, text string) []*simulation.Record {
	t.Helper()
	h, err := Read(strings.NewReader(text), Site{Nodes: []simulation.Nodes{{Count: 4, Capacity: core.Resources{CPUs: 8, Gres: "gpu:4"}}}})
	if err != nil {
		t.Fatal(err)
	}
	return h.Records
}

func TestReadsEveryLayout(t *testing.T) {
	for name, text := range map[string]string{
		"parsable2":   "JobID|User|Submit|Elapsed|NCPUS\n7|ann|100|00:01:00|4\n",
		"parsable":    "JobID|User|Submit|Elapsed|NCPUS|\n7|ann|100|00:01:00|4|\n",
		"tabs":        "JobID\tUser\tSubmit\tElapsed\tNCPUS\r\n7\tann\t100\t00:01:00\t4\r\n",
		"delimiter":   "JobID^|^User^|^Submit^|^Elapsed^|^NCPUS\n7^|^ann^|^100^|^00:01:00^|^4\n",
		"commas":      "JobID,User,Submit,Elapsed,AllocTRES\n7,ann,100,00:01:00,\"cpu=4,node=1\"\n",
		"quotes":      "\"JobID\"|\"User\"|\"Submit\"|\"Elapsed\"|\"NCPUS\"\n\"7\"|\"ann\"|\"100\"|\"00:01:00\"|\"4\"\n",
		"titles":      "sep=|\nJobs of May||||\n||||\nJobID|User|Submit|Elapsed|NCPUS\n7|ann|100|00:01:00|4\n",
		"fixed width": "JobID    User Submit  Elapsed NCPUS \n----- ------- ------ -------- ----- \n7         ann    100 00:01:00     4 \n",
		"joined":      strings.Repeat("JobID|User|Submit|Elapsed|NCPUS\n7|ann|100|00:01:00|4\n", 2),
		"separators in several texts": "AdminComment|AllocCPUS|Cluster|Comment|JobID|JobName|User|Submit|Elapsed|SubmitLine\n" +
			"|4|||7|a|b|ann|100|00:01:00|sbatch x | y\n",
	} {
		r := recordsOf(t, text)
		if len(r) != 1 || r[0].ID != 7 || r[0].Request.Spec.User != "ann" || r[0].Elapsed != time.Minute || r[0].CPUs != 4 {
			t.Errorf("%s: %d records, the first %+v", name, len(r), r[0])
		}
	}
}

func TestRebuildsRequests(t *testing.T) {
	for _, c := range []struct{ columns, cells, want string }{
		{columns: "NNodes|NCPUS|ReqMem", cells: "2|8|100Mc", want: "2 nodes, 8x1 CPUs, 0 and 100 MiB, "},
		{columns: "NNodes|NCPUS|ReqMem", cells: "2|8|1Gn", want: "2 nodes, 8x1 CPUs, 1024 and 0 MiB, "},
		{columns: "NNodes|NCPUS|ReqGRES", cells: "2|2|gpu:2", want: "2 nodes, 2x1 CPUs, 0 and 0 MiB, gpu:2"},
		{columns: "NNodes|NCPUS|ReqGRES", cells: "1|1|PER_NODE:gpu", want: "1 nodes, 1x1 CPUs, 0 and 0 MiB, gpu:1"},
		{columns: "NNodes|NCPUS|AllocGRES", cells: "2|2|gpu:2", want: "2 nodes, 2x1 CPUs, 0 and 0 MiB, gpu:1"},
		{columns: "ReqTRES|AllocTRES", cells: "cpu=1,node=1|cpu=8,node=1", want: "1 nodes, 1x1 CPUs, 0 and 0 MiB, exclusive"},
		{columns: "ReqTRES|AllocTRES", cells: "cpu=1,node=1|cpu=2,node=1", want: "1 nodes, 2x1 CPUs, 0 and 0 MiB, "},
		{columns: "NCPUS|SubmitLine", cells: "6|sbatch -N1 -c3 job.sh -n 9", want: "1 nodes, 2x3 CPUs, 0 and 0 MiB, "},
		{columns: "NCPUS|SubmitLine", cells: "1|sbatch -N1 --mem=5 --wrap sleep 1", want: "1 nodes, 1x1 CPUs, 5 and 0 MiB, "},
	} {
		spec := recordsOf(t, "JobID|Submit|Elapsed|"+c.columns+"\n1|9|60|"+c.cells+"\n")[0].Request.Spec
		got := fmt.Sprintf("%d nodes, %dx%d CPUs, %d and %d MiB, %s", spec.Nodes, spec.Tasks, spec.CPUsPerTask, spec.MemoryMiB, spec.MemPerCPU, string(spec.Gres))
		if spec.Exclusive {
			got += "exclusive"
		}
		if got != c.want {
			t.Errorf("%s gives %q, want %q", c.cells, got, c.want)
		}
	}
}

func TestAShortenedCellNamesItsLine(t *testing.T) {
	_, err := Read(strings.NewReader("JobID User Submit Elapsed NCPUS\n----- ---- ------ ------- -----\n7     anna+   100   01:00     4\n8     ann+    100   01:00     4\n"), Site{})
	if err == nil || !strings.HasPrefix(err.Error(), `line 4: sacct has shortened the User "ann+"`) {
		t.Error(err)
	}
}

func TestArgumentsOfAWrappedCommandAreNoRequest(t *testing.T) {
	const export = "JobID|Submit|Elapsed|ReqTRES|SubmitLine\n1|9|60|cpu=2,mem=1G,node=1|sbatch --wrap tool "
	want := recordsOf(t, export+"-v\n")[0].Request
	for _, arguments := range []string{"--gpus 2", "--mem 900G", "-L genes.bed", "-C dir", "-w SECRET", "-p SECRET", "-t SECRET", "--secret"} {
		got := recordsOf(t, export+arguments+"\n")[0]
		if got.Unsupported != "" || !reflect.DeepEqual(got.Request.Spec, want.Spec) {
			t.Errorf("%s gives %q and %+v", arguments, got.Unsupported, got.Request.Spec)
		}
	}
}
