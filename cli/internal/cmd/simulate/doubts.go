package simulate

import (
	"context"
	"encoding/json"

	"github.com/assignkit/assignkit/cli/internal/output"
	"github.com/assignkit/assignkit/cli/internal/report"
	"github.com/assignkit/assignkit/cli/internal/source"
	"github.com/assignkit/assignkit/simulation"
)

// doubtRun adds the doubts about a strategy's steps, and returns the inputs that
// it reads but does not get.
func (r *runner) doubtRun(ctx context.Context, s *source.Case, c candidate, result *simulation.Result) []string {
	missing, doubts := s.Doubts(ctx, c.assignor, result)
	r.addDoubts(s, doubts)
	for _, text := range s.Notes(c.assignor, result) {
		r.note(text)
	}
	return missing
}

func (r *runner) addDoubts(s *source.Case, doubts []string) {
	for _, text := range doubts {
		r.doubts.Add(source.Prefix(s.Name) + text)
	}
}

// printText prints a report after the group's description and the doubts, and
// before the notes and the advice.
func (o *options) printText(r *runner, tables []byte) error {
	term := o.term()
	text := r.group.Append(nil, term)
	text = o.doubts.AppendHeadline(text, term)
	text = append(text, tables...)
	text = r.appendNotes(text, term)
	if r.advice != nil {
		text = report.AppendAdvice(append(text, '\n'), r.advice, term)
	}

	_, err := o.IO.Out.Write(text)
	return err
}

// printDocument prints a document with one field, and the group's description,
// the doubts and the notes.
func (o *options) printDocument(r *runner, field string, value any) error {
	fields := map[string]any{field: value}
	if r.group != nil {
		fields["description"] = r.group
	}
	if doubts := o.doubts.All(); doubts != nil {
		fields["doubts"] = doubts
	}
	if r.notes != nil {
		fields["notes"] = r.notes
	}

	doc, err := json.Marshal(fields)
	if err != nil {
		return err
	}
	return output.Print(o.IO.Out, o.format, doc)
}
