package sacctfile

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/cluster"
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
		{columns: "NNodes|NCPUS|ReqMem", cells: "2|8|9223372036854775908Mn", want: "2 nodes, 8x1 CPUs, 0 and 100 MiB, "},
		{columns: "ReqTRES|ReqMem", cells: "cpu=8,mem=4G,node=2|1Gn", want: "2 nodes, 8x1 CPUs, 2048 and 0 MiB, "},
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

func TestReadsTheLogsOfOpenXDMoD(t *testing.T) {
	const run = "lab|staff|100|ann|1000|2016-12-30T00:00:00|2016-12-30T00:00:00|2016-12-30T00:00:10|2016-12-30T00:01:10|00:01:00|0:0|COMPLETED|1|8|8|2147486648Mn|"
	const request, allocation = "cpu=8,mem=24000M,node=1|", "cpu=8,gres/gpu=2,mem=24000M,node=1|"
	for name, c := range map[string]struct{ row, want string }{
		"with QOS":        {row: "q|" + run + request + allocation, want: "q 3000 gpu:2"},
		"without QOS":     {row: run + request + allocation, want: " 3000 gpu:2"},
		"with ReqGRES":    {row: run + "gpu:1|" + request + allocation, want: " 3000 gpu:2"},
		"no AllocTRES":    {row: run + "gpu:1|" + request, want: " 3000 gpu:1"},
		"no GRES request": {row: run + "|" + request, want: " 3000 "},
	} {
		rows := strings.Repeat("7|7|site|main|"+c.row+"1-06:00:00|n1|sacct jobid|x\n", 2)
		h, err := Read(strings.NewReader(rows), Site{Zone: "EST5", Nodes: []simulation.Nodes{{Count: 1, Capacity: core.Resources{CPUs: 16}}}})
		if err != nil || len(h.Records) != 1 || !HasPartitions([]byte(rows)) {
			t.Fatalf("%s: %v", name, err)
		}
		r := h.Records[0]
		spec := r.Request.Spec
		if got := fmt.Sprint(spec.QOS, " ", spec.MemPerCPU, " ", string(spec.Gres)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
		if spec.User != "ann" || spec.TimeLimit != 30*time.Hour || r.Nodes != "n1" || !r.Started.Equal(time.Date(2016, 12, 30, 0, 0, 10, 0, time.UTC)) {
			t.Errorf("%s: %+v of %+v", name, r, spec)
		}
	}
}

func TestOtherTablesAreReadOrRefusedWithTheirCause(t *testing.T) {
	for text, want := range map[string]string{
		",job_id,user,submit_time,start_time,end_time,nodes_req,processors_req\n0,7,ann,100,100,160,1,4\n": "line 1: missing columns: NCPUS (or",
		"id,owner,queued,cores\n7,ann,100,4\n": "no header with the column JobID",
		"job_id,submit_time,start_time,end_time,NCPUS\n7,2023-01-01 00:00:00-07,2023-01-01 00:00:00-07,2023-01-01 00:01:00-07,4\n": "<nil>",
	} {
		_, err := Read(strings.NewReader(text), Site{})
		if !Recognize([]byte(text)) || !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("%q gives %v, want %s", text, err, want)
		}
	}
	if Recognize([]byte("; Computer: a, b, c, d\n1 0 5 10 4 -1 -1 4 20 -1 1 1 1 1 1 1 -1 -1\n")) {
		t.Error("an SWF trace is taken for a table")
	}
}

func TestExportWithoutCPUsTakesWholeNodes(t *testing.T) {
	r := recordsOf(t, "JobID|Submit|Elapsed|NNodes\n1|9|60|3\n")[0]
	if spec := r.Request.Spec; spec.Nodes != 3 || spec.MaxNodes != 0 || !spec.Exclusive || r.CPUs != 24 {
		t.Errorf("%d CPUs for %+v", r.CPUs, spec)
	}
}

func TestRecordWinsOverTheCommandLine(t *testing.T) {
	const plain = "1 nodes, 2 CPUs, 1024 MiB  "
	for _, c := range []struct{ options, tres, want string }{
		{options: "-n2 --mem=900G", want: plain},
		{options: "-n2", want: plain},
		{options: "-n64 --mem=1G", want: plain},
		{options: "-N2 -n2 --mem-per-cpu=512", want: plain},
		{options: "-n2 -w SECRET", want: plain},
		{options: "-n2 -x n1", want: plain},
		{options: "-C dir -n2", want: plain},
		{options: "-n2 -w n1 -x n2", want: "1 nodes, 2 CPUs, 1024 MiB  n1n2"},
		{options: "-n2 --gpus=4", tres: ",gres/gpu=1", want: "1 nodes, 2 CPUs, 1024 MiB gpu:1 "},
		{options: "-n2", tres: ",gres/gpu=1", want: "1 nodes, 2 CPUs, 1024 MiB gpu:1 "},
		{options: "-n2 --gres=gpu:2", want: "1 nodes, 2 CPUs, 1024 MiB gpu:2 "}, // the site does not track GPUs
		{options: "-n2 -L sim:9", tres: ",license/sim=2", want: plain + "sim:2"},
	} {
		export := "JobID|Submit|Elapsed|NodeList|Constraints|ReqTRES|SubmitLine\n1|9|60|n1||cpu=2,mem=1G,node=1" + c.tres + "|srun " + c.options + " x\n"
		r := recordsOf(t, export)[0]
		spec := &r.Request.Spec
		asked, on := cluster.Asked(spec, spec.Nodes), spec.On()
		got := fmt.Sprintf("%d nodes, %d CPUs, %d MiB %s %s",
			asked.Nodes, asked.CPUs, asked.MemoryMiB, string(asked.Gres), on.NodeList+on.Exclude+on.Constraint+string(on.Licenses))
		if got != c.want || r.Submitted == nil || r.Submitted.Spec.On().NodeList == "SECRET" {
			t.Errorf("%s gives %q, want %q; submitted: %+v", c.options, got, c.want, r.Submitted)
		}
	}
}

