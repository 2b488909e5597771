package registry

import (
	"crypto/ed25519"
	"errors"
	"testing"

	"google.golang.org/protobuf/proto"

	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

func TestDeclarations(t *testing.T) {
	l := newLog(t, testNetwork()...)
	for _, tt := range []struct {
		name string
		give *registrypb.Declaration
		want error
	}{
		{"a centre speaks for itself", testDeclaration(wenzhou, 3, 1), nil},
		{"an earlier enrolment", testDeclaration(wenzhou, 2, 1), ErrNotMember},
		{"another room than was signed", change(testDeclaration(wenzhou, 3, 1), func(d *registrypb.Declaration) { d.RoomBytes = 2 }), ErrSignature},
		{"another zone than was signed", change(testDeclaration(wenzhou, 3, 1), func(d *registrypb.Declaration) { d.HazardZone = "甬江" }), ErrSignature},
		{"a time of its own", change(testDeclaration(wenzhou, 3, 1), func(d *registrypb.Declaration) { d.DeclaredAtMillis = 1 }), ErrMalformed},
	} {
		if r := l.apply(cmd(started+1, tt.give))[0]; !errors.Is(r.Err(), tt.want) {
			t.Errorf("%s: %v; want %v", tt.name, r.Err(), tt.want)
		}
	}
	if r := l.apply(cmd(started+2, testDeclaration(wenzhou, 3, 1)))[0]; !r.Existing {
		t.Error("the same again is something new")
	}
	all := must(l.s.Declarations())(t)
	if d := all[wenzhou]; len(all) != 3 || d.GetSite() != "cellar" || d.GetDeclaredAtMillis() != started+1 ||
		all[shangcheng].GetDeclaredAtMillis() != 0 {
		t.Errorf("declarations %v; want what wenzhou said, and what the others were enrolled with", all)
	}
	l.done(cmd(started+3, testInvitation(wenzhou, 2, true)), cmd(started+3, testEnrolment(wenzhou, 2)))
	if d := must(l.s.Declarations())(t)[wenzhou]; d.GetSite() != "" || d.GetSerial() != 4 {
		t.Errorf("after the machine was lost %v is said of the new one", d)
	}
}

// Two officers change the rules, and the second sees what the first has prepared.
func TestProtectionIsChangedByTwo(t *testing.T) {
	l := newLog(t, testNetwork()...)
	if p := must(l.s.Protection())(t); !proto.Equal(p, ShippedProtection()) || CheckProtection(p) != nil {
		t.Errorf("rules %v, %v; want the shipped ones", p, CheckProtection(p))
	}
	want := func(name string, give proto.Message, want error) {
		t.Helper()
		if r := l.apply(cmd(started+2, give))[0]; !errors.Is(r.Err(), want) {
			t.Errorf("%s: %v; want %v", name, r.Err(), want)
		}
	}
	want("a decision on nothing", testProtectionDecision("a", 5, "b"), ErrProtectionNotPrepared)
	want("a county's authority", change(testProtection("a", 5), func(c *registrypb.PrepareProtection) {
		c.By, c.Signature = shangcheng, sayAs(shangcheng, ProtectionStatement(testOrigin, c))
	}), ErrSignature)
	want("another figure than was signed", change(testProtection("a", 5),
		func(c *registrypb.PrepareProtection) { c.Protection.Classes[0].Copies = 2 }), ErrSignature)
	want("a preparation", testProtection("a", 5), nil)
	if c := must(l.s.ProtectionOrder())(t); c.GetOfficer() != "a" {
		t.Errorf("prepared %v", c)
	}
	want("the same officer", testProtectionDecision("a", 5, "a"), ErrProtectionOneOfficer)
	want("a signature for another officer", change(testProtectionDecision("a", 5, "b"),
		func(c *registrypb.DecideProtection) { c.Officer = "c" }), ErrSignature)
	if p := must(l.s.Protection())(t); p.GetPatienceSeconds() == 5 {
		t.Error("one officer has changed the rules")
	}
	want("another officer", testProtectionDecision("a", 5, "b"), nil)
	if p := must(l.s.Protection())(t); p.GetPatienceSeconds() != 5 || p.GetPreparedBy() != "a" || p.GetDecidedBy() != "b" ||
		p.GetReason() != "flood" || p.GetSinceMillis() != started+2 {
		t.Errorf("rules %v; want those of a and b", p)
	}
	if _, err := l.s.ProtectionOrder(); !errors.Is(err, ErrNotFound) {
		t.Errorf("what was decided is still prepared: %v", err)
	}
	if r := l.apply(cmd(started+3, testProtectionDecision("a", 5, "b")))[0]; !r.Existing {
		t.Error("the retry after a lost reply does something")
	}
	l.done(cmd(started+3, testProtection("b", 6)))
	if r := l.apply(cmd(started+8*day, testProtectionDecision("b", 6, "a")))[0]; !errors.Is(r.Err(), ErrProtectionNotPrepared) {
		t.Errorf("a decision after a week: %v", r.Err())
	}
}

// A leader that says at once that somebody is gone for good is not believed.
func TestSilenceTakesItsTime(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started, testProtection("a", 60)), cmd(started, testProtectionDecision("a", 60, "b")))...)
	note := func(at int64, heard bool) *registrypb.Silence {
		t.Helper()
		l.done(cmd(at, &registrypb.NoteSilence{Code: wenzhou, Serial: 3, Heard: heard}))
		return must(l.s.Silences())(t)[wenzhou]
	}
	if s := note(started+1000, true); s != nil {
		t.Errorf("%v of who was heard all the time", s)
	}
	if s := note(started+1000, false); s.GetSinceMillis() != started+1000 || s.GetGivenUpAtMillis() != 0 {
		t.Errorf("%v; want a silence that begins", s)
	}
	if s := note(started+60_000, false); s.GetGivenUpAtMillis() != 0 {
		t.Errorf("%v: given up after 59 s of 60", s)
	}
	if s := note(started+61_000, false); s.GetGivenUpAtMillis() != started+61_000 {
		t.Errorf("%v; want it given up", s)
	}
	if s := note(started+62_000, true); s != nil {
		t.Errorf("%v of who is back", s)
	}
	if r := l.apply(cmd(started, &registrypb.NoteSilence{Code: wenzhou, Serial: 9}))[0]; !errors.Is(r.Err(), ErrNotMember) {
		t.Errorf("silence of who is no member: %v", r.Err())
	}
}

