package bench

import (
	"math"
	"slices"
	"strings"
)

// Line returns a row of a Markdown table.
func Line(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

// Header returns the first two lines of a Markdown table.
func Header(cells ...string) string {
	return Line(cells...) + Line(slices.Repeat([]string{"---"}, len(cells))...)
}

// Quantile sorts the values. It returns 0 if there are none.
func Quantile(values []float64, share float64) float64 {
	if slices.Sort(values); len(values) == 0 {
		return 0
	}
	return values[int(math.Ceil(share*float64(len(values))))-1]
}
