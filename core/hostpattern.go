package core

import (
	"strconv"
	"strings"
)

// hostPatterns is a parsed host list. Its methods take time in proportion to the text, not to the number of nodes.
type hostPatterns []hostPattern

// hostPattern is one item of a host list: "r[1-4]n[01-16]" has the literals "r", "n" and "" around two brackets.
type hostPattern struct {
	literals []string
	brackets [][]hostSpan
}

// hostSpan is one range in a bracket.
type hostSpan struct {
	first, last uint64
	width       int // that numbers are padded to
}

// CountHosts returns an upper bound of the names that ExpandHosts generates for a list, repeats included, without
// generating them. An empty list has none.
func CountHosts(text string) uint64 {
	if text == "" {
		return 0
	}
	_, count := parseHosts(text)
	return count
}

// CheckHosts returns the error of ExpandHosts. It expands only a list for which CountHosts exceeds MaxHosts.
func CheckHosts(text string) error {
	if _, count := parseHosts(text); count <= MaxHosts {
		return nil
	}
	_, err := ExpandHosts(text)
	return err
}

// parseHosts returns the valid items of a list, and the count of CountHosts. An item that is invalid or too large counts
// as MaxHosts+1, which is where ExpandHosts gives up at the latest.
func parseHosts(text string) (patterns hostPatterns, count uint64) {
	for _, item := range splitHosts(text) {
		pattern, n := parseHostPattern(item)
		if n <= MaxHosts {
			patterns = append(patterns, pattern)
		}
		count += min(n, MaxHosts+1)
	}
	return patterns, count
}

func parseHostPattern(text string) (p hostPattern, count uint64) {
	const invalid = MaxHosts + 1
	count, longest := 1, 0 // longest is the length of the longest name
	for {
		literal, rest, bracketed := strings.Cut(text, "[")
		p.literals, longest = append(p.literals, literal), longest+len(literal)
		if longest > maxNodeNameBytes || literal != "" && ValidateNodeName(literal) != nil {
			return p, invalid
		}
		if !bracketed {
			break
		}
		ranges, rest, closed := strings.Cut(rest, "]")
		var spans []hostSpan
		numbers, digits := uint64(0), 0
		for r := range strings.SplitSeq(ranges, ",") {
			first, last, width, err := hostRange(r)
			if err != nil {
				return p, invalid
			}
			spans, numbers = append(spans, hostSpan{first, last, width}), numbers+last-first+1
			digits = max(digits, width, len(strconv.FormatUint(last, 10)))
		}
		count, longest = count*min(numbers, invalid), longest+digits
		if !closed || count > MaxHosts {
			return p, invalid
		}
		p.brackets, text = append(p.brackets, spans), rest
	}
	if longest == 0 {
		return p, invalid
	}
	return p, count
}

// has reports whether the list names a node.
func (list hostPatterns) has(name string) bool {
	for _, p := range list {
		if p.matches(name) {
			return true
		}
	}
	return false
}

func (p hostPattern) matches(name string) bool {
	rest, found := strings.CutPrefix(name, p.literals[0])
	if !found || len(p.brackets) == 0 {
		return found && rest == ""
	}
	tail, number := hostPattern{p.literals[1:], p.brackets[1:]}, uint64(0)
	// The next literal may begin with a digit, so every length is tried.
	for n := 1; n <= min(len(rest), 10) && rest[n-1] >= '0' && rest[n-1] <= '9'; n++ {
		number = 10*number + uint64(rest[n-1]-'0')
		padded := n > 1 && rest[0] == '0'
		for _, span := range p.brackets[0] {
			if number >= span.first && number <= span.last && (n == span.width || n > span.width && !padded) {
				if tail.matches(rest[n:]) {
					return true
				}
				break
			}
		}
	}
	return false
}
