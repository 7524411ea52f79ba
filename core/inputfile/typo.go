package inputfile

import "github.com/agext/levenshtein"

// TypoDistance returns the edit distance from a typed word to a known one, for "did you mean" hints. Swapping two
// adjacent letters counts as one edit. The cost grows quadratically with the typed word, so callers limit its length.
func TypoDistance(typed, known string) int {
	letters := []rune(typed)
	edits, swaps := levenshtein.Distance(typed, known, nil), 0
	// Levenshtein counts a swap as two edits, so keep each swap that saves two.
	for i := 1; i < len(letters); i++ {
		letters[i-1], letters[i] = letters[i], letters[i-1]
		if levenshtein.Distance(string(letters), known, nil) == edits-2 {
			edits, swaps = edits-2, swaps+1
		} else {
			letters[i-1], letters[i] = letters[i], letters[i-1]
		}
	}
	return edits + swaps
}
