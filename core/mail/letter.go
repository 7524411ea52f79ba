package mail

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/internal/jobenv"
)

// letter is what the program is given.
type letter struct {
	to          string // comma-separated
	subject     string
	body        string
	environment []string
	job         *core.Job
	final       bool // it tells of the end of the job

	failed *core.Job // the attempt whose diagnosis precedes the body; nil: none
}

// write puts news into words, those of Slurm's mails. Its error says that nobody can get them.
func write(n news, cluster string, site core.SlurmSettings, now time.Time) (letter, error) {
	job := n.job
	to, err := job.Spec.Recipients()
	if err != nil {
		return letter{}, err
	}
	isUnqualified := job.Spec.On().MailTo == "" && !strings.Contains(to[0], "@")
	if domain := site.DefaultOptions.MailDomain; isUnqualified && domain != "" {
		to[0] += "@" + domain
	}
	l := letter{to: strings.Join(to, ","), subject: subject(n, now), failed: n.attempt}
	if n.event == failed || n.event == timeLimit {
		l.failed = job
	}
	var b strings.Builder
	for _, fact := range [][2]string{
		{"Cluster", cluster},
		{"Job", n.id()},
		{"Name", job.Spec.Name},
		{"User", job.Spec.User},
		{"Partition", job.Spec.Partition},
		{"State", job.State.String()},
		{"Reason", string(job.Reason)},
		{"Message", job.Message},
		{"Nodes", core.FoldHosts(job.NodeNames())},
		{"Submitted", stamp(job.SubmittedAt)},
		{"Started", stamp(job.StartedAt)},
		{"Ended", stamp(job.EndedAt)},
		{"Directory", job.Spec.WorkDir},
		{"Output", job.Spec.Output},
	} {
		if fact[1] != "" {
			b.WriteString(line("%-10s %s", fact[0]+":", fact[1]) + "\n")
		}
	}
	l.body = b.String()
	variables := append(jobenv.Of(job, cluster), subjectVariables(n, now)...)
	variables.Set("JOB_STATE", job.State)
	variables.Set("JOB_MAIL_TYPE", n.event.words())
	l.environment, l.job, l.final = variables, job, n.event == ended || n.event == failed
	return l, nil
}

// line writes one line, whatever is in its parts.
func line(format string, args ...any) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, fmt.Sprintf(format, args...))
}

func stamp(t time.Time) string {
	if t.IsZero() {
		return ""
	}
	return t.Local().Format(time.RFC3339)
}

// clock writes a duration as Slurm does: 1-02:03:04.
func clock(d time.Duration) string {
	seconds := int64(max(d, 0) / time.Second)
	text := fmt.Sprintf("%02d:%02d:%02d", seconds/3600%24, seconds/60%60, seconds%60)
	if days := seconds / 86400; days > 0 {
		text = fmt.Sprintf("%d-%s", days, text)
	}
	return text
}
