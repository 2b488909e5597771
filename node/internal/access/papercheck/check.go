// Package papercheck lets anybody check a certificate or an item's proof on the web port. A [Checker] shows no more than that paper does in
// print, and writes nothing; only a signed report is registered.
package papercheck

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/internal/access/verification"
	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/typed"
	"dengbei/registry/tlog"
)

// Config is what a [Checker] works with.
type Config struct {
	Node          *config.Config
	Keys          *keyring.Keys
	Ledger        *ledger.Ledger
	Repositories  *storage.Repositories
	Lists         *itemlist.Lists
	Certificates  *certificates.Server
	Info          *recordinfo.Reader
	Verifications *verification.Service
}

// Checker checks papers. It is safe for concurrent use.
type Checker struct {
	c      Config
	papers *call.Limiter // counts only questions with the right code, so that nobody uses up another's
}

// New returns a checker.
func New(c Config) *Checker { return &Checker{c, call.NewLimiter(30, 1./10)} }

// Question has a number with its code, or a proof.
type Question struct {
	Number, Code string        // as they were typed
	Proof        []byte        // a certificate or an item's proof
	File         digest.Digest // to look for in it; may be zero
	Trust        *Trust        // may be nil
}

var (
	// ErrNoMatch is the one answer for a wrong code, a false proof, an unknown number and a blocked record.
	ErrNoMatch = errors.New("no such paper")
	// ErrNumber is returned for a number that is mistyped.
	ErrNumber = errors.New("no registration number")
	// ErrOtherPaper is returned for a typed number that is not that of the uploaded paper.
	ErrOtherPaper = errors.New("the number is not that of the paper")
	// ErrFileNotAsked is returned for a file that the holder of a certificate cannot ask for.
	ErrFileNotAsked = errors.New("one digest, with a certificate that discloses its list of files")
)

// subject returns what a question is about. The ordinal is 0 for a whole record.
func (q Question) subject() (item.ID, error) {
	if id, ok := certificate.ItemOf(q.Proof); ok {
		return id, nil
	}
	text := strings.ToUpper(typed.Code(q.Number))
	if len(q.Proof) > 0 {
		c, err := certificate.Parse(q.Proof)
		if err != nil {
			return item.ID{}, fmt.Errorf("%w: %w", rpc.ErrInvalid, err)
		}
		text, _ = c.Value(tlog.FieldNumber)
	}
	if _, err := registry.ParseNumber(text); err == nil {
		return item.ID{Record: text}, nil
	}
	id, err := item.ParseID(text)
	if _, wrong := registry.ParseNumber(id.Record); cmp.Or(err, wrong) != nil {
		return id, ErrNumber
	}
	return id, nil
}

// consistent refuses a question about two papers, whose answer would be taken for that about the other.
func (q Question) consistent() error {
	uploaded, unread := q.subject()
	if named, mistyped := (Question{Number: q.Number}).subject(); unread == nil && mistyped == nil && named != uploaded {
		return ErrOtherPaper
	}
	return nil
}

// paper is one that is being checked.
type paper struct {
	Question
	id   item.ID
	name string // its number as it is printed
	rec  *registrypb.Record
	t    *certificate.Texts

	confirmed *verification.Proof // the uploaded proof, or else the one that is made for a number and its code
	now       itemlist.Now        // of an item
}

// Check answers a question.
func (k *Checker) Check(ctx context.Context, q Question, t *certificate.Texts) (_ *Answer, err error) {
	p := paper{Question: q, t: t}
	if p.id, err = q.subject(); err != nil {
		return nil, err
	}
	if err := k.answersFor(p.id.Record); err != nil {
		return nil, err
	}

	// The proof comes first: its number may name another record, of which the answer must tell nothing.
	if len(q.Proof) > 0 {
		if p.confirmed, err = k.confirm(ctx, q.Proof); err != nil {
			return nil, err
		}
	}
	if p.rec, err = k.find(p.id); err != nil {
		return nil, err
	}

	describe, label := k.record, t.Field(tlog.FieldNumber)
	if p.name = p.rec.GetNumber(); p.id.Ordinal != 0 {
		describe, label, p.name = k.item, t.Text("web.item"), item.ID{Record: p.name, Ordinal: p.id.Ordinal}.String()
	}
	if code := typed.Code(q.Code); (len(q.Proof) == 0 || code != "") && !k.matchesCode(p, code) {
		return nil, ErrNoMatch
	}
	if p.id.Ordinal != 0 {
		if p.now, err = k.c.Lists.Now(ctx, p.rec, p.id.Ordinal); err != nil {
			return nil, err
		}
	}
	if err := k.followSpared(&p); err != nil {
		return nil, err
	}

	authority, _ := k.c.Info.NamesOf(p.rec)
	area := k.c.Ledger.State().Divisions().FullNameAt(p.rec.GetAuthority(), p.rec.GetRegisteredAtMillis())
	a := &Answer{Facts: []certificate.Row{
		{Name: label, Value: p.name}, {Name: t.Text("web.authority"), Value: cmp.Or(authority, t.Text("certificate.authority_of", "area", area))},
	}}
	if err := describe(ctx, p, a); err != nil {
		return a, err
	}
	return a, k.status(p, a)
}

