package main

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"
	"time"
)

// page is the help of one command.
type page struct {
	name, summary string // such as "rowel-plugin-install"
	sections      []section
}

type section struct {
	title string
	lines []string
}

var (
	heading = regexp.MustCompile(`^[A-Z]+( [A-Z]+)*$`)
	// The help pads an option to a column. After one that is too long, a word in lower case begins the description.
	option = regexp.MustCompile(`^ +((?:-., )?--\S+)(?: (\S+) {2,}| (\S*[^a-z ,-]\S*) | +)(.*)$`)
	entry  = regexp.MustCompile(`^ +(\S+) +(.*)$`)
)

// parse splits a help text at its headings. Unindented lines form the description, wherever they are.
func parse(help string) page {
	first, rest, _ := strings.Cut(help, "\n")
	command, summary, _ := strings.Cut(first, " - ")
	p := page{name: strings.ReplaceAll(command, " ", "-"), summary: summary}
	for paragraph := range strings.SplitSeq(strings.Trim(rest, "\n"), "\n\n") {
		lines := strings.Split(strings.Trim(paragraph, "\n"), "\n")
		switch last := len(p.sections) - 1; {
		case heading.MatchString(lines[0]):
			p.sections = append(p.sections, section{lines[0], lines[1:]})
		case last >= 0 && p.sections[last].title == "DESCRIPTION":
			p.sections[last].lines = append(append(p.sections[last].lines, ""), lines...)
		default:
			p.sections = append(p.sections, section{"DESCRIPTION", lines})
		}
	}
	return p
}

// listsCommands reports whether the section is a list of subcommands, whose titles vary.
func (s section) listsCommands() bool {
	switch s.title {
	case "USAGE", "DESCRIPTION", "EXAMPLE", "EXIT STATUS", "OPTIONS", "COMMON OPTIONS", "MAIN OPTIONS":
		return false
	}
	return true
}

func (p page) commands() (names []string) {
	for _, s := range p.sections {
		for _, line := range s.lines {
			if match := entry.FindStringSubmatch(line); match != nil && s.listsCommands() {
				names = append(names, match[1])
			}
		}
	}
	return names
}

// roff returns the page in the language of man(7), with its sections in the customary order.
func (p page) roff(version string, date time.Time) string {
	var b strings.Builder
	fmt.Fprintf(&b, ".TH %s 1 %s \"Rowel %s\" \"Rowel Manual\"\n.nh\n.ad l\n.SH NAME\n%s \\- %s\n",
		strings.ToUpper(escape(p.name)), date.Format(time.DateOnly), escape(version), escape(p.name), escape(p.summary))
	for _, part := range []struct{ help, manual string }{
		{"USAGE", "SYNOPSIS"},
		{"DESCRIPTION", "DESCRIPTION"},
		{}, // the lists of commands
		{"MAIN OPTIONS", "MAIN OPTIONS"},
		{"COMMON OPTIONS", "OPTIONS"},
		{"OPTIONS", "OPTIONS"},
		{"EXIT STATUS", "EXIT STATUS"},
		{"EXAMPLE", "EXAMPLES"},
	} {
		for _, s := range p.sections {
			if len(s.lines) > 0 && (s.title == part.help || part.help == "" && s.listsCommands()) {
				fmt.Fprintf(&b, ".SH %s\n", cmp.Or(part.manual, s.title))
				p.writeLines(&b, s)
			}
		}
	}
	if p.name != "rowel" {
		b.WriteString(".SH SEE ALSO\n.BR rowel (1)\n")
	}
	return b.String()
}

func (p page) writeLines(b *strings.Builder, s section) {
	if s.title == "USAGE" || s.title == "EXAMPLE" {
		b.WriteString(".nf\n")
		for _, line := range s.lines {
			fmt.Fprintf(b, "%s\n", escape(strings.TrimSpace(line)))
		}
		b.WriteString(".fi\n")
		return
	}
	for _, line := range s.lines {
		flag, item := option.FindStringSubmatch(line), entry.FindStringSubmatch(line)
		switch {
		case line == "":
			b.WriteString(".PP\n")
		case s.title == "DESCRIPTION" || item == nil:
			fmt.Fprintf(b, "%s\n", escape(line))
		case s.listsCommands():
			fmt.Fprintf(b, ".TP\n\\fB%s\\fR(1)\n%s\n", escape(p.name+"-"+item[1]), escape(item[2]))
		case flag == nil:
			fmt.Fprintf(b, ".TP\n\\fB%s\\fR\n%s\n", escape(item[1]), escape(item[2]))
		case flag[2]+flag[3] == "":
			fmt.Fprintf(b, ".TP\n\\fB%s\\fR\n%s\n", escape(flag[1]), escape(flag[4]))
		default:
			fmt.Fprintf(b, ".TP\n\\fB%s\\fR \\fI%s\\fR\n%s\n", escape(flag[1]), escape(flag[2]+flag[3]), escape(flag[4]))
		}
	}
}

// special holds the characters that roff would interpret, or print in a form that a shell does not accept.
var special = map[rune]string{
	'\\': `\e`, '-': `\-`, '\'': `\(aq`, '"': `\(dq`, '`': `\(ga`, '^': `\(ha`, '~': `\(ti`,
}

// escape returns roff that prints one line of text as it is.
func escape(text string) string {
	var b strings.Builder
	if strings.HasPrefix(text, ".") {
		b.WriteString(`\&`)
	}
	for _, r := range text {
		switch {
		case special[r] != "":
			b.WriteString(special[r])
		case r < ' ' || r == 0x7f:
			b.WriteByte(' ')
		case r > '~':
			fmt.Fprintf(&b, `\[u%04X]`, r)
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}
