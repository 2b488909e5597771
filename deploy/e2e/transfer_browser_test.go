//go:build e2e

package e2e

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"dengbei/deploy/e2e/network"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
)

// shownTransfer returns the ID of the transfer that the browser shows.
func (s *shift) shownTransfer() string {
	return s.b.text(`new URLSearchParams(location.search).get("id")`)
}

func (s *shift) awaitInspection(t *testing.T, id string) {
	t.Helper()
	network.Until(t, time.Minute, "the transfer has passed its inspection", func(ctx context.Context) error {
		x, err := s.home.Registrar.Custody.Show(ctx, &nodepb.ShowTransferRequest{Id: id})
		if err == nil && x.GetState() != "inspected" {
			err = errors.New(x.String())
		}
		return err
	})
}

func (s *shift) transferJobs(t *testing.T) {
	const registrar, custodian, unit = identity.Registrar, identity.Custodian, identity.Registrant
	own := s.home.Registrant.ID
	sign := func(page string) {
		s.visit(unit, page).choose("#key", filepath.Join(s.credential, "signing.key")).
			until(`document.querySelector("[name=signature]").value`).click("#job .main").sees("已办结：")
	}
	open := func() string {
		s.done(custodian, about("transfers/open", own), "transfer_numbers", s.record.number).sees("待单位提出开放利用意见")
		return s.shownTransfer()
	}
	s.byTwo(registrar, about("units/propose", own), "agreement", "协议2028", "custody", "central-at-registration")
	s.as(unit, "unit").sees("集中式保管（登记后即移交）")
	sign("units/sign")
	s.as(unit, "transfers").sees(closedTitle)
	s.done(unit, about("transfers/withdraw", open()), "reason", "清单有误").sees("已撤回")

	id := open()
	s.as(unit, "due").click("[href*='transfers/show']").sees("提出开放利用意见")
	s.done(unit, about("transfers/opinion", id), "opening_opinion", "registered")
	s.awaitInspection(t, id)
	s.visit(unit, about("transfers/show", id)).sees("未附开放利用意见")
	s.done(unit, about("transfers/opinion", id), "opening_opinion", "CONTROLLED", "control_reason", "涉及个人信息")
	s.awaitInspection(t, id)
	s.done(custodian, about("transfers/inspect", id))
	s.awaitInspection(t, id)
	sign(about("transfers/sign", id))
	s.visit(registrar, "transfers").sees("待档案馆接收")
	s.byTwo(custodian, about("transfers/accept", id))
	s.as(registrar, "records/"+s.record.number).sees("起由档案馆保管")
	s.look("record-transferred").click("[href*='transfers/show']").sees("已进馆")
	s.look("transfer-complete")
	s.visit(unit, about("transfers/print", id)).sees("电子签名").sees("涉及个人信息").sees("复核同意")

	s.done(registrar, about("units/withdraw", own)) // the archive needs the unit's agreement no more
	s.submit(custodian, about("transfers/export", id))
	collect := "#review-" + s.approve(custodian).GetId() + " [action$=collect] button"
	must(t, s.CLI(t.Context(), nil, "inspect", s.as(custodian, "reviews").download(collect, "*.zip")))
}

// enrolledTransfer has a unit without a key file give its opinion and sign.
func (s *shift) enrolledTransfer(t *testing.T, site, unit string) {
	sign := func() {
		s.b.until(`document.querySelector("[name=signature]").value`).click("#job .main").sees("已办结：")
	}
	byTwo(t, s.Network, s.home, "registrant agreement propose "+unit+" 1 --custody central-at-registration")
	s.b.open(site + "units/sign")
	sign()
	x, err := s.home.Registrar.Custody.Open(t.Context(), &nodepb.OpenTransferRequest{Unit: unit})
	must(t, err)
	s.b.open(site+"transfers").click("[href*='transfers/show']").click("[href*='transfers/opinion']").fill("[name=opening_opinion]", "OPEN").click("#job .main")
	s.awaitInspection(t, x.GetId())
	s.b.open(site + about("transfers/sign", x.GetId())).look("transfer-sign-enrolled")
	sign()
	byTwo(t, s.Network, s.home, "record transfer accept "+x.GetId())
	s.b.open(site + "transfers").sees("已进馆")
}
