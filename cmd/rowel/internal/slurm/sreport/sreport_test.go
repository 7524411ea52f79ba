package sreport

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/urfave/cli/v2"

	"github.com/rowelhq/rowel/cmd/rowel/internal/cli/command"
	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/history"
	"github.com/rowelhq/rowel/core/wire"
)

var day = time.Date(2026, 12, 25, 0, 0, 0, 0, time.Local)

// sreport runs a command on the day after five jobs, each of which ran from 01:00 for 7230 seconds.
func sreport(line string, outages ...core.Outage) string {
	from := func(_ *cli.Context, q *query, now time.Time) (*site, error) {
		spec := &core.ClusterSpec{Slurm: core.SlurmSettings{ClusterName: "site"}, Accounts: []core.Account{{Name: "sub", Parent: "lab"}}}
		gpu := &core.Node{Capacity: core.Resources{CPUs: 8, Gres: "gpu:2"}}
		s, all := newSite(spec, []*core.Node{gpu, gpu, {Capacity: core.Resources{CPUs: 8}}}, outages, q.start, q.end), history.Usages{}
		for key, gres := range map[history.UsageKey]core.Gres{
			{Account: "lab", User: "ann", CPUs: 4}: "gpu:1", {Account: "lab", User: "bob", CPUs: 2}: "",
			{Account: "guests", User: "cy", CPUs: 9}: "", {Account: "sub", User: "ann", CPUs: 1}: "", {User: "root", CPUs: 1}: "",
		} {
			all.Add(&core.Job{
				Spec: &core.JobSpec{User: key.User, Account: key.Account}, StartedAt: day.Add(time.Hour), EndedAt: day.Add(10830 * time.Second),
				Placements: []core.Placement{{Resources: core.Resources{CPUs: uint32(key.CPUs), Gres: gres}}},
			}, q.start, q.end, now)
		}
		for key, u := range all {
			qos := map[bool]string{true: "high", false: "normal"}[key.User == "ann"]
			s.usages = append(s.usages, &wire.AssociationUsage{
				Account: key.Account, User: key.User, Qos: qos, Cpus: key.CPUs, Jobs: u.Jobs, Seconds: u.Seconds,
			})
		}
		s.properName = func(string) string { return "" }
		return s, nil
	}
	var out strings.Builder
	app := command.NewApp("", nil, []*cli.Command{newCommand(func() time.Time { return day.Add(36 * time.Hour) }, from)})
	app.Reader, app.Writer, app.ErrWriter = strings.NewReader(""), &out, &out
	command.Run(app, append([]string{"sreport"}, strings.Fields(line)...))
	return out.String()
}

// The file has the output of Slurm 22.05.8 for the same jobs.
func TestReportsAreSlurms(t *testing.T) {
	recorded, err := os.ReadFile("testdata/reports.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, block := range strings.Split(string(recorded), "$ sreport ")[1:] {
		line, want, _ := strings.Cut(block, "\n")
		if diff := cmp.Diff(want, sreport(line)); diff != "" {
			t.Errorf("%s (-Slurm +Rowel):\n%s", line, diff)
		}
	}
}

func TestSelections(t *testing.T) {
	outage := core.Outage{Start: day.Add(-time.Hour), End: day.Add(time.Hour), Capacity: core.Resources{CPUs: 8}}
	for line, want := range map[string]string{
		"cluster util format=down,idle":                                    "480|32032\n",
		"user top group topcount=2 format=l,a,u":                           "cy|guests|1084\nann|lab, sub|602\n",
		"user top -T gres/gpu topcount=1":                                  "site|ann||lab|gres/gpu|120\n",
		"cluster AQ lab format=account,qos,used":                           "lab|high|602\nlab|normal|241\nsub|high|120\n",
		"cluster AccountUtilizationByQOS qos=normal accounts=lab":          "site|lab|normal|241|0\n",
		"cluster AU ann format=account,used":                               "lab|482\nsub|120\n",
		"user top cy start=2026-12-25T02:20 end=2026-12-25T02:30 format=u": "540\n",
		"user top start=2026-12-24 end=2026-12-25":                         "",
	} {
		if got := sreport("-nP "+line, outage); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
	for line, want := range map[string]string{
		"reservation utilization": "unsupported report", "user top colour=red": "unknown option", "user top -T cups": "unknown TRES",
		"job sizes grouping=5,2": "rising numbers", "user top cluster=other": "other", "user top -t weeks": "unknown time format",
	} {
		if got := sreport(line); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}

func FuzzQuery(f *testing.F) {
	f.Add("job sizes grouping=1,2 accounts=lab acctasparent start=now-3days")
	f.Fuzz(func(t *testing.T, line string) {
		if q, err := parseQuery(strings.Fields(line), day); err == nil && !q.end.After(q.start) {
			t.Errorf("the period is %v to %v", q.start, q.end)
		}
	})
}
