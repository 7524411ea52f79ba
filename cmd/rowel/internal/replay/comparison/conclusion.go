package comparison

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/rowelhq/rowel/cmd/rowel/internal/migrate/slurmimport"
)

// Fidelity compares the baseline with the record, whatever the change is. All three spreads have the same jobs.
type Fidelity struct {
	Jobs      int     `json:"jobs"`            // that started in the record, and in every run of these sides
	Recorded  Spread  `json:"recorded"`        // their waits in the record
	Simulated Spread  `json:"simulated"`       // in the baseline
	Paced     *Spread `json:"paced,omitempty"` // with Slurm's timing
	Far       bool    `json:"far"`             // the mean waits differ by more than 15% and 10 seconds
}

// The distance between two mean waits from which a replay is far from the record. Both must be exceeded.
const (
	farPart    = 0.15
	farSeconds = 10
)

func isFar(replayed, recorded *Spread) bool {
	return math.Abs(replayed.MeanSeconds-recorded.MeanSeconds) > max(farPart*recorded.MeanSeconds, farSeconds)
}

// fidelityOf returns nil without a record.
func fidelityOf(in *Input, jobs []job) *Fidelity {
	compared := in.selectFrom(jobs, &in.Simulated, in.Paced).compared
	if in.recorded == nil || len(compared) == 0 {
		return nil
	}
	f := &Fidelity{Jobs: len(compared), Recorded: *in.recorded.spreadOf(compared), Simulated: *in.Simulated.spreadOf(compared)}
	f.Far = isFar(&f.Simulated, &f.Recorded)
	if in.Paced != nil {
		f.Paced = in.Paced.spreadOf(compared)
	}
	return f
}

// Distance says how far the baseline's mean wait is from the recorded one.
func (f *Fidelity) Distance() string {
	difference := math.Abs(f.Simulated.MeanSeconds - f.Recorded.MeanSeconds)
	if difference <= farSeconds || f.Recorded.MeanSeconds < 1 {
		return shortDuration(difference)
	}
	return fmt.Sprintf("%.0f%%", 100*difference/f.Recorded.MeanSeconds)
}

func (f *Fidelity) sentence() string {
	means := fmt.Sprintf("the mean wait was %s, and is %s in the replay.", shortDuration(f.Recorded.MeanSeconds), shortDuration(f.Simulated.MeanSeconds))
	if !f.Far {
		return "The replay is close to the record: " + means
	}
	text := "The replay is far from the record: " + means + " That distance is no forecast of Rowel's waits, so treat all waits here as rough."
	if f.Paced != nil && !isFar(f.Paced, &f.Recorded) {
		text += fmt.Sprintf(" Slurm's timing may explain it: with that, the replay gives %s.", shortDuration(f.Paced.MeanSeconds))
	}
	return text
}

func (f Fates) unstarted() int { return f.Refused + f.Cancelled + f.Waiting }

// Missing returns the most jobs that ran in the record, and that a run of the baseline has not started.
func (r *Report) Missing() (jobs int) {
	for i, run := range r.All.Simulated.Runs {
		missing := run.unstarted()
		if i < len(r.neverRan) {
			missing -= r.neverRan[i].unstarted()
		}
		jobs = max(jobs, missing)
	}
	return jobs
}

// Doubts returns the reasons to distrust the waits, which come before all else.
func (r *Report) Doubts() (sentences []string) {
	if r.Fidelity != nil && r.Fidelity.Far {
		sentences = append(sentences, r.Fidelity.sentence())
	}
	if missing := r.Missing(); missing > 0 {
		sentences = append(sentences, fmt.Sprintf("The baseline does not start %d of the %s. Their load is missing, and the means leave them out.",
			missing, counted(r.All.Jobs, "job")))
	}
	const ruleFails = "%s, a scheduling rule fails for %s, so the results are not those of a working rule. The assumptions have the error."
	if r.RuleErrors > 0 {
		sentences = append(sentences, fmt.Sprintf(ruleFails, "In the baseline", counted(r.RuleErrors, "job")))
	}
	if r.ChangedRuleErrors > 0 {
		sentences = append(sentences, fmt.Sprintf(ruleFails, "Under the change", counted(r.ChangedRuleErrors, "job")))
	}
	if changed := r.ChangedAcceptance; changed != nil && changed.RefusedUnseen > 0 {
		sentences = append(sentences, fmt.Sprintf("The change's admission rules refuse %s whose options are only partly known. "+
			"If a rule reads an option that Slurm has not recorded, such as --comment, those refusals and the losses below are not real.",
			counted(changed.RefusedUnseen, "submission")))
	}
	if r.UnknownDefaults > 0 {
		sentences = append(sentences, fmt.Sprintf("The change replaces a default, and the record does not show whether %s with that value "+
			"asked for it. They get a new default memory, and keep their time limit, QOS, account and partition. "+
			"So their refusals or gains may not be real, and a shorter default time may kill some.", counted(r.UnknownDefaults, "job")))
	}
	if r.PreemptedJobs > 0 && r.Changed != "" && !r.Optional {
		sentences = append(sentences, fmt.Sprintf("The record has %s that preemption ended for good. The replay runs them no longer than recorded, "+
			"and counts none as finished. With less preemption, they would run on and delay other jobs.", counted(r.PreemptedJobs, "job")))
	}
	if r.MovedTimeouts > 0 {
		sentences = append(sentences, fmt.Sprintf("The change moves the time limit of %s that timed out in the record. "+
			"The replay runs them no longer than recorded, and cannot tell which would finish.", counted(r.MovedTimeouts, "job")))
	}
	if len(r.GuessedRanks) > 0 {
		sentences = append(sentences, fmt.Sprintf("The tier and priority of a removed partition are not recorded, so the replay ranks %s like "+
			"the default partition. If that is wrong, add it to the specification of each side.", strings.Join(r.GuessedRanks, ", ")))
	}
	if r.Changed != "" && !r.Optional && r.SharingJobs+r.ChangedSharingJobs > 0 {
		sentences = append(sentences, fmt.Sprintf("With oversubscription, %s may share CPUs in the baseline, and %d under the change. "+
			"The replay does not slow them down, so a gain from more sharing is too large.", counted(r.SharingJobs, "job"), r.ChangedSharingJobs))
	}
	if r.Changed != "" && r.Runs > 1 && r.Runs < DefaultRuns {
		sentences = append(sentences, fmt.Sprintf("With only %d runs of each side, one chance difference in %d is marked as beyond chance. "+
			"Use --runs %d before you decide.", r.Runs, falseMarkOdds(r.Runs), DefaultRuns))
	}
	return sentences
}

