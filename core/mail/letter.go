package mail

import (
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/rowelhq/rowel/core"
)

// letter is what the program is given.
type letter struct {
	to          []string
	subject     string
	body        string
	environment []string
}

// write puts news into words, those of Slurm's mails. Its error says that nobody can get them.
func write(n news, cluster string, strict bool, now time.Time) (letter, error) {
	job := n.job
	to, err := job.Spec.Recipients()
	if err != nil {
		return letter{}, err
	}
	mailType := string(n.event)
	if strict {
		to, mailType = []string{strings.Join(to, ",")}, n.event.words()
	}
	l := letter{to: to, subject: subject(n, strict, now)}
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
		{"Nodes", nodesOf(job)},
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
	l.environment = []string{
		"SLURM_CLUSTER_NAME=" + cluster, "SLURM_JOB_ID=" + job.ID.String(), "SLURM_JOB_NAME=" + job.Spec.Name, "SLURM_JOB_USER=" + job.Spec.User,
		"SLURM_JOB_PARTITION=" + job.Spec.Partition, "SLURM_JOB_STATE=" + job.State.String(), "SLURM_JOB_MAIL_TYPE=" + mailType,
		"SLURM_JOBID=" + job.ID.String(), "SLURM_JOB_ACCOUNT=" + job.Spec.Account, "SLURM_JOB_NODELIST=" + nodesOf(job),
		"SLURM_JOB_WORK_DIR=" + job.Spec.WorkDir, fmt.Sprint("SLURM_JOB_UID=", job.Spec.UID), fmt.Sprint("SLURM_JOB_GID=", job.Spec.GID),
	}
	if job.ArrayID != 0 {
		l.environment = append(l.environment, "SLURM_ARRAY_JOB_ID="+job.ArrayID.String(), fmt.Sprint("SLURM_ARRAY_TASK_ID=", job.ArrayIndex))
	}
	if job.HetLeader() != 0 {
		l.environment = append(l.environment, "SLURM_HET_JOB_ID="+job.HetLeader().String(), fmt.Sprint("SLURM_HET_JOB_OFFSET=", job.Spec.On().HetOffset))
	}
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

func nodesOf(job *core.Job) string {
	var names []string
	for _, p := range job.Placements {
		names = append(names, p.Node)
	}
	return core.FoldHosts(names)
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
