package sdk

import (
	"errors"
	"strconv"
	"strings"
)

// maxHosts is the maximum number of names in an expanded host list.
const maxHosts = 1 << 16

// ExpandHosts expands a host list, such as one from a plugin's configuration: "n[01-02,7],login" gives n01, n02, n7 and
// login. It returns an error for invalid syntax or more than 65536 names. It does not validate the names themselves.
func ExpandHosts(list string) ([]string, error) {
	var names []string
	depth := 0 // of brackets
	begin := 0 // of the current pattern
	for i, c := range list + "," {
		switch {
		case c == '[':
			depth++
		case c == ']':
			depth--
		case c == ',' && depth == 0:
			if !appendHosts(&names, "", list[begin:i]) {
				return nil, invalidHostList(list)
			}
			begin = i + 1
		}
	}
	if depth != 0 {
		return nil, invalidHostList(list)
	}
	return names, nil
}

func invalidHostList(list string) error {
	const remedy = "write it like n[1-3,7],login, with at most 65536 names"
	return errors.New("invalid host list " + strconv.Quote(list) + ": " + remedy)
}

// appendHosts expands pattern and appends each name, preceded by prefix. It returns false if the pattern is invalid or
// the names exceed maxHosts.
func appendHosts(names *[]string, prefix, pattern string) (valid bool) {
	before, rest, bracketed := strings.Cut(pattern, "[")
	if !bracketed {
		name := prefix + pattern
		*names = append(*names, name)
		return name != "" && len(*names) <= maxHosts
	}
	ranges, rest, _ := strings.Cut(rest, "]")
	for span := range strings.SplitSeq(ranges, ",") {
		from, to, isRange := strings.Cut(span, "-")
		if !isRange {
			to = from
		}
		first, errFirst := strconv.ParseUint(from, 10, 32)
		last, errLast := strconv.ParseUint(to, 10, 32)
		if errFirst != nil || errLast != nil || last < first {
			return false
		}
		zeroPadded := from[0] == '0'
		for n := first; n <= last; n++ {
			digits := strconv.FormatUint(n, 10)
			if zeroPadded {
				digits = strings.Repeat("0", max(0, len(from)-len(digits))) + digits
			}
			if !appendHosts(names, prefix+before+digits, rest) {
				return false
			}
		}
	}
	return true
}
