package simulatecmd_test

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/replay/comparison"
	"github.com/rowelhq/rowel/test/testenv"
)

// fortnight is a site in which a change lifts the limit of the guests, and refuses the long job of the lab. Its record
// has a cancellation, a job with GPUs, and a partition that no longer exists.
func fortnight(t *testing.T) (dir string, flags []string) {
	const day = 86400
	limited := strings.Replace(twoAccounts, `"guests" {}`, "\"guests\" {\n limits {\n group { cpus = 2 }\n }\n}", 1)
	jobs := "JobID|User|Account|Submit|Start|End|State|AllocTRES|SubmitLine\n"
	add := func(id int, user, account string, submit, start, end int, tres, options string) {
		jobs += fmt.Sprintf("%d|%s|%s|@%d|@%d|@%d|COMPLETED|%s|srun %s x\n", id, user, account, submit, start, end, tres, options)
	}
	for i := range 4 {
		add(i+1, "bob", "guests", 3600*i, day*i, day*i+day, "cpu=2,node=1", "-n2 -t1-0")
	}
	add(5, "ann", "lab", 5*3600, 5*3600, 6*3600, "cpu=1,node=1,gres/gpu=1", "-n1 -G1 -t60")
	jobs += fmt.Sprintf("6|bob|guests|@%d|None|@%d|CANCELLED by 1000||srun -n2 -t60 x\n", 2*day, 3*day)
	add(7, "ann", "lab", 6*day, 6*day, 9*day, "cpu=8,node=2", "-n8 -t3-0")
	add(8, "ann", "lab", 11*day, 11*day, 12*day, "cpu=1,node=1", "-p gone -t1-0")
	c := replayCase{spec: limited, jobs: jobs, files: map[string]string{
		"new.hcl":      "partition \"main\" {\n default = true\n max_time = \"48h\"\n}\n" + twoAccounts,
		"agent-n1.hcl": "# For the nodes n[1-2]\nagent {\n cpus = 4\n memory = \"4000MiB\"\n gres = \"gpu:1\"\n}\n",
	}}
	dir = c.write(t)
	return dir, []string{"simulate", "--trace", dir, "--against-spec", dir + "/new.hcl", "--runs", "3", "--report", dir + "/page.html"}
}

// TestReferenceComparison pins every figure and sentence of a comparison, as text, as JSON and as a page.
func TestReferenceComparison(t *testing.T) {
	dir, flags := fortnight(t)
	stable := func(text string) string {
		text = strings.ReplaceAll(text, dir, "DIR")
		return regexp.MustCompile(`(?s)<style>.*?</style>|@\d+\.\d+\.\d+|Rowel (dev|v?\d)\S*`).ReplaceAllString(text, "")
	}
	got := rowel.Run(t, flags...)
	_, tables, _ := strings.Cut(got.Stdout, "\nUnder ")
	testenv.Reference(t, "testdata/comparison/text.txt", stable(got.Stderr+"Under "+tables))
	page, err := os.ReadFile(dir + "/page.html")
	if err != nil {
		t.Fatal(err)
	}
	testenv.Reference(t, "testdata/comparison/page.html", stable(string(page)))
	testenv.Reference(t, "testdata/comparison/report.json", stable(roundedJSON(t, comparisonOf(t, flags...))))
}

// roundedJSON leaves out the last digits, which differ between processors.
func roundedJSON(t *testing.T, r comparison.Report) string {
	text, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	text = regexp.MustCompile(`\d+\.\d+(e-?\d+)?`).ReplaceAllFunc(text, func(number []byte) []byte {
		var value float64
		_, _ = fmt.Sscan(string(number), &value)
		return fmt.Appendf(nil, "%.2f", value)
	})
	return strings.NewReplacer(`},{`, "},\n{", `],"`, "],\n\"", `},"`, "},\n\"").Replace(string(text)) + "\n"
}
