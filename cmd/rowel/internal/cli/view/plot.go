package view

import (
	"fmt"
	"html"
	"strings"
	"time"
)

// Plot is a time series chart of stacked panels with a shared legend.
type Plot struct {
	Names     []string // legend; at most two series
	Duration  time.Duration
	TimeLabel func(time.Duration) string // formats a time axis label
	Panels    []Panel
}

// Panel shows one metric, with a curve for each of the plot's names.
type Panel struct {
	Title  string
	Max    float64 // upper end of the y axis
	Curves []Curve
}

// Curve is a series of averages over equal time steps.
type Curve struct {
	Step   time.Duration
	Values []float64
}

// Plot dimensions in pixels.
const (
	plotWidth  = 900.0
	plotHeight = 220.0
	plotLeft   = 70.0
	plotTop    = 50.0
	plotGap    = 60.0
)

// plotColours is a colour-blind-safe palette (Okabe and Ito).
var plotColours = []string{"#0072b2", "#d55e00"}

// SVG renders the plot.
func (p *Plot) SVG() []byte {
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %g %g" font-family="sans-serif" font-size="12">`+"\n",
		plotLeft+plotWidth+30, plotTop+float64(len(p.Panels))*(plotHeight+plotGap)-10)
	b.WriteString(`<rect width="100%" height="100%" fill="white"/>` + "\n")
	for i, name := range p.Names {
		fmt.Fprintf(&b, `<text x="%g" y="20" fill="%s">%s</text>`+"\n", plotLeft+float64(i)*300, plotColours[i],
			html.EscapeString(name))
	}
	for i, shown := range p.Panels {
		top := plotTop + float64(i)*(plotHeight+plotGap)
		p.axes(&b, top, shown)
		for j, c := range shown.Curves {
			p.line(&b, top, shown.Max, c, plotColours[j])
		}
	}
	b.WriteString("</svg>\n")
	return []byte(b.String())
}

func (p *Plot) axes(b *strings.Builder, top float64, shown Panel) {
	fmt.Fprintf(b, `<text x="%g" y="%g">%s</text>`+"\n", plotLeft, top-8, html.EscapeString(shown.Title))
	for part := range 5 {
		y := top + plotHeight*(1-float64(part)/4)
		fmt.Fprintf(b, `<path d="M%g %.1fh%g" stroke="#ddd"/><text x="%g" y="%.1f" text-anchor="end">%.4g</text>`+"\n",
			plotLeft, y, plotWidth, plotLeft-8, y+4, shown.Max*float64(part)/4)
		x := plotLeft + plotWidth*float64(part)/4
		fmt.Fprintf(b, `<text x="%.1f" y="%g" text-anchor="middle">%s</text>`+"\n", x, top+plotHeight+18,
			p.TimeLabel(p.Duration*time.Duration(part)/4))
	}
}

func (p *Plot) line(b *strings.Builder, top, maximum float64, c Curve, colour string) {
	step := plotWidth * float64(c.Step) / float64(max(p.Duration, 1))
	b.WriteString(`<path fill="none" stroke-width="1.2" stroke="` + colour + `" d="`)
	for i, value := range c.Values {
		cmd := 'L'
		if i == 0 {
			cmd = 'M'
		}
		fmt.Fprintf(b, "%c%.1f %.1f", cmd, plotLeft+(float64(i)+0.5)*step, top+plotHeight*(1-value/maximum))
	}
	b.WriteString(`"/>` + "\n")
}
