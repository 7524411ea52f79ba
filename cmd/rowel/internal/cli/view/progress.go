package view

import (
	"fmt"
	"io"
	"strings"
)

// Progress is a one-line progress bar. It prints only to a terminal.
type Progress struct {
	w       io.Writer // nil: no terminal
	total   int
	percent int // last value drawn; -1 before the first
}

// minProgressBytes is the smallest transfer that gets a progress bar.
const minProgressBytes = 1 << 20

const progressWidth = 40

// NewProgress returns a progress bar for a transfer of total bytes. Transfers below 1 MiB show none.
func NewProgress(w io.Writer, total int) *Progress {
	if total < minProgressBytes {
		w = nil
	}
	return NewItemProgress(w, total)
}

// NewItemProgress returns a progress bar for total items, with no minimum.
func NewItemProgress(w io.Writer, total int) *Progress {
	p := &Progress{total: total, percent: -1}
	if IsTerminal(w) {
		p.w = w
	}
	return p
}

// Update redraws the bar for done bytes or items.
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
