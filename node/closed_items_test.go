package node

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"dengbei/chunkstore/chunktest"
	"dengbei/node/client/gateway"
	"dengbei/node/console"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
)

// Every method and every route of console and gateway is called as every role and limit, so a new one is covered once it is declared. No
// answer may have a marker that docs/reference/rights.md keeps from its caller. A drawn page counts as the text of its item.
// Without DENGBEI_LONG=1 the callers of routes are sampled.
func TestNoAnswerShowsAClosedItem(t *testing.T) {
	fixture.Slow(t)
	if testing.Short() {
		t.Skip("it makes thousands of calls")
	}
	s := &markerSweep{markedCentre: newMarkedCentre(t), shown: map[string]bool{}, full: os.Getenv(chunktest.EnvLong) == "1"}
	s.admitVisitors()

	s.searchPublicPage()
	s.searchCertificates()
	s.searchTransferExport()
	s.searchHoldingsExport()
	s.searchPublicCatalogue()
	for _, e := range endpoints() {
		s.sweep(e)
	}

	// Otherwise a centre that answers nothing would pass.
	for _, name := range []string{gateway.Prefix + "Items/Show", gateway.Prefix + "Items/Get"} {
		if !s.shown[name] {
			t.Errorf("%s shows no marker", name)
		}
	}
	for _, v := range s.visitors {
		for _, m := range s.items {
			for _, part := range []string{"title", "file", "text"} {
				if v.mustSee(m, part) && !s.shown[v.name+m.marker(part)] {
					t.Errorf("%s is never shown %s", v.name, m.marker(part))
				}
			}
		}
	}
}

// visitor is a role with limits.
type visitor struct {
	name string
	identity.Peer
	client     *rpc.Client
	pages, api http.Handler
}

// maySee is the table of rights.md, written without the code under test.
func (v *visitor) maySee(m *markedItem, part string) bool {
	who, limits := v.Subject, v.Limits
	desk := who.Has(identity.Registrar) || who.Has(identity.Custodian)
	owner := who.Has(identity.Registrant) && who.Account == m.keeper()

	switch {
	case m.kind == "blocked", m.kind == "purged":
		return false
	case !desk && !owner && !who.Has(identity.Supervisor), who.Code != usedCode && who.Code != "330000":
		return false
	case limits.PublicOnly && m.level() != "公开", len(limits.Centres) > 0:
		return false
	case len(limits.Fonds) > 0 && m.fonds() != "J001", len(limits.Units) > 0 && m.keeper() != "archive":
		return false
	case part == "mark": // the page with the secrecy mark, for those who answer
		return desk && who.Code == usedCode && limits.None()
	case part != "text" && part != "old":
		return true
	case who.Code != usedCode, m.kind == "withheld":
		return false
	case m.level() == "商业秘密":
		return owner && m.keeper() != "archive" || desk && m.place == "waiting"
	}
	return desk || owner
}

// mustSee takes one item of the delivery that waits, which limits close as a whole, and whose pages are for the desks.
func (v *visitor) mustSee(m *markedItem, part string) bool {
	if m.place == "waiting" && (m.kind != "plain" || !v.Limits.None() || part == "text" && v.Subject.Has(identity.Registrant)) {
		return false
	}
	return v.maySee(m, part)
}

func (v *visitor) mayCall(e endpoint) bool {
	return access.Allowed(e.method, v.Subject.Roles) && (v.Limits.None() || access.Of(e.method).Has(access.Limited))
}

// markerSweep looks for markers in answers.
type markerSweep struct {
	*markedCentre
	visitors []*visitor // those with the most rights first
	full     bool       // everybody calls every route
	turn     int        // of the sample

	mu    sync.Mutex      // guards shown
	shown map[string]bool // by visitor and marker, and by each method and route that has shown any
}

