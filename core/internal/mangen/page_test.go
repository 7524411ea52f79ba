package main

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

const sampleHelp = `rowel job show - show a job

USAGE
  rowel job show [options] JOB

Reads
.profile and 'C:\new', in µs.

A second paragraph.

EXAMPLE
  rowel job show "$ID" ~ ^

EXIT STATUS
  64   usage error

OPTIONS
  -n, --name NAME              the name
      --mode word              a placeholder in lower case
      --json                   JSON output
      --no-container-entrypoint do not run it
      --open-mode append|truncate how to open
`

func TestHelpBecomesRoff(t *testing.T) {
	const want = `.TH ROWEL\-JOB\-SHOW 1 1970-01-01 "Rowel 1.0\(tirc1" "Rowel Manual"
.nh
.ad l
.SH NAME
rowel\-job\-show \- show a job
.SH SYNOPSIS
.nf
rowel job show [options] JOB
.fi
.SH DESCRIPTION
Reads
\&.profile and \(aqC:\enew\(aq, in \[u00B5]s.
.PP
A second paragraph.
.SH OPTIONS
.TP
\fB\-n, \-\-name\fR \fINAME\fR
the name
.TP
\fB\-\-mode\fR \fIword\fR
a placeholder in lower case
.TP
\fB\-\-json\fR
JSON output
.TP
\fB\-\-no\-container\-entrypoint\fR
do not run it
.TP
\fB\-\-open\-mode\fR \fIappend|truncate\fR
how to open
.SH EXIT STATUS
.TP
\fB64\fR
usage error
.SH EXAMPLES
.nf
rowel job show \(dq$ID\(dq \(ti \(ha
.fi
.SH SEE ALSO
.BR rowel (1)
`
	if diff := cmp.Diff(want, parse(sampleHelp).roff("1.0~rc1", time.Unix(0, 0).UTC())); diff != "" {
		t.Error(diff)
	}
}

func TestCommandsAreFoundUnderAnyHeading(t *testing.T) {
	p := parse("rowel - x\n\nUSAGE\n  rowel COMMAND\n\nJOBS\n  run   a\n\nSLURM COMMANDS\n  sinfo b\n\nCOMMON OPTIONS\n  --json  c\n\nType it.\n")
	if got := p.commands(); !slices.Equal(got, []string{"run", "sinfo"}) {
		t.Errorf("got %q", got)
	}
}

func FuzzHelpStaysText(f *testing.F) {
	f.Add(sampleHelp)
	f.Add(".so x - y\n\n.so /etc/passwd\n'br\n\nOPTIONS\n  --a  .so x\n.so y")
	own := regexp.MustCompile(`^(\.(TH .*|SH [A-Z ]+|nh|ad l|nf|fi|PP|TP|BR rowel \(1\))|[^.'].*|)$`)
	f.Fuzz(func(t *testing.T, help string) {
		for line := range strings.SplitSeq(parse(help).roff("1", time.Time{}), "\n") {
			if !own.MatchString(line) {
				t.Errorf("the help has become the request %q", line)
			}
		}
	})
}