func TestDefaultMemoryIsNoRequest(t *testing.T) {
	for _, c := range []struct {
		standard core.MemoryRule
		tres     string
		requests bool
	}{
		{standard: core.MemoryRule{PerCPU: 500}, tres: "mem=2000M"},
		{standard: core.MemoryRule{PerCPU: 500}, tres: "mem=1000M", requests: true},
		{standard: core.MemoryRule{PerNode: 500}, tres: "mem=1000M"},
		{standard: core.MemoryRule{PerCPU: 500, PerGPU: 100}, tres: "mem=200M,gres/gpu=2"},
		{standard: core.MemoryRule{All: true}, tres: "mem=15.62G"},
		{standard: core.MemoryRule{All: true}, tres: "mem=8000M", requests: true},
		{tres: "mem=16000M", requests: true},
	} {
		site := Site{
			Nodes: []simulation.Nodes{{Count: 2, Capacity: core.Resources{CPUs: 8, MemoryMiB: 8000}}},
			Spec:  &core.ClusterSpec{Partitions: []core.Partition{{Name: "main", Default: true}}, Jobs: core.JobRules{DefaultMemory: c.standard}},
		}
		h, err := Read(strings.NewReader("JobID|Submit|Elapsed|ReqTRES\n1|9|60|cpu=4,node=2,"+c.tres+"\n"), site)
		if err != nil || h.Records[0].Request.Spec.RequestsMemory() != c.requests {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestNamesAndCommandsMayHaveSeparatorsAndLines(t *testing.T) {
	header := strings.ReplaceAll(Columns, ",", "|") + "\n"
	row := func(id, constraints, name, line string) string {
		const tres = "cpu=2,mem=1G,node=1"
		cells := []string{id, id, "ann|lab|main|normal|9|9|9|69|00:01:00|01:00:00|COMPLETED", constraints, tres, "", "n1", name, tres, line}
		return strings.Join(cells, "|") + "\n"
	}
	for _, c := range []struct {
		constraints, name, line string
		whole                   bool
	}{
		{name: "a|b", line: "sbatch -J a|b job.sh"},
		{constraints: "x|y", name: "a|b|c", line: "sbatch -C x|y -J a|b|c job.sh"},
		{name: "wrap", line: "sbatch --wrap echo a\necho b | tee c\n\nsleep 2", whole: true},
		{name: "wrap", line: "sbatch --wrap echo a\necho b -p hidden"},
		{name: "sh", line: "srun -n2 --mpi=none sh -c echo x | cat", whole: true},
		{name: "sh", line: "srun -n2 env A=b sh -c echo x | cat || true", whole: true},
	} {
		for _, after := range []string{"", row("2", "", "next", "srun true")} {
			records := recordsOf(t, header+row("1", c.constraints, c.name, c.line)+after)
			got := records[0]
			isRight := got.Request.Spec.Name == c.name && got.Request.Spec.On().Constraint == c.constraints && got.Nodes == "n1"
			if !isRight || (got.Submitted != nil) != c.whole || len(records) != 1+strings.Count(after, "\n") {
				t.Errorf("%q gives %d records, the first on %q with %+v; seen whole: %t", c.line, len(records), got.Nodes, got.Request.Spec, got.Submitted != nil)
			}
		}
	}
	for _, broken := range []string{"2|2|ann", "sacct: error: connection lost"} {
		_, err := Read(strings.NewReader(header+row("1", "", "a", "srun a\nb")+broken), Site{})
		if err == nil || !strings.HasPrefix(err.Error(), "line 4: ") {
			t.Errorf("%q gives %v", broken, err)
		}
	}
}

func TestDirectivesCompleteACommandLine(t *testing.T) {
	const export = `JobID|Submit|Elapsed|ReqTRES|SubmitLine
1|9|60|cpu=6,node=1|sbatch -c3 x
2|9|60|cpu=6,node=1|sbatch -c3 x
3|9|60|cpu=6,node=1|sbatch -o a b -c3 x
4|9|60|cpu=6,node=1|sbatch x
`
	h, err := Read(strings.NewReader(export), Site{Directives: map[core.JobID]string{1: "-n2 -c9 --nice=5", 3: "-n2", 4: "--bogus"}})
	if err != nil {
		t.Fatal(err)
	}
	if seen := h.Records[0].Submitted; seen == nil || seen.Spec.Tasks != 2 || seen.Spec.CPUsPerTask != 3 || h.Records[0].Request.Spec.Nice != 5 {
		t.Errorf("the first job was submitted as %+v", seen)
	}
	for _, r := range h.Records[1:] {
		if r.Submitted != nil || (r.ID == 4) != strings.Contains(r.Unsupported, "--bogus") {
			t.Errorf("job %d was submitted as %+v, and is refused for %q", r.ID, r.Submitted, r.Unsupported)
		}
	}
}
