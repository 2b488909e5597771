package rpc

import (
	"cmp"
	"context"
	"strings"
	"time"

	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry/certificate"
	paper "dengbei/registry/papers/page"
	"dengbei/registry/tlog"
)

// PrintableCertificate fetches and verifies the certificate of a record, and says how its authority prints it in a language.
func (c *Client) PrintableCertificate(ctx context.Context, number, lang string) (*certificate.Verified, certificate.Page, error) {
	page := certificate.Page{Lang: lang}
	r, err := c.Records.Certificate(ctx, &nodepb.ShowRecordRequest{Number: number, ForPrinting: true})
	if err != nil {
		return nil, page, err
	}
	p, err := c.Network.Policy(ctx, &nodepb.PolicyRequest{Number: number})
	if err != nil {
		return nil, page, err
	}
	policy, err := tlog.ParsePolicy(p.GetPolicy())
	if err != nil {
		return nil, page, err
	}
	held, err := certificate.Verify(r.GetCertificate(), policy)
	if err != nil {
		return nil, page, err
	}
	divisions, _ := c.DivisionTable(ctx) // only for names
	page.Authority, page.Area = r.GetAuthorityName(), divisions.FullNameAt(held.Authority, held.RegisteredAt.UnixMilli())
	if lang == certificate.DefaultLanguage {
		page.Title = r.GetTitle()
	}
	if now, since, ok := divisions.TakenOver(held.Authority); ok {
		page.Successor, page.Since = now.Code+" "+divisions.FullName(now.Code), since
	}
	if r.GetStatus().GetEndedAtMillis() != 0 {
		page.Ended = r.GetStatus().GetState()
	}
	page.Brief, page.Changes = r.GetBrief(), new(LaterOf(r.GetStatus().GetChanges()))
	page.ConversionDiffers, page.Chain = r.GetConversionDiffers(), string(r.GetChain())
	page.Imported, page.Caveats = r.GetImported(), new(CaveatsOf(r.GetCaveats()))
	page.AuthorityNow, page.Contents, page.Check = r.GetAuthorityNameNow(), ContentsOf(r.GetContents()), checkOf(r.GetCheck())
	return held, page, nil
}

// ItemPage says how the proof of an item is printed. area stands in if its authority has no name.
func ItemPage(r *nodepb.ItemProofReply, area, lang string) certificate.Page {
	return certificate.Page{
		Lang: lang, Authority: cmp.Or(r.GetAuthorityName(), area), Unit: r.GetUnitName(), Check: checkOf(r.GetCheck()), ConversionDiffers: r.GetConversionDiffers(),
		Changes: new(LaterOf(r.GetChanges())), Caveats: new(CaveatsOf(r.GetCaveats())), ScanOf: strings.Join(r.GetScanOf(), " "),
	}
}

// LaterOf returns a node's events for printing.
func LaterOf(events []*nodepb.LaterEvent) (later paper.Later) {
	for _, e := range events {
		x := paper.Event{Kind: e.GetKind(), Subject: e.GetSubject(), Detail: e.GetDetail()}
		if e.GetAtMillis() != 0 {
			x.At = time.UnixMilli(e.GetAtMillis())
		}
		later = append(later, x)
	}
	return later
}

// CaveatsOf returns a record's caveats for printing.
func CaveatsOf(caveats []*nodepb.Caveat) (all []certificate.Caveat) {
	for _, c := range caveats {
		all = append(all, certificate.Caveat{Code: c.GetCode(), Names: c.GetNames(), Count: int(c.GetCount())})
	}
	return all
}

func checkOf(c *nodepb.PaperCheck) certificate.Check {
	return certificate.Check{URL: c.GetUrl(), Code: c.GetCode()}
}

// InstallChain registers a CA's certificates for the authority, with the names that the second officer reads.
func (c *Client) InstallChain(ctx context.Context, files ...[]byte) (*nodepb.ChainsReply, error) {
	var all certificate.X509
	for _, file := range files {
		some, err := certificate.ParseX509(file)
		if err != nil { // it may be a private key, so it is not sent
			return nil, message.New("chain.unreadable").Wrap(ErrInvalid)
		}
		all = append(all, some...)
	}
	present, err := c.AuthorityChains.Show(ctx, &nodepb.ShowChainsRequest{})
	if err != nil {
		return nil, err
	}
	req := &nodepb.InstallChainRequest{Certificates: all.PEM()}
	if own := all.For(present.GetSm2Vkey()); len(own) > 0 {
		about := own.Describe()
		req.Name, req.Issuer = about.Name, about.Issuer
	}
	return c.AuthorityChains.Install(ctx, req)
}
