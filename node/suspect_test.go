package node

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/chunktest"
	"dengbei/node/identity"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/people/units"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/registry/registrypb"
)

func TestExpiryKeepsTheLastGoodVersion(t *testing.T) {
	chunktest.Long(t)
	t.Parallel()
	w := newOrderNetwork(t)
	w.addHolder(t, "330100", 0)
	do := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	secret := identity.Secret{1}
	do(w.services.Recovery.Escrow(t.Context(), secret, 2, 3))
	unit, registrar := w.Caller(t, "unit", identity.Registrant), w.Caller(t, "registrar", identity.Registrar)
	signed := w.Offer(t, &nodepb.ProposeUnitAgreementRequest{Retention: &registrypb.RetentionRule{Daily: 3}})
	_, err := units.RegistrantsServer{Service: w.services.Units}.Agree(unit, signed)
	do(err)
	var all []*nodepb.MarkVersionRequest
	submit := func(sizes ...int) {
		for _, size := range sizes {
			v := w.Version(t, "db", strings.Repeat(string(rune('a'+len(all))), size))
			do(w.services.Series.Submit(v))
			id := servicetest.IDOf(t, v.Reply)
			w.Accept(t, id)
			w.Register(t)
			all = append(all, &nodepb.MarkVersionRequest{Number: w.RecordsOf(t, id)[0].GetNumber(), Reason: "checked"})
		}
		w.pass(t, 4*oneDay)
	}
	want := func(want string) {
		t.Helper()
		var got []string
		for _, a := range w.allAlarms(time.Now()) {
			if a.Kind == alarm.Version {
				got = append(got, "alarm")
			}
		}
		due, err := w.networkService().Due(unit, &nodepb.DueRequest{})
		do(err)
		for _, item := range due.GetItems() {
			if item.GetKind() != "report" { // the unit also owes its annual report
				got = append(got, item.GetKind())
			}
		}
		w.reclaim(t)
		for i, x := range all {
			v, err := w.recordsService().Show(unit, &nodepb.ShowRecordRequest{Number: x.GetNumber()})
			if do(err); !v.GetRecord().GetExpired() {
				got = append(got, fmt.Sprint(i, v.GetSuspect()))
			}
		}
		if strings.Join(got, " ") != want {
			t.Fatalf("alarms, the unit's to-do list and kept versions: %v; want %s", got, want)
		}
	}
	server := func() preservation.SuspectsServer {
		return preservation.SuspectsServer{Service: w.services.Preservation}
	}

	submit(5000, 5000, 37, 37)
	want("alarm version 1 2collapsed 3collapsed")
	other := w.Caller(t, "other", identity.Registrant)
	if items, err := w.services.Preservation.DueSuspects(other); err != nil || len(items) > 0 {
		t.Errorf("another unit is told %v, %v", items, err)
	}
	if _, err := server().FailReload(other, all[1]); !errors.Is(err, rpc.ErrNotFound) {
		t.Errorf("another unit's report: %v", err)
	}
	if _, err := server().Confirm(registrar, all[1]); !errors.Is(err, rpc.ErrState) {
		t.Errorf("confirming a good version: %v", err)
	}
	submit(5000)
	want("4")

	// The failure is reported after the expiry of the version before was prepared.
	submit(5000)
	rec, err := w.ledger.State().RecordByNumber(all[4].GetNumber())
	do(err)
	repository, err := w.ledger.State().Repository(rec.GetRepository())
	do(err)
	prepared := preservation.Destruction{Service: w.services.Preservation, Reason: registrypb.OrderReason_ORDER_REASON_EXPIRY, Records: []*registrypb.Record{rec}}
	_, err = prepared.Prepare(t.Context(), repository)
	do(err)
	_, err = server().FailReload(unit, all[5])
	do(err)
	want("alarm version 4 5reload-failed")

	submit(1000)
	for _, x := range []*nodepb.MarkVersionRequest{all[5], all[6], all[6]} {
		_, err = server().Confirm(registrar, x)
		do(err)
	}
	want("6")
	submit(37)
	w.settle(t)
	do(errors.Join(os.Remove(datadir.RepositoryPasswordPath(w.cfg, repository.GetId())), os.RemoveAll(w.cfg.Path("orders"))))
	w.Burn(t)
	_, err = w.services.Recovery.Recover(w.Caller(t, "operator", identity.Operator), &secret, nil, servicetest.Quiet)
	do(err)
	want("alarm version 6 7collapsed")
}
