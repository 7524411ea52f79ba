package notation

import (
	"strings"
	"testing"
)

func TestParseJobsReadsJobsElementsAndSets(t *testing.T) {
	refs, err := ParseJobs("7,8_0,9,12_[1-3,8-10:2],13")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, ref := range refs {
		got = append(got, ref.String())
	}
	want := "7 8_0 9 12_1 12_2 12_3 12_8 12_10 13"
	if strings.Join(got, " ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestParseJobsRefusesTheRest(t *testing.T) {
	for _, text := range []string{"0", "-1", "x", "7_", "7_x", "7_-1", "7_[", "7_[]", "7_[3-1]", "7_[1-3%x]", "x_[1]", "7_[1", "7.batch", "18446744073709551616"} {
		if refs, err := ParseJobs(text); err == nil {
			t.Errorf("ParseJobs(%q) = %v, want an error", text, refs)
		}
	}
}
