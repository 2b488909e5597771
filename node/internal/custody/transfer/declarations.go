package transfer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/inspection/fournature"
	"dengbei/registry/intake"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/typed"
)

// declaration is what article 21 of 《电子档案管理办法》 wants with each item beside its opening opinion.
type declaration struct {
	sealed   string   // its field in the step with the opinion
	headings []string // in catalogues; the first is its name
}

var declarations = [...]declaration{
	{"disclosure", []string{"政府信息公开情况", "政府信息公开", "信息公开情况", "公开方式", "公开情况"}},
	{"reclassification", []string{"密级变更情况", "密级变更", "解密情况"}},
}

// Declared has 政府信息公开情况 and 密级变更情况. Empty means that nothing was said.
type Declared [len(declarations)]string

const maxDeclaredBytes = 300

func (d Declared) check() error {
	if slices.ContainsFunc(d[:], func(v string) bool { return len(v) > maxDeclaredBytes || strings.ContainsAny(v, "\r\n") }) {
		return fmt.Errorf("disclosure and reclassification are one line each, of at most %d bytes: %w", maxDeclaredBytes, rpc.ErrInvalid)
	}
	return nil
}

// lines follow the reason of the opinion in what both parties sign.
func (d Declared) lines() (text string) {
	for _, e := range d.elements() {
		if e.Value != "" {
			text += "\n" + e.Name + "：" + e.Value
		}
	}
	return text
}

func (d Declared) elements() (all []intake.Element) {
	for i, x := range declarations {
		all = append(all, intake.Element{Name: x.headings[0], Value: d[i]})
	}
	return all
}

// For returns what holds for an item: its catalogue comes before the form.
func (d Declared) For(it *item.Item) Declared {
	for i, x := range declarations {
		for _, e := range slices.Backward(it.Metadata) {
			if value := strings.TrimSpace(e.Value); value != "" && slices.Contains(x.headings, strings.Trim(typed.Compact(e.Name), "*:")) {
				d[i] = value
			}
		}
	}
	return d
}

// Stated returns the reason of a transfer's opening opinion, and what its form declares.
func (s *Service) Stated(x *registrypb.Transfer) (reason string, d Declared) {
	hidden, _ := s.c.Keys.OpenHidden(opinionStep(x).GetSealed()) // there may be no opinion
	for i, field := range declarations {
		d[i] = hidden.Fields[field.sealed]
	}
	return hidden.Fields[ledger.EventNote], d
}

// article21 returns the warnings about files with a seal's signature, and about items for which something is not declared.
func (s *Service) article21(ctx context.Context, x *registrypb.Transfer, in *registrypb.TransferredRecord, rec *registrypb.Record,
	report *fournature.Report) (found []finding, _ error) {
	_, form := s.Stated(x)
	undeclared := false
	if slices.Contains(form[:], "") {
		err := s.c.Lists.EachRegistered(ctx, rec, func(id item.ID, it *item.Item) error {
			own := form.For(it)
			undeclared = undeclared || !it.Accompanying && takes(in, id.Ordinal) && slices.Contains(own[:], "")
			return nil
		})
		if err != nil && !errors.Is(err, rpc.ErrLost) && !errors.Is(err, rpc.ErrNotPublished) {
			return nil, err
		}
		if undeclared || err != nil {
			found = append(found, ownFinding("X-4", "undeclared", fournature.Warn))
		}
	}
	for _, i := range report.Items {
		for _, f := range i.Findings {
			sealed := ownFinding(i.ID, "seal_signature", fournature.Warn)
			// In a PDF, a seal is often an ordinary signature with a picture.
			if sealed.Path = clip(f.Path); (i.ID == "1-1c" || i.ID == "1-1b" && f.Params["signer"] != "" && strings.EqualFold(path.Ext(f.Path), ".pdf")) && !slices.Contains(found, sealed) {
				found = append(found, sealed)
			}
		}
	}
	return found, nil
}

// Counts are about the items of completed transfers. Sealed and Unread count records.
type Counts struct{ Items, Undeclared, Sealed, Unread int }

// Count measures article 21 for the transfers that were completed in a period. It counts only the items in force.
func (s *Service) Count(ctx context.Context, within func(millis int64) bool) (n Counts, _ error) {
	var complete []*registrypb.Transfer
	err := s.c.Ledger.State().Transfers(s.c.Node.Centre, nil, false, func(x *registrypb.Transfer) bool {
		if stateOf(x) == registry.TransferComplete && within(lastStep(x, registry.TransferComplete).GetAtMillis()) {
			complete = append(complete, x)
		}
		return true
	})
	for _, x := range complete {
		_, form := s.Stated(x)
		for _, in := range x.GetRecords() {
			rec, err := s.c.Ledger.State().RecordBySeq(in.GetSeq())
			if err == nil && !registry.MayHaveItemsInForce(rec) {
				continue
			}
			o, unknown := s.outcomeOf(x, in.GetSeq())
			if err = cmp.Or(err, unknown); err == nil && storage.NotDestroyed(rec) == nil {
				err = s.c.Lists.EachRegistered(ctx, rec, func(id item.ID, it *item.Item) error {
					if own := form.For(it); !it.Accompanying && takes(in, id.Ordinal) && registry.ItemInForce(rec, id.Ordinal) {
						if n.Items++; slices.Contains(own[:], "") || OpeningOf(it, in.GetOpening()) == "" {
							n.Undeclared++
						}
					}
					return nil
				})
			}
			if err != nil {
				n.Unread++
			}
			if severity(o.Items["1-1c"]) > severity(fournature.Skip) || slices.ContainsFunc(o.Findings, func(f finding) bool { return f.Code == "seal_signature" }) {
				n.Sealed++
			}
		}
	}
	return n, cmp.Or(err, ctx.Err())
}
