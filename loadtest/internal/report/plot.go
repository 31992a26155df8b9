package report

import (
	"fmt"
	"html/template"
	"math"
	"strings"
)

// plot is a line chart over the time of the run.
type plot struct {
	Title string

	logarithmic bool
	until       float64 // end of the time axis
	lines       []line
	marks       []mark
}

type line struct {
	name   string
	points []point
}

type point struct{ at, value float64 }

// mark is a labeled moment on the time axis.
type mark struct {
	at   float64
	text string
}

// Size and margins of a plot, and the maximum number of points of a line.
const (
	width, height = 1000.0, 220.0
	left, bottom  = 60.0, 24.0
	top           = 16.0
	maxPoints     = 500
)

// colors are the colors of the lines, in turn. They are distinct on light and dark backgrounds.
var colors = []string{"#3987e5", "#199e70", "#d95926", "#9085e9", "#c98500", "#d55181"}

// add adds a line, unless it is empty.
func (p *plot) add(name string, points []point) {
	if len(points) > 0 {
		p.lines = append(p.lines, line{name, points})
	}
}

// extent returns the time of the last point, at least 1, and the smallest and largest value above 0.
func (p *plot) extent() (until, least, most float64) {
	least = math.Inf(1)
	for _, l := range p.lines {
		for _, one := range l.points {
			until = max(until, one.at)
			if one.value > 0 {
				least, most = min(least, one.value), max(most, one.value)
			}
		}
	}
	if most == 0 {
		return max(until, 1), 1, 1
	}
	return max(until, 1), least, most
}

// round rounds v up to 1, 2 or 5 times a power of ten.
func round(v float64) float64 {
	unit := math.Pow(10, math.Floor(math.Log10(v)))
	for _, factor := range []float64{1, 2, 5} {
		if v <= factor*unit {
			return factor * unit
		}
	}
	return 10 * unit
}

// scale returns the ticks of the value axis, and the function that maps a value to its position.
func (p *plot) scale(least, most float64) (ticks []float64, y func(float64) float64) {
	place := func(share float64) float64 { return height - bottom - min(max(share, 0), 1)*(height-bottom-top) }
	if !p.logarithmic {
		to := round(most)
		return []float64{0, to / 2, to}, func(v float64) float64 { return place(v / to) }
	}
	from, to := math.Floor(math.Log10(least)), math.Ceil(math.Log10(most))
	to = max(to, from+1)
	for power := from; power <= to; power++ {
		ticks = append(ticks, math.Pow(10, power))
	}
	return ticks, func(v float64) float64 { return place((math.Log10(max(v, 1e-9)) - from) / (to - from)) }
}

// SVG renders the plot with its legend.
func (p *plot) SVG() template.HTML {
	_, least, most := p.extent()
	ticks, y := p.scale(least, most)
	x := func(at float64) float64 { return left + min(at/p.until, 1)*(width-left) }
	var b strings.Builder
	fmt.Fprintf(&b, `<svg viewBox="0 0 %g %g" role="img" aria-label="%s">`, width, height,
		template.HTMLEscapeString(p.Title))
	for _, t := range ticks {
		fmt.Fprintf(&b, `<path class="grid" d="M%g %.1fH%g"/><text x="%g" y="%.1f" text-anchor="end">%g</text>`, left, y(t),
			width, left-6, y(t)+4, t)
	}
	for i := range 5 {
		at := p.until * float64(i) / 4
		anchor := map[int]string{0: "start", 4: "end"}[i]
		fmt.Fprintf(&b, `<text x="%.1f" y="%g" text-anchor="%s">%.4g s</text>`, x(at), height-6, anchor, at)
	}
	free := 0.0 // end of the last label
	for _, m := range p.marks {
		fmt.Fprintf(&b, `<path class="mark" d="M%.1f %gV%g"/>`, x(m.at), top, height-bottom)
		if x(m.at) >= free {
			fmt.Fprintf(&b, `<text x="%.1f" y="%g">%s</text>`, x(m.at)+2, top-4, template.HTMLEscapeString(m.text))
			free = x(m.at) + 8*float64(len(m.text))
		}
	}
	for i, l := range p.lines {
		var d strings.Builder
		for n, one := range l.points {
			fmt.Fprintf(&d, "%c%.1f %.1f", "ML"[min(n, 1)], x(one.at), y(one.value))
		}
		fmt.Fprintf(&b, `<path class="line" stroke="%s" d="%s"/>`, colors[i%len(colors)], d.String())
	}
	b.WriteString("</svg><p>")
	for i, l := range p.lines {
		fmt.Fprintf(&b, `<b style="color:%s">━ </b>%s &nbsp; `, colors[i%len(colors)], template.HTMLEscapeString(l.name))
	}
	b.WriteString("</p>")
	return template.HTML(b.String()) //nolint:gosec // every text in it is escaped
}
