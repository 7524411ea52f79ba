package core

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// MaxHosts bounds what one host list can stand for: "n[1-999999999]" is refused before
// any of it is written out.
const MaxHosts = 1 << 16

// ExpandHosts expands a host list into node names, in order and without duplicates: "n[001-003,7],login" is
// n001, n002, n003, n7, login. A name may have several bracket ranges, at any position. Numbers with a
// leading zero keep their width.
func ExpandHosts(text string) ([]string, error) { return expandList(text, ValidateNodeName) }

// expandList is ExpandHosts for names that validate accepts.
func expandList(text string, validate func(string) error) ([]string, error) {
	var names []string
	seen := map[string]struct{}{}
	for _, pattern := range splitHosts(text) {
		expanded, err := expandHost(pattern, validate)
		if err != nil {
			return nil, Refuse(Invalid, "node_list_invalid", text, err)
		}
		for _, name := range expanded {
			if _, twice := seen[name]; !twice {
				seen[name] = struct{}{}
				names = append(names, name)
			}
		}
		if len(names) > MaxHosts {
			return nil, Refuse(Invalid, "node_list_too_long", text, MaxHosts)
		}
	}
	return names, nil
}

// splitHosts cuts a list at the commas outside brackets.
func splitHosts(text string) []string {
	var parts []string
	depth, begin := 0, 0
	for i, r := range text {
		switch r {
		case '[':
			depth++
		case ']':
			depth--
		case ',':
			if depth == 0 {
				parts = append(parts, text[begin:i])
				begin = i + 1
			}
		}
	}
	return append(parts, text[begin:])
}

// expandHost writes out the first brackets of a pattern, and the rest by itself.
func expandHost(pattern string, validate func(string) error) ([]string, error) {
	prefix, rest, bracketed := strings.Cut(pattern, "[")
	if !bracketed {
		return []string{pattern}, validate(pattern)
	}
	ranges, rest, closed := strings.Cut(rest, "]")
	if !closed || strings.Contains(ranges, "[") {
		return nil, Refuse(Invalid, "node_list_bracket_open", pattern)
	}
	var names []string
	for _, r := range strings.Split(ranges, ",") {
		first, last, width, err := hostRange(r)
		if err != nil {
			return nil, err
		}
		if last-first >= MaxHosts {
			return nil, Refuse(Invalid, "node_range_too_long", r, MaxHosts)
		}
		for number := first; number <= last; number++ {
			tails, err := expandHost(fmt.Sprintf("%s%0*d%s", prefix, width, number, rest), validate)
			if err != nil {
				return nil, err
			}
			if names = append(names, tails...); len(names) > MaxHosts {
				return nil, Refuse(Invalid, "node_pattern_too_long", pattern, MaxHosts)
			}
		}
	}
	return names, nil
}

func hostRange(text string) (first, last uint64, width int, err error) {
	from, to, span := strings.Cut(text, "-")
	if !span {
		to = from
	}
	if from != "" && from[0] == '0' {
		width = len(from)
	}
	first, errFirst := strconv.ParseUint(from, 10, 32)
	last, errLast := strconv.ParseUint(to, 10, 32)
	if errFirst != nil || errLast != nil || last < first || width > 10 {
		return 0, 0, 0, Refuse(Invalid, "node_range_invalid", text)
	}
	return first, last, width, nil
}

// FoldHosts compresses node names into a Slurm host list: "n[1-3,7],login". Names are sorted by prefix, then
// by number. ExpandHosts is its inverse.
func FoldHosts(names []string) string {
	var plain, list []string
	var numbered []numberedHost
	padded := map[numberedHost]bool{} // prefixes and widths of which a name begins with a zero
	for _, name := range names {
		host, ok := numberHost(name)
		if !ok {
			plain = append(plain, name)
			continue
		}
		numbered = append(numbered, host)
		if name[len(host.prefix)] == '0' {
			padded[numberedHost{prefix: host.prefix, width: host.width}] = true
		}
	}
	for i, host := range numbered {
		if !padded[numberedHost{prefix: host.prefix, width: host.width}] {
			numbered[i].width = 0 // n9 and n10 are neighbours, n09 and n10 too, n9 and n09 are not
		}
	}
	slices.SortFunc(numbered, numberedHost.compare)
	for len(numbered) > 0 {
		group := 1
		for group < len(numbered) && numbered[group].prefix == numbered[0].prefix && numbered[group].width == numbered[0].width {
			group++
		}
		list = append(list, foldNumbers(numbered[:group]))
		numbered = numbered[group:]
	}
	slices.Sort(plain)
	return strings.Join(append(list, plain...), ",")
}

