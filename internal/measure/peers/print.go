package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"
)

// A printer writes results, either case by case or at the end.
type printer interface {
	start(limits)
	table(*table)
	end(*report) error
}

func newPrinter(o *options, w io.Writer) printer {
	if o.output == "json" {
		return jsonPrinter{w}
	}
	return &markdownPrinter{w: w, brief: o.brief}
}

// jsonPrinter writes one object, the report.
type jsonPrinter struct{ w io.Writer }

func (jsonPrinter) start(limits) {}
func (jsonPrinter) table(*table) {}
func (p jsonPrinter) end(r *report) error {
	e := json.NewEncoder(p.w)
	e.SetIndent("", "  ")
	return e.Encode(r)
}

// describe names a case in words.
func describe(c Case) string {
	s := c.Shape
	text := fmt.Sprintf("%d topics × %d partitions × %d members", s.Topics, s.Partitions, s.Members)
	if s.Skewed {
		text = fmt.Sprintf("%d topics, few of them large, with %d partitions × %d members", s.Topics, s.Topics*s.Partitions, s.Members)
	}
	if s.Racks > 0 {
		text += fmt.Sprintf(" in %d racks", s.Racks)
	}
	return fmt.Sprintf("%s, %s subscriptions, %s", text, s.Subscriptions, c.Phase)
}

// cell escapes and shortens text for a Markdown table.
func cell(text string) string {
	const most = 160
	text = strings.NewReplacer("\n", " ", "|", `\|`).Replace(text)
	if runes := []rune(text); len(runes) > most {
		text = string(runes[:most]) + "…"
	}
	return text
}

// number formats x with fewer decimals the larger it is.
func number(x float64) string {
	switch {
	case x == float64(int64(x)):
		return fmt.Sprintf("%.0f", x)
	case x < 1:
		return fmt.Sprintf("%.2f", x)
	case x < 100:
		return fmt.Sprintf("%.1f", x)
	}
	return fmt.Sprintf("%.0f", x)
}

func duration(d time.Duration) string {
	switch {
	case d < time.Millisecond:
		return fmt.Sprintf("%.0f µs", float64(d)/1e3)
	case d < 100*time.Millisecond:
		return fmt.Sprintf("%.1f ms", float64(d)/1e6)
	case d < time.Second:
		return fmt.Sprintf("%.0f ms", float64(d)/1e6)
	}
	return fmt.Sprintf("%.1f s", d.Seconds())
}
