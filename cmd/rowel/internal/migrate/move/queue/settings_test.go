package queue

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rowelhq/rowel/cmd/rowel/batch"
	"github.com/rowelhq/rowel/core"
)

// shown reads "Key=value Key=value".
func shown(text string) details {
	d := details{}
	for word := range strings.FieldsSeq(text) {
		key, value, _ := strings.Cut(word, "=")
		d[key] = value
	}
	return d
}

// submittedWith returns the job of some options.
func submittedWith(t *testing.T, options string) *core.Submission {
	t.Helper()
	request := batch.New(time.Time{})
	if err := settings(strings.Fields(options)).applyTo(request); err != nil {
		t.Fatal(err)
	}
	job, _, err := request.Submission(core.Payload{Argv: []string{"true"}}, "job", batch.Submitter{User: "ann", Directory: "/"})
	if err != nil {
		t.Fatal(err)
	}
	return job
}

func TestOptionsFromSlurmsCounts(t *testing.T) {
	for _, c := range [][3]string{ // the job's own options, what Slurm shows, and the options that follow
		{"nodes=2", "NumNodes=2-2 NumTasks=2 ReqTRES=cpu=2,node=2", ""},
		{"nodes=2-3 ntasks=3", "NumNodes=3-3 NumTasks=3 ReqTRES=cpu=3,node=3", "nodes=3-3"},
		{"ntasks-per-node=2", "NumTasks=2 NtasksPerN:B:S:C=2:0:*:* ReqTRES=cpu=2,node=1", ""},
		{"ntasks-per-node=2", "NumTasks=2 NtasksPerN:B:S:C=0:0:*:* ReqTRES=cpu=2,node=1", ""},
		{"ntasks-per-node=2", "NumTasks=3 NtasksPerN:B:S:C=3:0:*:* ReqTRES=cpu=3,node=1", "ntasks-per-node=3"},
		{"ntasks=4", "NumTasks=1 ReqTRES=cpu=1,node=1", "ntasks=1"},
		{"", "NumTasks=4 ReqTRES=cpu=4,node=1", "ntasks=4"},
		{"mincpus=4", "MinCPUsNode=1 ReqTRES=cpu=1,node=1", "mincpus=1"},
		{"mincpus=4", "ReqTRES=cpu=1,node=1", ""},
		{"gres=gpu:1 cpus-per-gpu=4", "CpusPerTres=gres/gpu:4 ReqTRES=cpu=4,node=1", ""},
		{"gres=gpu:1 cpus-per-gpu=4", "CpusPerTres=gres/gpu:2 ReqTRES=cpu=2,node=1", "cpus-per-gpu=2"},
		{"gres=gpu:1 cpus-per-gpu=4", "ReqTRES=cpu=1,node=1", ""},
	} {
		var s settings
		s.addCounts(shown(c[1]), submittedWith(t, c[0]))
		expect(t, c[0]+" and "+c[1], strings.Join(s, " "), c[2])
	}
}

func TestOptionsFromSlurmsOtherValues(t *testing.T) {
	r := recordOf(map[string]string{"JobID": "7", "WorkDir": "/w", "StdOut": "/w/out", "StdErr": "/w/slurm-7.out"})
	for _, c := range [][]string{ // the job's own options, what Slurm shows, and parts of the result
		{"", "", "!tmp=", "! mem=", "!mem-per-cpu", "! error=", "output=/w/out", " gres= "},
		{"", "MinTmpDiskNode=1G MinMemoryNode=5M", "tmp=1024", " mem=5 "},
		{"mem=5", "MinMemoryNode=0", " mem=0 "},
		{"", "BurstBuffer=x", "needs a burst buffer"},
		{"", "Reboot=1", "or a reboot"},
		{"", "Exclusive=NO OverSubscribe=YES", "exclusive=oversubscribe"},
		{"", "Exclusive=NO OverSubscribe=NO", "exclusive=false"},
		{"", "OverSubscribe=NO", "exclusive=true"},
		{"", "TresPerTask=cpu=2,gres/gpu=1", "gpus-per-task=1"},
	} {
		s, err := presentSettings(r, shown(c[1]), submittedWith(t, c[0]), time.Time{})
		says(t, c[1], fmt.Sprint(s, err), c[2:]...)
	}
	says(t, "an invalid value", settings{"nice=x"}.applyTo(batch.New(time.Time{})), "--nice")
}

func TestDetailsOfAJobThatIsGone(t *testing.T) {
	r := recordOf(map[string]string{"Name": "a"})
	for text, known := range map[string]bool{
		"JobId=1 JobName=a\n\n   StdOut=x\n": true, "JobId=1 JobName=b\n\n   StdOut=x\n": false, "JobId=1 JobName=a\n   Nice=0\n": false,
	} {
		expect(t, text, parseDetails(text, r) != nil, known)
	}
}
