package setup

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/nodepb"
)

func TestNobodyHoldsEnoughSharesAndOneMayBeLost(t *testing.T) {
	for people := fewestPeople; people <= mostPeople; people++ {
		p := progress{Officers: proposal(people)}
		holders := p.holders()
		if p.threshold() < 2 || p.threshold() >= len(holders) || (holders[len(holders)-1] == recovery.Envelope) != (people == 2) {
			t.Errorf("%d people: %d of %v", people, p.threshold(), holders)
		}
	}
}

func TestSheetNamesTheSuperiorsOfficer(t *testing.T) {
	p := &progress{Officers: proposal(2), Superior: true, Third: "li@430100", Escrowed: true}
	held := &nodepb.ShareHolder{Account: p.Third, Name: "李静（长沙市）", Downloads: []*nodepb.Occurrence{{}}}
	page := statusPage{Third: (&Service{}).thirdRow(p, &nodepb.SplitStatus{Holders: []*nodepb.ShareHolder{held}})}
	for _, name := range []string{"status", "sheet"} {
		out := httptest.NewRecorder()
		render(out, get("/"), http.StatusOK, name, page)
		if text := out.Body.String(); !strings.Contains(text, held.GetName()) || strings.Contains(text, "信封") {
			t.Errorf("want the officer, and no envelope, on the %s:\n%s", name, text)
		}
	}
}