// answersFor returns nil if this centre can say now what a number names.
func (k *Checker) answersFor(number string) error {
	if lost, err := k.c.Repositories.Recovering(); lost || err != nil { // without its keys a genuine paper would look false
		return errors.Join(rpc.ErrNoLeader, err)
	}
	state := k.c.Ledger.State()
	if authority, _, _ := strings.Cut(number, "-"); state.CentreOf(authority) != k.c.Node.Centre {
		return &verification.ElsewhereError{Authority: authority}
	}
	return verification.CheckJump(state, number)
}

func (k *Checker) confirm(ctx context.Context, raw []byte) (*verification.Proof, error) {
	proof, err := k.c.Verifications.Confirm(ctx, raw)
	if errors.Is(err, verification.ErrFalse) || errors.Is(err, verification.ErrUnknownKeys) {
		return nil, ErrNoMatch
	}
	return proof, err
}

func (k *Checker) find(id item.ID) (*registrypb.Record, error) {
	rec, err := k.c.Ledger.State().RecordByNumber(id.Record)
	isWithheld := err == nil && recordinfo.StandingOf(rec).Withheld() && recordinfo.PresentID(k.c.Ledger.State(), id) == id
	if errors.Is(err, registry.ErrNotFound) || isWithheld {
		return nil, ErrNoMatch
	}
	return rec, err
}

func (k *Checker) status(p paper, a *Answer) error {
	standing := recordinfo.StandingOf(p.rec)
	if p.id.Ordinal != 0 {
		standing = p.now.Standing
	}
	switch changes := p.t.Changes(rpc.LaterOf(standing.Events(p.name))); {
	case !standing.InForce():
		a.status = Part{p.t.Text("web.ended", "changes", changes), bad}
	case changes != "":
		a.status = Part{p.t.Text("web.in_force_but", "changes", changes), good}
	default:
		a.status = Part{p.t.Text("web.in_force"), good}
	}
	if registry.Lost(p.rec) {
		a.loss = Part{p.t.Text("report.lost", "number", p.rec.GetNumber()), bad}
	}

	caveats, err := recordinfo.UnnamedCaveats(k.c.Keys, p.rec)
	if err != nil {
		return err
	}
	if len(caveats) > 0 {
		a.caveat = Part{p.t.Caveats(rpc.CaveatsOf(caveats)), unsure}
	}

	differs, err := recordinfo.ConversionDiffers(k.c.Ledger.State(), p.rec.GetSeq())
	if differs {
		a.conversion = Part{p.t.Text("certificate.conversion_differs"), bad}
	}
	return err
}

// record describes a certificate. One that was uploaded shows only the fields that it discloses.
func (k *Checker) record(ctx context.Context, p paper, a *Answer) error {
	if p.confirmed == nil {
		raw, _, err := certificates.CertificateOf(k.c.Ledger.State(), k.c.Keys, p.rec)
		if err != nil {
			return err
		}
		if p.confirmed, err = k.confirm(ctx, raw); err != nil {
			return err
		}
	}

	v := p.confirmed.Record
	if _, disclosed := v.Value(tlog.FieldManifestSHA256); !disclosed && !p.File.IsZero() {
		return ErrFileNotAsked
	}
	if err := k.papers.Ask(p.name, time.Now()); err != nil {
		return err
	}
	page := certificate.Page{Lang: p.t.Lang()}
	if len(v.Hidden()) == 0 {
		page.Contents = k.c.Info.Summary(ctx, p.rec)
	}
	sheet, err := certificate.SheetOf(v, page)
	if err != nil {
		return err
	}
	if a.Facts = append(a.Facts, sheet.Facts...); !p.File.IsZero() {
		a.file = k.fileOfRecord(ctx, p)
	}
	return k.certify(p, v, a)
}

// holds looks for a file among those of a record, and inside its container.
func (k *Checker) holds(ctx context.Context, rec *registrypb.Record, file digest.Digest) (found bool, _ error) {
	bag, err := k.c.Repositories.OpenReadableBag(ctx, rec)
	if err == nil {
		err = bag.Each(ctx, file.Algorithm(), func(_ []byte, sum digest.Digest, _ string) { found = found || sum == file })
	}
	if err == nil && !found {
		err = k.c.Lists.EachRegistered(ctx, rec, func(_ item.ID, it *item.Item) error {
			found = found || itemlist.HasFile(it.Files, file)
			return nil
		})
	}
	return found, err
}

// itemVerdict tells of a file whether it is the item's now.
func (p paper) itemVerdict(registered bool) Part {
	switch present, err := p.now.HasFile(p.File, registered); {
	case registered && p.now.Standing.Gone():
		return Part{p.t.Text("web.file_destroyed"), bad}
	case err != nil || present == registered:
		return p.verdict(present, err)
	case present:
		return Part{p.t.Text("web.file_newer"), good}
	}
	return Part{p.t.Text("web.file_replaced"), bad}
}

