package batch

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func FuzzAllocVariables(f *testing.F) {
	for _, value := range []string{"", "1", "no", "gpu:2", "\xff"} {
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value string) {
		for _, input := range allocInputs() {
			r := New(time.Now())
			err := r.ApplyAllocVariables([]string{input[0] + "=" + value})
			if err != nil && !strings.HasPrefix(err.Error(), input[0]+": ") {
				t.Errorf("the error does not name %s: %v", input[0], err)
			}
			if err == nil && value == "1" && !slices.Contains(r.given, input[1]) {
				t.Errorf("%s does not set --%s", input[0], input[1])
			}
		}
	})
}