func TestCheckProtection(t *testing.T) {
	for name, change := range map[string]func(*registrypb.Protection){
		"no patience":              func(p *registrypb.Protection) { p.PatienceSeconds = 0 },
		"no class":                 func(p *registrypb.Protection) { p.Classes = nil },
		"no standard class":        func(p *registrypb.Protection) { p.Classes = p.Classes[1:] },
		"a class twice":            func(p *registrypb.Protection) { p.Classes[1].Name = "standard" },
		"a name that is a path":    func(p *registrypb.Protection) { p.Classes[1].Name = "../x" },
		"one copy":                 func(p *registrypb.Protection) { p.Classes[0].Copies, p.Classes[0].Remote = 1, 0 },
		"more than can be chosen":  func(p *registrypb.Protection) { p.Classes[0].Copies = 7 },
		"the owner's own is far":   func(p *registrypb.Protection) { p.Classes[0].Remote = 3 },
		"remote from nothing":      func(p *registrypb.Protection) { p.Classes[0].DistanceKm, p.Classes[0].OtherCity = 0, false },
		"a domain that nobody has": func(p *registrypb.Protection) { p.Classes[0].Apart = []string{"luck"} },
		"a domain twice":           func(p *registrypb.Protection) { p.Classes[0].Apart = []string{"site", "site"} },
		"carriers for ever":        func(p *registrypb.Protection) { p.Classes[1].MediaDays = 0 },
	} {
		p := ShippedProtection()
		if change(p); !errors.Is(CheckProtection(p), ErrMalformed) {
			t.Errorf("%s: %v; want ErrMalformed", name, CheckProtection(p))
		}
	}
}

// testDoubt is the word of a centre about the copy that wenzhou has of shangcheng's repository.
func testDoubt(by string, serial uint64, lifted bool, at int64) *registrypb.Doubt {
	d := &registrypb.Doubt{Repository: RepositoryID(shangcheng, "standard", 1), Holder: wenzhou, HolderSerial: serial, Lifted: lifted, AtMillis: at}
	d.Signature = ed25519.Sign(testKey("receipt", by), DoubtStatement(testOrigin, d))
	return d
}

func TestOnlyTheOwnersNewestWordPutsACopyInDoubt(t *testing.T) {
	l := newLog(t, testNetwork()...)
	for _, tt := range []struct {
		name    string
		give    *registrypb.Doubt
		err     error
		doubted bool
	}{
		{"another centre's", testDoubt(hangzhou, 3, false, 1), ErrSignature, false},
		{"the owner's", testDoubt(shangcheng, 3, false, 1), nil, true},
		{"the holder's own", testDoubt(wenzhou, 3, true, 2), ErrSignature, true},
		{"the owner takes it back", testDoubt(shangcheng, 3, true, 2), nil, false},
		{"the first once more", testDoubt(shangcheng, 3, false, 1), nil, false},
		{"about a holder that never was", testDoubt(shangcheng, 9, false, 3), ErrNotMember, false},
	} {
		err := l.apply(cmd(started+1, tt.give))[0].Err()
		if got := Doubted(must(l.s.Doubts(tt.give.GetRepository()))(t), wenzhou, 3); !errors.Is(err, tt.err) || got != tt.doubted {
			t.Errorf("%s: %v, in doubt: %t; want %v, %t", tt.name, err, got, tt.err, tt.doubted)
		}
	}
}

func TestAHolderTellsOfDamageInItsOwnCopyAlone(t *testing.T) {
	l := newLog(t, append(testNetwork(), cmd(started+1, testSubmission("s", 1, 1)), cmd(started+1, testReceipt(1, 3)))...)
	for _, tt := range []struct {
		centre string
		kind   life.Event
		want   error
	}{{wenzhou, life.FixityFailed, nil}, {wenzhou, life.FixityOK, ErrUnknownRepository}, {hangzhou, life.FixityFailed, ErrUnknownRepository}} {
		e := testEvent(tt.kind, 1)
		e.Centre, e.Held, e.Repository = tt.centre, true, RepositoryID(shangcheng, "standard", 1)
		if err := l.apply(cmd(started+2, e))[0].Err(); !errors.Is(err, tt.want) {
			t.Errorf("%s by %s = %v; want %v", tt.kind, tt.centre, err, tt.want)
		}
	}
}
