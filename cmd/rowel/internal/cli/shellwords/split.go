// Package shellwords splits #SBATCH lines and scontrol's input into words. It expands nothing.
package shellwords

import (
	"fmt"
	"strings"
	"unicode"
)

// Split splits a line at white space outside single and double quotes. A word that starts with # begins a comment.
func Split(line string, backslashEscapes bool) ([]string, error) {
	var words []string
	var word strings.Builder
	inWord, escaped := false, false
	quote := rune(0)
	for _, r := range line {
		switch {
		case escaped:
			word.WriteRune(r)
			escaped = false
		case backslashEscapes && r == '\\' && quote != '\'':
			inWord, escaped = true, true
		case quote != 0 && r == quote:
			quote = 0
		case quote != 0:
			word.WriteRune(r)
		case r == '"' || r == '\'':
			inWord, quote = true, r
		case unicode.IsSpace(r):
			if inWord {
				words = append(words, word.String())
				word.Reset()
				inWord = false
			}
		case r == '#' && !inWord:
			return words, nil
		default:
			inWord = true
			word.WriteRune(r)
		}
	}
	switch {
	case quote != 0:
		return nil, fmt.Errorf("unterminated %c quote", quote)
	case escaped:
		return nil, fmt.Errorf("the line ends in a backslash")
	case inWord:
		words = append(words, word.String())
	}
	return words, nil
}
