package interp

import (
	"fmt"
	"strings"
	"time"

	lua "github.com/yuin/gopher-lua"
)

// layouts maps strftime conversions to Go's layouts.
var layouts = map[byte]string{
	'a': "Mon", 'A': "Monday", 'b': "Jan", 'B': "January", 'c': time.ANSIC, 'd': "02", 'D': "01/02/06", 'e': "_2",
	'F': time.DateOnly, 'h': "Jan", 'H': "15", 'I': "03", 'j': "002", 'm': "01", 'M': "04", 'n': "\n", 'p': "PM",
	'r': "03:04:05 PM", 'R': "15:04", 'S': "05", 't': "\t", 'T': time.TimeOnly, 'x': "01/02/06", 'X': time.TimeOnly,
	'y': "06", 'Y': "2006", 'z': "-0700", 'Z': "MST", '%': "%",
}

func (s *State) time(l *lua.LState) int {
	t := s.host.Now
	if date := l.OptTable(1, nil); date != nil {
		field := func(name string, fallback int) int {
			if n, ok := ToNumber(date.RawGetString(name)); ok {
				return int(n)
			}
			if fallback < 0 {
				l.RaiseError("field '%s' missing in date table", name)
			}
			return fallback
		}
		t = time.Date(field("year", -1), time.Month(field("month", -1)), field("day", -1),
			field("hour", 12), field("min", 0), field("sec", 0), 0, t.Location())
	}
	return Return(l, lua.LNumber(t.Unix()))
}

func (s *State) date(l *lua.LState) int {
	t := time.Unix(l.OptInt64(2, s.host.Now.Unix()), 0).In(s.host.Now.Location())
	format, utc := strings.CutPrefix(l.OptString(1, "%c"), "!")
	if utc {
		t = t.UTC()
	}
	if format != "*t" {
		return Return(l, lua.LString(expand(format, func(c byte) string { return formatTime(l, t, c) })))
	}
	date := l.NewTable()
	values := []int{t.Year(), int(t.Month()), t.Day(), t.Hour(), t.Minute(), t.Second(), int(t.Weekday()) + 1, t.YearDay()}
	for i, name := range []string{"year", "month", "day", "hour", "min", "sec", "wday", "yday"} {
		date.RawSetString(name, lua.LNumber(values[i]))
	}
	date.RawSetString("isdst", lua.LBool(t.IsDST()))
	return Return(l, date)
}

func formatTime(l *lua.LState, t time.Time, conversion byte) string {
	sinceMonday := (int(t.Weekday()) + 6) % 7
	switch conversion {
	case 's':
		return fmt.Sprint(t.Unix())
	case 'u':
		return fmt.Sprint(sinceMonday + 1)
	case 'w':
		return fmt.Sprint(int(t.Weekday()))
	case 'U':
		return fmt.Sprintf("%02d", (t.YearDay()+6-int(t.Weekday()))/7)
	case 'W':
		return fmt.Sprintf("%02d", (t.YearDay()+6-sinceMonday)/7)
	case 'V':
		_, week := t.ISOWeek()
		return fmt.Sprintf("%02d", week)
	}
	if layouts[conversion] == "" {
		l.RaiseError("unsupported conversion %%%c in os.date", conversion)
	}
	return t.Format(layouts[conversion])
}
