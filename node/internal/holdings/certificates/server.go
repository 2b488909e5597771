package certificates

import (
	"cmp"
	"context"
	"strings"

	"dengbei/node/config"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/weburl"
	"dengbei/node/internal/network/corroboration"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/registrypb"
)

// Server answers the calls of the Records service that return a certificate or a status.
type Server struct {
	Node   config.Config
	Keys   *keyring.Keys
	Ledger *ledger.Ledger
	Info   *recordinfo.Reader

	Corroboration *corroboration.Service
}

// Certificate renders a record's certificate.
func (s *Server) Certificate(ctx context.Context, req *nodepb.ShowRecordRequest) (*nodepb.CertificateReply, error) {
	rec, err := s.Info.FindRecord(ctx, req)
	if err != nil {
		return nil, err
	}
	if err := s.Ledger.CheckRecord(s.Node.Centre, rec); err != nil {
		return nil, err
	}
	if provisional, err := s.Corroboration.Provisional(rec); err != nil {
		return nil, err
	} else if provisional {
		return nil, s.Corroboration.Refusal()
	}

	keys := s.Info.Opener(rpc.CallerOf(ctx).Subject, rec)
	b, _, err := CertificateOf(s.Ledger.State(), keys, rec)
	if err != nil {
		return nil, err
	}
	reply := &nodepb.CertificateReply{Certificate: b, Number: rec.GetNumber(), Status: s.statusFor(rec, true), Brief: s.Info.Brief(rec)}
	reply.Imported = rec.GetImport() != nil
	reply.AuthorityName, _ = s.Info.NamesOf(rec)
	if now := s.Node.Current(); rec.GetAuthority() == s.Node.Centre {
		if reply.Title = now.CertificateTitle; now.AuthorityName != reply.GetAuthorityName() {
			reply.AuthorityNameNow = now.AuthorityName
		}
	}
	if req.GetForPrinting() && keys != nil && !registry.Blocked(rec) {
		contents, _ := s.Info.Contents(ctx, rec) // its list is an annex, which counts the items that it lacks
		reply.Contents, reply.Check = rpc.ContentsMessage(contents), s.PaperCheck(rec, rec.GetNumber())
	}
	if hidden, err := keys.OpenHidden(rec.GetContent().GetSealed()); err == nil && !registry.Blocked(rec) {
		if reply.Caveats, err = recordinfo.CaveatsOf(hidden); err != nil {
			return nil, err
		}
	}
	if reply.Chain, err = s.Ledger.State().ChainFile(rec.GetAuthority(), rec.GetStatementVkey()); err != nil {
		return nil, err
	}
	reply.ConversionDiffers, err = recordinfo.ConversionDiffers(s.Ledger.State(), rec.GetSeq())
	return reply, err
}

// PublicPage returns where the papers of an authority are checked, or "".
func (s *Server) PublicPage(authority string) string {
	centre := s.Ledger.State().CentreOf(authority)
	if centre == s.Node.Centre {
		public := strings.TrimPrefix(strings.TrimSuffix(s.Node.Current().PublicURL, "/"), "https://")
		return weburl.Origin(cmp.Or(public, s.Node.Web.Advertise)) + "/verify"
	}
	if m, err := s.Ledger.State().Member(centre); err == nil && m.GetWebAddress() != "" {
		return weburl.Origin(m.GetWebAddress()) + "/verify"
	}
	return ""
}

// PaperCheck returns what a paper about a record or one of its items carries for the public page, or nil. The caller must be one who may
// see that paper.
func (s *Server) PaperCheck(rec *registrypb.Record, subject string) *nodepb.PaperCheck {
	hidden, err := s.Keys.OpenRecord(rec)
	if err == nil && s.Info.Keeps(rec) { // no other centre knows the public address
		return &nodepb.PaperCheck{Url: s.PublicPage(rec.GetAuthority()), Code: certificate.VerificationCode(hidden.Seed, subject)}
	}
	return nil
}