// Findings returns the rest of the conclusion.
func (r *Report) Findings() []string { return r.findings(r.Assessed) }

func (r *Report) findings(withSummary bool) (sentences []string) {
	if r.Changed != "" && !r.Optional {
		sentences = append(sentences, r.Verdict())
	}
	if r.Unfinished > 0 && !r.Optional {
		sentences = append(sentences, fmt.Sprintf("That includes %s which had not ended in the record, with estimated run times.",
			counted(r.Unfinished, "job")))
	}
	if r.Withdrawn != nil && !r.Optional {
		sentences = append(sentences, r.Withdrawn.sentence())
	}
	if withSummary {
		sentences = append(sentences, r.SettingsSentence(), r.AcceptanceSentence())
	}
	switch {
	case r.Fidelity == nil && r.All.Recorded == nil:
		sentences = append(sentences, "The workload has no recorded waits, so nothing shows how close the replay is to a real cluster.")
	case r.Fidelity != nil && !r.Fidelity.Far:
		sentences = append(sentences, r.Fidelity.sentence())
	}
	if exempt := r.ExemptJobs(); exempt > 0 {
		sentences = append(sentences, fmt.Sprintf("The replay exempts %s from limits and rules that would not let them run as recorded.",
			counted(exempt, "job")))
	}
	return sentences
}

func (w *Withdrawn) sentence() string {
	var effects []string
	if w.Started > 0 {
		effects = append(effects, "starts "+counted(w.Started, "job"))
	}
	if w.Refused > 0 {
		effects = append(effects, "refuses "+counted(w.Refused, "job"))
	}
	if w.Blocked > 0 {
		effects = append(effects, "no longer starts "+counted(w.Blocked, "job"))
	}
	of := ""
	if accounts := slices.DeleteFunc(slices.Clone(w.Accounts), func(name string) bool { return name == "" }); len(accounts) > 0 {
		of = " (" + listed(accounts) + ")"
	}
	return fmt.Sprintf("The change also %s that users had cancelled in the queue%s. The figures leave out that gain or loss.",
		enumerate(effects), of)
}

// listed names the first of some groups.
func listed(names []string) string {
	if len(names) <= namedGroups+1 {
		return strings.Join(names, ", ")
	}
	return strings.Join(names[:namedGroups], ", ") + " and others"
}

// ExemptJobs returns the total of Exempt.
func (r *Report) ExemptJobs() (jobs int) {
	for _, c := range r.Exempt {
		jobs += c.Jobs
	}
	return jobs
}

func (r *Report) countSettings(kind slurmimport.Kind) (count int) {
	for _, note := range r.Settings {
		if note.Kind == kind {
			count++
		}
	}
	return count
}

// SettingsSentence counts Slurm's settings that do not carry over unchanged.
func (r *Report) SettingsSentence() string {
	return fmt.Sprintf("Settings: %d access rules and limits to review, %d with a different meaning, %d not supported.",
		r.countSettings(slurmimport.Restriction), r.countSettings(slurmimport.Changed), r.countSettings(slurmimport.Unsupported))
}

