package upload

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"dengbei/cmd/dengbei/term"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/inspection/reading"
	"dengbei/registry/intake"
)

// questions searches the files for what the centre will ask an officer about. Those that come later are known by their names only.
func (p *Prepared) questions(ctx context.Context) ([]fournature.Question, error) {
	var searched reading.Searched
	for _, from := range p.sources {
		searched = append(searched, &from.searched)
	}
	open := func(record int, name string) (io.ReadCloser, error) {
		from := p.sources[record]
		if from.holes[name] {
			return io.NopCloser(bytes.NewReader(nil)), nil
		}
		return from.Open(name)
	}

	all := fournature.Package{Submission: p.Submission, Open: open}
	if err := searched.Add(ctx, &all); err != nil {
		return nil, err
	}
	all.Open = func(record int, name string) (io.ReadCloser, error) { // the readers of forms keep open, and see every file
		if p.sources[record].unmarked[name] {
			return nil, fs.ErrNotExist
		}
		return open(record, name)
	}
	return fournature.Foresee(ctx, all)
}

// CheckSecrecy gives warn a line for each of the first files that seem classified. Such a file is an error that matches [intake.ErrRule],
// unless its record has a statement or was registered before. With stop it always is.
func (p *Prepared) CheckSecrecy(ctx context.Context, stop bool, warn func(line string)) error {
	all, err := p.questions(ctx)
	if err != nil {
		return fmt.Errorf("search for secrecy marks: %w", err)
	}
	if len(all) == 0 {
		return nil
	}
	for _, q := range all[:min(len(all), maxFaultLines)] {
		place := path.Join(p.sources[max(q.Record, 0)].Root, q.Place(fournature.LangEn))
		warn(term.Safe(place + ": " + q.Message.En))
	}

	what := fmt.Sprintf("may be classified (secrecy findings: %d)", len(all))
	keepBack := func(way string) error {
		return &intake.RuleError{Rule: intake.RuleSecrecy, Item: "the delivery", What: what + ", and was not sent",
			Way: "remove what is classified; if nothing is, " + way}
	}
	switch {
	case stop:
		return keepBack("send it with a statement, and without the option that stops here")
	case !slices.ContainsFunc(all, p.lacksStatement):
		warn("the delivery " + what + "; it is sent with its statement, and waits at the centre until an officer has answered each")
	case len(registeredNumbers(ctx, p.centre, p.ID)) > 0:
		// An officer has cleared these findings. A statement would change the ID, and a lost record would not get its number back.
		warn("the delivery " + what + "; it is sent, because the same is registered already")
	default:
		return keepBack("say why (保密审查说明) with --statement, or under statement in the agent's job")
	}
	return nil
}

func (p *Prepared) lacksStatement(q fournature.Question) bool {
	return !slices.ContainsFunc(p.Submission.Records[max(q.Record, 0)].Metadata, func(e intake.Element) bool {
		return e.Name == intake.StatementElement && strings.TrimSpace(e.Value) != ""
	})
}