// FoldHostsInOrder folds consecutive names but keeps their order and repetitions: b2,b1,b2,a becomes b[2,1-2],a.
func FoldHostsInOrder(names []string) string {
	prefixOf := func(name string) string {
		if host, numbered := numberHost(name); numbered {
			return host.prefix
		}
		return name
	}
	follows := func(number, previous string) bool {
		n, err := strconv.ParseUint(previous, 10, 63)
		return err == nil && number == fmt.Sprintf("%0*d", len(previous), n+1)
	}
	var groups []string
	for len(names) > 0 {
		prefix, count := prefixOf(names[0]), 1
		for prefix != names[0] && count < len(names) && prefixOf(names[count]) == prefix && names[count] != prefix {
			count++
		}
		var ranges []string
		for i := 0; i < count; i++ {
			first := i
			for i+1 < count && follows(names[i+1][len(prefix):], names[i][len(prefix):]) {
				i++
			}
			text := names[first][len(prefix):]
			if i > first {
				text += "-" + names[i][len(prefix):]
			}
			ranges = append(ranges, text)
		}
		if count == 1 {
			groups = append(groups, names[0])
		} else {
			groups = append(groups, prefix+"["+strings.Join(ranges, ",")+"]")
		}
		names = names[count:]
	}
	return strings.Join(groups, ",")
}

// CompareHosts orders node names by prefix, then by number.
func CompareHosts(a, b string) int {
	first, _ := numberHost(a)
	second, _ := numberHost(b)
	return cmp.Or(cmp.Compare(first.prefix, second.prefix), cmp.Compare(first.number, second.number), cmp.Compare(a, b))
}

// Neighbours reports whether distinct node names, given in any order, are numbered consecutively.
func Neighbours(names []string) bool {
	hosts := make([]numberedHost, len(names))
	for i, name := range names {
		host, numbered := numberHost(name)
		if !numbered && len(names) > 1 {
			return false
		}
		host.width = 0
		hosts[i] = host
	}
	slices.SortFunc(hosts, numberedHost.compare)
	for i := 1; i < len(hosts); i++ {
		if hosts[i].prefix != hosts[0].prefix || hosts[i].number != hosts[0].number+uint64(i) {
			return false
		}
	}
	return true
}

// foldNumbers writes hosts that differ in their numbers alone.
func foldNumbers(hosts []numberedHost) string {
	var ranges []string
	for i := 0; i < len(hosts); {
		first, last := hosts[i], hosts[i]
		for i++; i < len(hosts) && hosts[i].number <= last.number+1; i++ {
			last = hosts[i]
		}
		text := first.text()
		if last != first {
			text += "-" + last.text()
		}
		ranges = append(ranges, text)
	}
	joined := strings.Join(ranges, ",")
	if strings.ContainsAny(joined, ",-") {
		joined = "[" + joined + "]"
	}
	return hosts[0].prefix + joined
}

// numberedHost is a node name that ends in a number.
type numberedHost struct {
	prefix string
	width  int // of the number, zeros in front counted; 0: none are
	number uint64
}

func numberHost(name string) (numberedHost, bool) {
	prefix := strings.TrimRight(name, "0123456789")
	number, err := strconv.ParseUint(name[len(prefix):], 10, 32)
	return numberedHost{prefix, len(name) - len(prefix), number}, err == nil && prefix != ""
}

func (h numberedHost) text() string { return fmt.Sprintf("%0*d", h.width, h.number) }

func (h numberedHost) compare(other numberedHost) int {
	return cmp.Or(cmp.Compare(h.prefix, other.prefix), cmp.Compare(h.width, other.width), cmp.Compare(h.number, other.number))
}