// admitVisitors serves the node's methods behind its own guard, without a sign-in.
func (s *markerSweep) admitVisitors() {
	inside, guard := rpc.NewInside(), s.node().guard()
	guard.Current, guard.Logger = func(identity.Peer) error { return nil }, slog.New(slog.DiscardHandler)
	guard.Admit = func(_ context.Context, arrival rpc.Arrival) (identity.Peer, error) { return arrival.Caller, nil }
	server := rpc.NewServer(guard)
	s.node().registerServices(server)
	go func() { _ = server.Serve(inside) }() // it ends with the server
	s.t.Cleanup(server.Stop)

	add := func(code, name string, role identity.Role, limits identity.Limits) {
		subject := identity.Subject{Network: "test", Code: code, Serial: 1, Account: name, Roles: []identity.Role{role}}
		peer := identity.Peer{Subject: subject, Verified: true, Limits: limits}
		client, err := inside.Dial(peer, "127.0.0.1:1", "", nil)
		fixture.Must(s.t, err)
		s.t.Cleanup(func() { client.Close() })
		api := gateway.New(func(*http.Request, string) (*rpc.Client, error) { return inside.Dial(peer, "127.0.0.1:1", "", nil) })
		s.visitors = append(s.visitors, &visitor{fmt.Sprint(name, "@", code, limits), peer, client, console.New(client, "/"), api})
	}

	for name := range strings.FieldsSeq("custodian registrar unit supervisor operator security auditor verifier stranger") {
		add(usedCode, name, staffRoles()[name], identity.Limits{})
	}
	add(usedCode, "archive", identity.Registrant, identity.Limits{})
	add("330000", "custodian", identity.Custodian, identity.Limits{})
	add("330200", "custodian", identity.Custodian, identity.Limits{})

	for name := range strings.FieldsSeq("custodian registrar supervisor") {
		for _, limits := range []identity.Limits{
			{PublicOnly: true}, {Fonds: []string{usedCode + "/J001"}}, {Units: []string{usedCode + "/archive"}}, {Centres: []string{"330102"}},
		} {
			add(usedCode, name, staffRoles()[name], limits)
		}
	}
}

// namings returns the ways in which a request can lead to an item.
func (s *markerSweep) namings(m *markedItem) []url.Values {
	id, number, approval := []string{m.id}, []string{m.number}, []string{s.use}
	var annexes []string
	if s.full { // their PDFs take long
		annexes = []string{"all"}
	}

	return []url.Values{
		{"id": id, "ids": id, "item": id, "items": id, "use": approval, "flags": nil},
		{"id": number, "number": number, "numbers": number, "record": number, "part": annexes, "use": approval, "flags": nil},
		{"number": number, "item": id, "use": approval},
		{"number": number, "path": {m.path()}, "use": approval},
		{"number": number, "path": {"目录.csv"}, "use": approval},
		{"number": number, "path": {m.marker("file") + "/2.png"}, "withheld_item": id},
		{"id": {m.submission}, "flags": nil},
		{"id": {m.submission}, "path": {m.path()}},
		{"text": {commonWord}, "q": {commonWord}},
		{"file": {"xlsx"}, "flags": nil},
		{"id": approval, "use": approval},
		{"use": approval, "flags": nil},
		{"id": {s.imported}},
		{"id": id, "ids": id, "number": number, "item": id, "use": {s.readersUse}, "flags": nil},
	}
}

