package structure

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rowelhq/rowel/core"
	"github.com/rowelhq/rowel/core/probe"
)

var (
	codeBlocks  = regexp.MustCompile("(?ms)^```.*?^```$")
	codeSpans   = regexp.MustCompile("`[^`\n]+`")
	links       = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	notInAnchor = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
	headings    = regexp.MustCompile(`(?m)^#+ (.+)$`)
)

// TestLinksLeadSomewhere follows each link of every page: to a file, and to a heading in it.
func TestLinksLeadSomewhere(t *testing.T) {
	for _, page := range pages(t) {
		text := codeSpans.ReplaceAllString(codeBlocks.ReplaceAllString(read(t, page), ""), "")
		for _, link := range links.FindAllStringSubmatch(text, -1) {
			if why := deadEnd(t, page, link[1]); why != "" {
				t.Errorf("%s links to %s: %s", page, link[1], why)
			}
		}
	}
}

func TestDeadEndsAreFound(t *testing.T) {
	for link, dead := range map[string]bool{
		"https://example.org/x": false, "cli.md": false, "cli.md#json": false, "#commands": false, "decisions/": false, "../README.md#try-it": false,
		"no.md": true, "cli.md#no": true, "#no": true,
	} {
		if why := deadEnd(t, "docs/slurm.md", link); (why != "") != dead {
			t.Errorf("%s: %q, want dead: %v", link, why, dead)
		}
	}
}

// deadEnd says what is wrong with a link of a page, "" if it leads somewhere. Others' sites are
// not asked.
func deadEnd(t *testing.T, page, link string) string {
	if strings.Contains(link, "://") {
		return ""
	}
	file, heading, _ := strings.Cut(link, "#")
	to := page
	if file != "" {
		to = path.Join(path.Dir(page), file)
	}
	if _, err := os.Stat(filepath.Join(root, to)); err != nil {
		return "there is no such file"
	}
	if heading != "" && !slices.Contains(anchors(read(t, to)), heading) {
		return "there is no such heading"
	}
	return ""
}

// anchors are the names that GitHub gives to the headings of a page.
func anchors(page string) []string {
	var names []string
	for _, heading := range headings.FindAllStringSubmatch(codeBlocks.ReplaceAllString(page, ""), -1) {
		name := notInAnchor.ReplaceAllString(strings.ToLower(heading[1]), "")
		names = append(names, strings.ReplaceAll(name, " ", "-"))
	}
	return names
}

// TestEveryPageIsFoundFromTheIndex follows links from docs/README.md.
func TestEveryPageIsFoundFromTheIndex(t *testing.T) {
	found := []string{"docs/README.md"}
	for i := 0; i < len(found); i++ {
		for _, link := range links.FindAllStringSubmatch(read(t, found[i]), -1) {
			file, _, _ := strings.Cut(link[1], "#")
			if to := path.Join(path.Dir(found[i]), file); path.Ext(file) == ".md" && !strings.Contains(link[1], "://") && !slices.Contains(found, to) {
				found = append(found, to)
			}
		}
	}
	for _, page := range pages(t) {
		if strings.HasPrefix(page, "docs/") && !strings.HasPrefix(page, "docs/decisions/") && !slices.Contains(found, page) {
			t.Errorf("no link leads from docs/README.md, the index of the manual, to %s", page)
		}
	}
}

// TestPagesThatAreNamedExist looks through sources, too: errors and comments send readers to the manual.
func TestPagesThatAreNamedExist(t *testing.T) {
	page := regexp.MustCompile(`docs/[a-zA-Z0-9/_-]+\.md`)
	for _, file := range sourceFiles(t) {
		for _, name := range page.FindAllString(read(t, file), -1) {
			if _, err := os.Stat(filepath.Join(root, name)); err != nil {
				t.Errorf("%s names %s, which does not exist", file, name)
			}
		}
	}
}

func TestManualHasEveryStateAndReason(t *testing.T) {
	manual := read(t, "docs/states.md")
	var words []string
	for state := core.JobPending; state.Known(); state++ {
		words = append(words, "| "+state.String()+" | "+state.Code()+" |")
	}
	for _, word := range probe.Words() {
		words = append(words, "| "+string(word)+" |")
	}
	for file, constant := range map[string]string{
		"core/job_state.go":       `Reason += "(\w+)"`,
		"core/cluster_reasons.go": `Reason += "(\w+)"`,
		"core/cluster/bounds.go":  `"((?:QOS|Assoc)\w+)"`,
		"core/node.go":            `NodeState += "(\w+)"`,
	} {
		found := regexp.MustCompile(constant).FindAllStringSubmatch(read(t, file), -1)
		if len(found) == 0 {
			t.Errorf("%s has no constant like %s any more: look for them elsewhere", file, constant)
		}
		for _, match := range found {
			words = append(words, match[1])
		}
	}
	for _, word := range words {
		if !regexp.MustCompile(`(^|\W)` + regexp.QuoteMeta(word) + `(\W|$)`).MatchString(manual) {
			t.Errorf("docs/states.md lacks %s", word)
		}
	}
}

// pages returns the paths of all Markdown files that are ours.
func pages(t *testing.T) []string {
	t.Helper()
	return slices.DeleteFunc(sourceFiles(t), func(file string) bool { return path.Ext(file) != ".md" })
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, file))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
