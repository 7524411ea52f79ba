package comparison

import (
	"strings"
	"testing"

	"github.com/rowelhq/rowel/cmd/rowel/internal/sitedir"
	"github.com/rowelhq/rowel/cmd/rowel/internal/slurmimport"
)

func assessed() *Input {
	return &Input{
		Workload: weekly("ann bob", 5*hour, 9*hour), Simulated: *sideOf("old", "5 9, 5 9"), Changed: sideOf("new", "2 20, 2 20"), Optional: true,
		Assessment: &sitedir.Assessment{Cluster: "site", Settings: []slurmimport.Note{
			{Kind: slurmimport.Unsupported, Key: "JobSubmitPlugins"},
			{Kind: slurmimport.Changed, Key: "A"},
			{Kind: slurmimport.Changed, Key: "B"},
		}},
	}
}

func TestOptionalPolicyStaysOutOfTheConclusion(t *testing.T) {
	r := New(assessed())
	expect(t, "the conclusion", r.Conclusion, []string{
		"With only 2 runs of each side, one chance difference in 3 is marked as beyond chance. Use --runs 5 before you decide.",
		"Settings: 0 access rules and limits to review, 2 with a different meaning, 1 not supported.",
		"Rowel would accept at most 2 of 2 submissions. None was seen with all its options, so no admission rule has checked them. " +
			"Slurm's job_submit plugins count only if the specification has them as admission rules.",
		"The replay is close to the record: the mean wait was 6.0 h, and is 6.0 h in the replay.",
	})
	page, err := r.HTML("dir")
	if err != nil {
		t.Fatal(err)
	}
	move, optional, _ := strings.Cut(string(page), "<h2>Optional: the policy predict</h2>")
	_, move, _ = strings.Cut(move, "</style>")
	for _, word := range []string{`class="badge`, "Under new", "no part of a move"} {
		if strings.Contains(move, word) || !strings.Contains(optional, word) {
			t.Errorf("%q must be only in the section of predict", word)
		}
	}
	if !strings.Contains(move, "<h2>Settings to review</h2><b>3</b>") || strings.Contains(move, `class="changed"`) {
		t.Errorf("the page has other settings, or a curve of predict:\n%s", move)
	}
	if text := r.Text(); !strings.Contains(text, predictExplanation+"\nUnder new") || strings.Contains(text, "Settings:") {
		t.Errorf("the text is:\n%s", text)
	}
}

func TestPageBeforeTheReplayHasTheFindings(t *testing.T) {
	in := assessed()
	in.Simulated.Runs = nil
	page, err := BeforeReplay(in).HTML("dir")
	for _, want := range []string{"The replay has not finished", "2 with a different meaning", "at most 2 of 2", "JobSubmitPlugins"} {
		if err != nil || !strings.Contains(string(page), want) {
			t.Errorf("the page lacks %q: %v", want, err)
		}
	}
}
