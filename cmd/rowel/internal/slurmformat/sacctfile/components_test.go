package sacctfile

import (
	"fmt"
	"testing"
)

func TestComponentsFormOneJobForEachAttempt(t *testing.T) {
	trace := read(t, `JobID|JobIDRaw|Submit|Elapsed|NCPUS
93+1|94|1000|60|2
93+1|94|5001|60|5
93+1.0|94.0|1000|60|2
96|96|2000|60|7
93+0|93|1000|60|1
93+0|93|5000|60|4
93+2|95|1000|30|3
97+1|98|6000|60|8
`)
	got := ""
	for _, job := range trace.Jobs {
		for part := &job; part != nil; part = part.Next {
			got += fmt.Sprint(part.Tasks, " ")
		}
		got += fmt.Sprint("at ", job.Submit.Seconds(), "; ")
	}
	if want := "1 2 3 at 0; 7 at 1000; 4 5 at 4000; 8 at 5000; "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
