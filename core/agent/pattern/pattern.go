// Package pattern expands the filename patterns of --output, --error and --input, for jobs and for the tasks of steps.
package pattern

import (
	"fmt"
	"strconv"
	"strings"
)

// BatchStep is Values.Step for a job's script.
const BatchStep = "batch"

const (
	noArrayIndex = 1<<32 - 2 // %a outside an array, as in Slurm
	maxWidth     = 10        // of zero padding, as in Slurm
)

// Values are what a pattern's symbols stand for.
type Values struct {
	Job        uint64 // %j
	ArrayJob   uint64 // %A; ignored unless InArray
	ArrayIndex uint32 // %a, and %b modulo 10; ignored unless InArray
	InArray    bool
	Name       string // %x
	User       string // %u
	Node       string // %N
	NodeIndex  uint32 // %n
	Task       uint32 // %t
	Step       string // %s: a number or BatchStep. %J is JOB.STEP with a number, and otherwise JOB
}

// Expand replaces the symbols in a pattern. Digits after the % pad a number with zeros, as in %4j. Unknown symbols stay
// as they are. A backslash anywhere turns expansion off: each one is removed, and the character after it is kept.
func Expand(pattern string, v Values) string {
	if strings.Contains(pattern, `\`) {
		return unescape(pattern)
	}
	return replace(pattern, v.symbol)
}

// PerTask reports whether a pattern names a different file for different tasks or nodes: it has %t, %n or %N.
func PerTask(pattern string) (found bool) {
	if strings.Contains(pattern, `\`) {
		return false
	}
	replace(pattern, func(letter byte, _ int) (string, bool) {
		found = found || letter == 't' || letter == 'n' || letter == 'N'
		return "", true
	})
	return found
}

// replace substitutes each %[WIDTH]LETTER for which symbol returns true.
func replace(pattern string, symbol func(letter byte, width int) (string, bool)) string {
	var out strings.Builder
	for {
		literal, rest, found := strings.Cut(pattern, "%")
		out.WriteString(literal)
		if !found {
			return out.String()
		}
		digits := len(rest) - len(strings.TrimLeft(rest, "0123456789"))
		if digits == len(rest) {
			return out.String() + "%" + rest
		}
		width, _ := strconv.Atoi(rest[:digits]) // 0 without digits, the largest int on overflow
		text, known := symbol(rest[digits], min(width, maxWidth))
		if !known {
			text = "%" + rest[:digits+1]
		}
		out.WriteString(text)
		pattern = rest[digits+1:]
	}
}

func (v Values) symbol(letter byte, width int) (string, bool) {
	if !v.InArray {
		v.ArrayJob, v.ArrayIndex = v.Job, noArrayIndex
	}
	pad := func(n uint64) string { return fmt.Sprintf("%0*d", width, n) }
	step, err := strconv.ParseUint(v.Step, 10, 32)
	numbered := err == nil
	switch letter {
	case 'j':
		return pad(v.Job), true
	case 'J':
		if numbered {
			return pad(v.Job) + "." + v.Step, true
		}
		return pad(v.Job), true
	case 's':
		if numbered {
			return pad(step), true
		}
		return v.Step, true
	case 'A':
		return pad(v.ArrayJob), true
	case 'a':
		return pad(uint64(v.ArrayIndex)), true
	case 'b':
		return pad(uint64(v.ArrayIndex % 10)), true
	case 'n':
		return pad(uint64(v.NodeIndex)), true
	case 't':
		return pad(uint64(v.Task)), true
	case 'x':
		return v.Name, true
	case 'u':
		return v.User, true
	case 'N':
		return v.Node, true
	case '%':
		return "%", true
	}
	return "", false
}

func unescape(pattern string) string {
	var out strings.Builder
	for i := 0; i < len(pattern); i++ {
		if pattern[i] == '\\' {
			if i++; i == len(pattern) {
				break
			}
		}
		out.WriteByte(pattern[i])
	}
	return out.String()
}
