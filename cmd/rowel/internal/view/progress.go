package view

import (
	"fmt"
	"io"
	"strings"
)

// Progress draws how far a transfer is on one line of a terminal, and nothing elsewhere.
type Progress struct {
	w       io.Writer // nil: no terminal
	total   int
	percent int // as drawn last; -1: not yet
}

// progressFrom is the size from which a transfer takes long enough to show.
const progressFrom = 1 << 20

const progressWidth = 40

func NewProgress(w io.Writer, total int) *Progress {
	p := &Progress{total: total, percent: -1}
	if total >= progressFrom && IsTerminal(w) {
		p.w = w
	}
	return p
}

// NewItemProgress is newProgress for what is counted in pieces, however few.
func NewItemProgress(w io.Writer, total int) *Progress {
	p := &Progress{total: total, percent: -1}
	if IsTerminal(w) {
		p.w = w
	}
	return p
}

// Update draws that so many bytes are on their way.
func (p *Progress) Update(done int) {
	percent := 100 * done / max(p.total, 1)
	if p.w == nil || percent == p.percent {
		return
	}
	p.percent = percent
	filled := progressWidth * percent / 100
	fmt.Fprintf(p.w, "\r[%s%s] %3d%%", strings.Repeat("=", filled), strings.Repeat(" ", progressWidth-filled), percent)
}

// Finish clears the line.
func (p *Progress) Finish() {
	if p.w != nil && p.percent >= 0 {
		fmt.Fprintf(p.w, "\r%s\r", strings.Repeat(" ", progressWidth+len("[] 100%")))
	}
}