// sweep has everybody call an endpoint. The visitor with the most rights then tries each way to name an item. Where that shows more than
// the plain call, all who may call the endpoint name every item that way.
func (s *markerSweep) sweep(e endpoint) {
	allowed := slices.DeleteFunc(slices.Clone(s.visitors), func(v *visitor) bool { return !v.mayCall(e) })
	s.callAs(s.sample(s.visitors, e, nil), e, nil, nil)
	if len(allowed) == 0 || e.route && !s.full && !s.shown[e.method] {
		return
	}

	tried, sent := map[string][]string{}, map[string]bool{}
	try := func(m *markedItem, values url.Values) []string {
		text, _ := e.request(values)
		if _, done := tried[text]; !done {
			tried[text] = s.call(allowed[0], e, m, values)
		}
		return tried[text]
	}
	plain := try(nil, nil)
	samples := []*markedItem{s.item("imported", "plain"), s.item("delivered", "withheld"), s.item("waiting", "plain"), s.item("alone", "blocked")}
	if e.route && !s.full {
		samples = samples[:1]
	}

	for way := range s.namings(samples[0]) {
		showsMore := func(m *markedItem) bool {
			return slices.ContainsFunc(try(m, s.namings(m)[way]), func(marker string) bool { return !slices.Contains(plain, marker) })
		}
		if !slices.ContainsFunc(samples, showsMore) {
			continue
		}
		for _, m := range s.items {
			values := s.namings(m)[way]
			if text, _ := e.request(values); !sent[text] {
				sent[text] = true
				s.callAs(s.sample(allowed, e, m), e, m, values)
			}
		}
	}
}

// sample returns who makes a call. The console shows only what the methods answer, so in a short run its visitors take turns.
// Drawing takes long, so pages are asked for by those who must not get them.
func (s *markerSweep) sample(allowed []*visitor, e endpoint, m *markedItem) []*visitor {
	return slices.DeleteFunc(slices.Clone(allowed), func(v *visitor) bool {
		s.turn++
		draws := e.route || strings.HasSuffix(e.method, "Page")
		return e.route && !s.full && s.turn%11 != 0 || draws && m != nil && m.kind != "plain" && !m.replaced && v.maySee(m, "text")
	})
}

func (s *markerSweep) callAs(visitors []*visitor, e endpoint, m *markedItem, values url.Values) {
	var calls errgroup.Group
	calls.SetLimit(3)
	for _, v := range visitors {
		calls.Go(func() error {
			s.call(v, e, m, values)
			return nil
		})
	}
	_ = calls.Wait() // each reports for itself
}

// call checks one answer and returns its markers, apart from those that repeat the request.
func (s *markerSweep) call(v *visitor, e endpoint, m *markedItem, values url.Values) (markers []string) {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	request, send := e.request(values)
	answer := s.unpacked(send(ctx, v))
	if ctx.Err() != nil {
		s.t.Errorf("%s gets no answer from %s {%s}", v.name, e.name, request)
	}
	if bytes.Contains(answer, []byte("data:image/jpeg")) || bytes.Contains(answer, []byte("\xff\xd8\xff\xdb\x00\x84")) {
		answer = append(answer, s.drawn(e, m, values, answer)...)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, found := range markerPattern.FindAllStringSubmatch(strings.ToLower(string(answer)), -1) {
		marker := found[0]
		if strings.Contains(request, marker) || slices.Contains(markers, marker) {
			continue
		}
		markers, s.shown[v.name+marker], s.shown[e.method] = append(markers, marker), true, true
		s.shown[e.name] = true
		if found[3] == "old" && strings.Contains(request, s.readersUse) {
			s.t.Errorf("%s gives a reader the replaced %s {%s}", e.name, marker, request)
		}
		if !v.maySee(s.item(found[1], found[2]), found[3]) {
			s.t.Errorf("%s shows %s to %s {%s}", e.name, marker, v.name, request)
		}
	}
	return markers
}

// drawn returns what stands on the page that a request about an item means.
func (s *markerSweep) drawn(e endpoint, m *markedItem, values url.Values, answer []byte) (text string) {
	if m == nil || values.Has("withheld_item") || e.method == nodepb.FullText_Answer_FullMethodName {
		return s.item("delivered", "withheld").marker("mark")
	}
	if m.replaced && (e.route || !bytes.Contains(answer, []byte(m.path()))) { // only the method says which file it has drawn
		return m.marker("text")
	}
	if values.Get("path") != "目录.csv" {
		return m.text()
	}
	for _, row := range s.items {
		if row.number == m.number {
			text += row.title()
		}
	}
	return text
}
