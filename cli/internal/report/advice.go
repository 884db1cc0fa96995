package report

import (
	"github.com/assignkit/assignkit/cli/internal/clients"
	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report/page"
)

// AppendAdvice writes advice for a terminal. The lines to paste are not
// wrapped.
func AppendAdvice(dst []byte, list []clients.Advice, term output.Terminal) []byte {
	for _, advice := range list {
		dst = term.Line(dst, output.Plain, output.Clean(advice.Text))
		if advice.Line != "" {
			dst = append(dst, "  "+output.Clean(advice.Line)+"\n"...)
		}
	}
	return dst
}

// PageAdvice converts advice for a page.
func PageAdvice(list []clients.Advice) (converted []page.Advice) {
	for _, advice := range list {
		converted = append(converted, page.Advice(advice))
	}
	return converted
}