// fileOfRecord tells of a file that a record has whether its item has lost it since.
func (k *Checker) fileOfRecord(ctx context.Context, p paper) Part {
	found, err := k.holds(ctx, p.rec, p.File)
	if err != nil || !found {
		return p.verdict(found, err)
	}

	standings, err := k.c.Lists.FileStandings(ctx, p.rec)
	switch x, differs := standings[p.File.Hex()]; {
	case err == nil && !differs && len(p.rec.GetContinuedBy()) > 0:
		return k.fileOfVersion(ctx, p)
	case err != nil || !differs:
		return p.verdict(true, err)
	case x.Ended.Reason == recordinfo.InForce:
		return Part{p.t.Text("web.file_stays"), good}
	case x.Ended.Reason == recordinfo.Rescanned:
		return Part{p.t.Text("web.file_replaced"), bad}
	}
	return Part{p.t.Text("web.file_destroyed"), bad}
}

// fileOfVersion tells of a record's file whether the later version of its item still has it.
func (k *Checker) fileOfVersion(ctx context.Context, p paper) Part {
	ordinal := 0
	err := k.c.Lists.EachRegistered(ctx, p.rec, func(id item.ID, it *item.Item) error {
		if ordinal == 0 && itemlist.HasFile(it.Files, p.File) {
			ordinal = id.Ordinal
		}
		return nil
	})
	if err == nil && ordinal != 0 {
		p.now, err = k.c.Lists.Now(ctx, p.rec, ordinal)
	}
	if err != nil {
		return p.verdict(true, err)
	}
	return p.itemVerdict(true)
}

func (p paper) verdict(found bool, err error) Part {
	switch {
	case err != nil:
		return Part{p.t.Text("web.file_unknown"), unsure}
	case found:
		return Part{p.t.Text("web.file_yes"), good}
	}
	return Part{p.t.Text("web.file_no"), bad}
}

// item describes an item's proof. The file does not name the unit, so that only the code shows it.
func (k *Checker) item(ctx context.Context, p paper, a *Answer) (err error) {
	unit := ""
	if len(p.Proof) == 0 {
		if err := storage.NotDestroyed(p.rec); err != nil { // and its list with it
			if !p.File.IsZero() {
				a.file = p.verdict(false, err)
			}
			return nil
		}
		if p.Proof, err = k.prove(ctx, p); err != nil {
			return err
		}
		if p.confirmed, err = k.confirm(ctx, p.Proof); err != nil {
			return err
		}
		_, unit = k.c.Info.NamesOf(p.rec)
	}

	v := p.confirmed.Item
	a.Facts = append(a.Facts, p.t.ProvedRows(v, unit)...)
	if notice := k.inheritedNotice(ctx, p, v); notice != "" {
		a.Facts = append(a.Facts, certificate.Row{Name: p.t.Text("item.inherited"), Value: notice})
	}
	if err := k.noteLaterCorrection(p, v, a); err != nil {
		return err
	}
	a.Facts = append(a.Facts, certificate.Row{Name: p.t.Field(tlog.FieldRegisteredAt), Value: v.Record.RegisteredAt.Format(time.DateTime)})
	if !p.File.IsZero() {
		a.file = p.itemVerdict(itemlist.HasFile(v.Item.Files, p.File))
	}
	return k.certify(p, v.Record, a)
}

// inheritedNotice returns a text if an item has something else from its other versions than a proof shows. It does not tell the
// new description. If a list cannot be read, the proof is confirmed all the same.
func (k *Checker) inheritedNotice(ctx context.Context, p paper, v *certificate.VerifiedItem) string {
	lineage := k.c.Ledger.State().Lineage()
	takesNothing := v.Inherited == nil && lineage.Inherited(p.rec) == 0 && lineage.Err() == nil
	if takesNothing || storage.NotDestroyed(p.rec) != nil {
		return ""
	}

	switch found, err := k.c.Lists.FindCurrent(ctx, p.rec, p.id.Ordinal); {
	case err != nil:
		return p.t.Text("item.inherited_unread")
	case !v.Inherited.Is(found[0].InheritedLine()):
		return p.t.Text("item.inherited_other")
	}
	return ""
}

// noteLaterCorrection says that a proof is outdated, without the new description.
func (k *Checker) noteLaterCorrection(p paper, v *certificate.VerifiedItem, a *Answer) error {
	var shown uint64
	if v.Correction != nil {
		shown = v.Correction.Seq
	}
	at, err := k.c.Lists.CorrectedAfter(p.rec, p.id.Ordinal, shown)
	if at != 0 {
		day := registry.FormatTime(at)[:len(time.DateOnly)]
		a.Facts = append(a.Facts, certificate.Row{Name: p.t.Text("item.correction"), Value: p.t.Text("item.corrected_later", "date", day)})
	}
	return err
}

func (k *Checker) prove(ctx context.Context, p paper) ([]byte, error) {
	if err := k.papers.Ask(p.name, time.Now()); err != nil {
		return nil, err
	}
	found, err := k.c.Lists.FindCurrent(ctx, p.rec, p.id.Ordinal)
	if err != nil {
		return nil, err
	}
	proof, _, err := k.c.Lists.Prove(found[0].Entry)
	return proof, err
}
