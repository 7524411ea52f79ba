package topology

import (
	"errors"
	"strconv"
	"strings"
)

// maxNames bounds the names in one topology, so that a mistyped range cannot exhaust the plugin's memory.
const maxNames = 1 << 18

// expander expands Slurm host lists, such as "r[1-2]n[01-16,20],login", up to maxNames in total.
type expander struct {
	names []string
	total int
}

func (e *expander) expand(list string) ([]string, error) {
	e.names = nil
	inside, begin := false, 0
	for i, r := range list + "," {
		if inside = r == '[' || inside && r != ']'; i < len(list) && (inside || r != ',' && r != ' ') {
			continue
		}
		pattern := list[begin:i]
		if begin = i + 1; pattern == "" {
			continue
		}
		if err := e.add("", pattern); err != nil {
			return nil, errors.New("invalid host list " + quote(pattern) + ": " + err.Error())
		}
	}
	return e.names, nil
}

func (e *expander) add(prefix, pattern string) error {
	literal, rest, opened := strings.Cut(pattern, "[")
	ranges, rest, closed := strings.Cut(rest, "]")
	prefix += literal
	switch {
	case opened != closed || strings.Contains(literal, "]"):
		return errors.New("unbalanced brackets")
	case strings.ContainsFunc(literal, func(r rune) bool { return r < ' ' || r > '~' || r == '=' || r == ';' }):
		return errors.New("expected ASCII names separated by commas")
	case len(prefix) > 255:
		return errors.New("a name is longer than 255 bytes")
	case e.total == maxNames:
		return errors.New("the topology has more than " + strconv.Itoa(maxNames) + " names")
	case !opened:
		e.names, e.total = append(e.names, prefix), e.total+1
		return nil
	}
	for span := range strings.SplitSeq(ranges, ",") {
		from, to, isRange := strings.Cut(strings.TrimSpace(span), "-")
		if !isRange {
			to = from
		}
		first, errFirst := strconv.ParseUint(from, 10, 32)
		last, errLast := strconv.ParseUint(to, 10, 32)
		if errFirst != nil || errLast != nil || last < first {
			return errors.New(quote(span) + " is not a number or an ascending range")
		}
		for n := first; n <= last; n++ {
			digits := strconv.FormatUint(n, 10)
			if err := e.add(prefix+strings.Repeat("0", max(len(from)-len(digits), 0))+digits, rest); err != nil {
				return err
			}
		}
	}
	return nil
}

// quote shortens and quotes input for an error message.
func quote(text string) string { return strconv.Quote(text[:min(len(text), 60)]) }