// AcceptanceSentence says which submissions the baseline accepts.
func (r *Report) AcceptanceSentence() string {
	text := r.Acceptance.Sentence()
	if changed := r.ChangedAcceptance; changed != nil && changed.Accepted != r.Acceptance.Accepted {
		text += fmt.Sprintf(" That is the baseline; under %s, it would accept %s.", r.Changed, moreOrFewer(float64(changed.Accepted-r.Acceptance.Accepted)))
	}
	if slices.ContainsFunc(r.Settings, func(note slurmimport.Note) bool { return strings.EqualFold(note.Key, "JobSubmitPlugins") }) {
		text += " Slurm's job_submit plugins count only if the specification has them as admission rules."
	}
	return text
}

// Verdict says what the change does, beginning with the work that it costs. Each figure has its own certainty.
func (r *Report) Verdict() string {
	effects := r.All.effects()
	if len(effects) == 0 {
		return fmt.Sprintf("No job starts both in the baseline and under %s.", r.Changed)
	}
	var clauses, texts []string
	for i, e := range effects {
		texts = append(texts, e.text)
		if i+1 < len(effects) && effects[i+1].certainty == e.certainty {
			continue
		}
		clauses = append(clauses, enumerate(texts)+string(e.certainty))
		texts = nil
	}
	text := fmt.Sprintf("Under %s, %s", r.Changed, strings.Join(clauses, "; "))
	if r.Runs == 1 {
		return text + "; one run cannot tell that from chance."
	}
	return text + ". " + r.winnersAndLosers()
}

// namedGroups is how many groups a sentence names.
const namedGroups = 3

// winnersAndLosers speaks of accounts, and of users if there are not several accounts or none of them loses.
func (r *Report) winnersAndLosers() string {
	if len(r.Accounts) < 2 {
		return outcomesOf("user", r.Users)
	}
	text, losers := outcomesOf("account", r.Accounts), titlesWith(loses, r.Users)
	if len(losers) > 0 && len(titlesWith(loses, r.Accounts)) == 0 {
		text += fmt.Sprintf(" But it is worse for %s (%s).", counted(len(losers), "user"), listed(losers))
	}
	return text
}

func titlesWith(outcome string, groups []Group) (titles []string) {
	for _, g := range groups {
		if g.Outcome == outcome {
			titles = append(titles, g.Title())
		}
	}
	return titles
}

func outcomesOf(noun string, groups []Group) string {
	var parts []string
	for _, kind := range []struct{ outcome, words string }{
		{outcome: loses, words: "is worse for"},
		{outcome: mixed, words: "is both better and worse for"},
		{outcome: gains, words: "is better for"},
	} {
		names := titlesWith(kind.outcome, groups)
		if len(names) == 0 {
			continue
		}
		parts = append(parts, fmt.Sprintf("%s %s (%s)", kind.words, counted(len(names), noun), listed(names)))
	}
	return "It " + cmp.Or(enumerate(parts), "changes nothing for any "+noun+" beyond chance") + "."
}

func enumerate(parts []string) string {
	if len(parts) < 2 {
		return strings.Join(parts, "")
	}
	return strings.Join(parts[:len(parts)-1], ", ") + " and " + parts[len(parts)-1]
}

// effect is the change of one figure, in words.
type effect struct {
	text      string
	certainty certainty
}

// effects says how the change alters a group's work and its times.
func (g *Group) effects() []effect {
	effects := g.workEffects()
	if g.Change != nil {
		effects = append(effects, effect{text: "the mean wait changes by " + signedDuration(g.Change.EligibleSeconds), certainty: g.sure.wait})
	}
	if g.completionDiffers() {
		text := "the mean time to completion changes by " + signedDuration(g.laterCompletion())
		effects = append(effects, effect{text: text, certainty: g.sure.completion})
	}
	return effects
}

// workEffects says how the change alters a group's finished jobs and lost work.
func (g *Group) workEffects() (effects []effect) {
	if more := g.moreFinished(); amount(math.Abs(more)) == "1" {
		effects = append(effects, effect{text: moreOrFewer(more) + " job finishes", certainty: g.sure.finished})
	} else if math.Abs(more) >= 0.05 {
		effects = append(effects, effect{text: moreOrFewer(more) + " jobs finish", certainty: g.sure.finished})
	}
	if more := g.moreWork(); math.Abs(more) >= 0.05 {
		effects = append(effects, effect{text: moreOrFewer(more) + " CPU hours of work finish", certainty: g.sure.work})
	}
	if more := g.moreLost(); math.Abs(more) >= 0.05 {
		effects = append(effects, effect{text: moreOrFewer(more) + " CPU hours are lost", certainty: g.sure.lost})
	}
	return effects
}

func moreOrFewer(more float64) string {
	if more < 0 {
		return amount(-more) + " fewer"
	}
	return amount(more) + " more"
}

// completionDiffers reports whether the change of the time to completion says more than that of the wait.
func (g *Group) completionDiffers() bool {
	var wait float64
	if g.Change != nil {
		wait = g.Change.EligibleSeconds
	}
	return g.Simulated.CompletionSeconds != nil && math.Abs(g.laterCompletion()-wait) > max(math.Abs(wait)/4, 1)
}
