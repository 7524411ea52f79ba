package submitline

import (
	"fmt"
	"strings"
	"testing"
)

var recordedLines = map[string]string{
	"sbatch -N2 --time 5 job.sh -n 3":         "nodes=2 time=5, partly",
	"/usr/bin/srun -n 2 : -c4 hostname":       "ntasks=2 : cpus-per-task=4, whole",
	"sbatch -J my job -p gpu x":               "job-name=my job partition=gpu, partly",
	"sbatch -n1 --wrap sleep 5":               "ntasks=1 wrap=sleep, whole",
	"sbatch --wrap sleep 5 -p gpu":            "wrap=sleep, partly",
	"srun --no-such-option 3 -n2 hostname":    ", partly, refused",
	"srun --no-such-option=3 -n2 hostname":    "ntasks=2, partly, refused",
	"sbatch -n1 --comment=a --name=b job.sh":  "ntasks=1 comment=a, partly",
	"sbatch --export=ARGS=-v -w 100 job.sh":   "export=ARGS=-v, partly",
	"sbatch --export=ALL -n2 job.sh":          "export=ALL ntasks=2, partly",
	"srun -o out --secret.txt -n2 hostname":   "output=out, partly",
	"srun -J my job --secret -n2 hostname":    "job-name=my job ntasks=2, partly, refused",
	"python submit.py -n2":                    ", partly",
	"salloc --comment two words -n2 hostname": "comment=two, partly",
}

func TestReadOptions(t *testing.T) {
	for line, want := range recordedLines {
		o := ReadOptions(line, "my job", nil)
		var words []string
		for i, component := range o.Components {
			if i > 0 {
				words = append(words, ":")
			}
			for _, s := range component {
				words = append(words, fmt.Sprint(s.Option.Name, "=", s.Value))
			}
		}
		got := strings.Join(words, " ") + map[bool]string{true: ", whole", false: ", partly"}[o.Whole]
		if o.Refused != nil {
			got += ", refused"
		}
		if got != want {
			t.Errorf("%s gives %q, want %q", line, got, want)
		}
	}
}

func FuzzReadOptions(f *testing.F) {
	for line := range recordedLines {
		f.Add(line, "my job")
	}
	f.Fuzz(func(t *testing.T, line, name string) {
		o := ReadOptions(line, name, nil)
		if (o.Program == "") != (o.Components == nil) || (o.Whole && o.Refused != nil) {
			t.Errorf("%q gives %+v", line, o)
		}
	})
}
