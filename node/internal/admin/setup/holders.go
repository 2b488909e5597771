package setup

import (
	"cmp"
	"context"
	"net/http"
	"slices"

	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/nodepb"
)

// holders returns who gets a share: the officers, and beside two of them a third, so that one may be lost.
func (p *progress) holders() (holders []string) {
	for _, o := range p.Officers {
		holders = append(holders, o.Account)
	}
	if len(holders) == fewestPeople {
		holders = append(holders, cmp.Or(p.Third, recovery.Envelope))
	}
	return holders
}

func (p *progress) threshold() int { return recovery.DefaultThreshold(len(p.holders())) }

// choosing reports whether the officer of the superior who holds the third share is still to be named.
func (p *progress) choosing() bool { return p.Superior && p.Third == "" }

// askSuperior fetches its officers, until there are some. Without an answer the page offers only the envelope.
func (s *Service) askSuperior(ctx context.Context) error {
	if len(s.superiorOfficers()) > 0 {
		return nil
	}
	reply, err := recovery.SharesServer{Service: s.c.Recovery}.Show(ctx, &nodepb.ShowSharesRequest{WithSuperior: true})
	s.offered.Store(reply)
	return err
}

func (s *Service) superiorOfficers() []*nodepb.ShareHolder {
	return s.offered.Load().GetSuperiorOfficers()
}

// chooseThird names an officer of the superior, or else the envelope. The envelope can still be chosen while that officer is waited for.
func (s *Service) chooseThird(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes)
	third := r.PostFormValue("third")
	offered := slices.ContainsFunc(s.superiorOfficers(), func(h *nodepb.ShareHolder) bool { return h.GetAccount() == third })
	if p := s.current(); p == nil || !p.Superior || third != "envelope" && !(offered && p.choosing()) {
		s.show(w, r, http.StatusUnprocessableEntity, "status")
		return
	}
	err := s.note("HOLDER", third)
	if err == nil {
		err = s.change(func(p *progress) {
			if p.Superior, p.Third = offered, ""; offered {
				p.Third = third
			}
			p.outdateShares()
		})
	}
	if err != nil {
		s.failure.Store(new(err.Error()))
	}
	http.Redirect(w, r, prefix, http.StatusSeeOther)
}

func (p *progress) outdateShares() { p.SplitAgain, p.Escrowed = p.SplitAgain || p.Escrowed, false }

// splitAgainIfLost has to be called repeatedly: after a restart, a loss shows only once the registry has caught up with the split.
func (s *Service) splitAgainIfLost() error {
	if p := s.current(); p == nil || !p.Escrowed || !s.sharesLost(p) {
		return nil
	}
	return s.change((*progress).outdateShares)
}

// escrow splits again after a crash: nobody gets a share before it has ended.
func (s *Service) escrow(ctx context.Context, p *progress) error {
	holders := p.holders()
	if err := s.c.Recovery.SplitAfterSetup(ctx, holders, p.threshold()); err != nil {
		return err
	}
	if err := s.note("ESCROW", s.c.Node.Centre); err != nil {
		return err
	}
	return s.change(func(p *progress) { p.Escrowed = slices.Equal(p.holders(), holders) }) // the third may have changed meanwhile
}
