package review

import (
	"errors"
	"testing"
	"time"
)

func TestApprovalIsForOneActOnce(t *testing.T) {
	dir, now, stands := t.TempDir(), time.Now(), true
	open := func() *Store { // anew for every step: all of it outlives a restart
		s, err := Open(dir, time.Hour)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	take := func(request string, want error) string {
		t.Helper()
		r, err := open().Take(Act{By: "operator", Method: "Accounts/Add", Request: request, About: "deputy"}, func(string) bool { return stands }, now)
		if !errors.Is(err, want) {
			t.Fatalf("Take(%s) = %v; want %v", request, err, want)
		}
		return r.ID
	}
	approve := func(id, by string, want error) {
		t.Helper()
		if _, err := open().Decide(id, by, true, "", now); !errors.Is(err, want) {
			t.Fatalf("approval by %s = %v; want %v", by, err, want)
		}
	}
	id := take("a", ErrWaits)
	approve(id, "operator", ErrOwn)
	approve(id, "deputy", ErrOwn)
	approve(id, "security", nil)
	other := take("b", ErrWaits)
	take("a", nil)
	approve(id, "security", ErrState)

	approve(take("a", ErrWaits), "security", nil)
	stands = false // he was suspended since
	approve(take("a", ErrWaits), "security", nil)
	stands, now = true, now.Add(approvedFor)
	take("a", ErrWaits)
	approve(other, "security", ErrState)
}

func TestAnApprovalThatWasDatedAheadStaysExpired(t *testing.T) {
	dir, now, stands := t.TempDir(), time.Now(), func(string) bool { return true }
	wrong, act := now.AddDate(1, 0, 0), Act{By: "operator", Method: "Accounts/Add"}
	s, err := Open(dir, time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	r, _ := s.Take(act, stands, wrong)
	if _, err := s.Decide(r.ID, "security", true, "", wrong); err != nil {
		t.Fatal(err)
	}

	if r, _ := s.Get(r.ID, now); r.State != Expired {
		t.Errorf("after the correction it is %s", r.State)
	}
	if err := s.EndMisdated(now); err != nil {
		t.Fatal(err)
	}
	if s, err = Open(dir, time.Hour); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Take(act, stands, wrong); !errors.Is(err, ErrWaits) {
		t.Errorf("Take when the date has come = %v; want ErrWaits", err)
	}
}
