//go:build e2e

package e2e

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"dengbei/deploy/e2e/network"
	"dengbei/node/client/gateway"
	"dengbei/node/console"
	"dengbei/node/identity"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
)

// way is a method, route, page or verb.
type way struct {
	name, method string
	refuses      func(*person) (bool, string) // by the table, and what was answered
}

// byTable is in every refusal for want of a role.
const byTable = "may not call"

func (d *doors) matrix(t *testing.T) {
	for door, ways := range map[string]func(*testing.T) []way{"gRPC": d.methods, "JSON": d.routes, "Console": d.pages, "REST": d.verbs} {
		t.Run(door, func(t *testing.T) {
			from, cells, want := len(d.entries(t)), 0, map[string]uint64{}
			for _, w := range ways(t) {
				for role, p := range d.people {
					actor, method := "", access.Full(w.method)
					if role == identity.Centre && door != "gRPC" { // it has the peer port
						role = stranger
					}
					if role != stranger {
						actor = p.cred.Subject.String()
					} else if door == "Console" { // which gets no further than to ask who it is
						method = nodepb.Accounts_Me_FullMethodName
					}
					allowed := access.Allowed(access.Full(w.method), []identity.Role{role})
					if refused, said := w.refuses(p); refused == allowed || strings.Contains(said, account.ErrSession.Error()) {
						t.Errorf("%s as %s: %.300s; the table allows it: %t", w.name, role, said, allowed)
					}
					if allowed && door == "Console" && d.isForm(w.name) {
						method = nodepb.Accounts_Me_FullMethodName
					}
					want[fmt.Sprint(method[1:], " by ", actor, " ", !allowed)]++
					cells++
				}
			}
			d.home.Stop(t) // which writes what was only counted
			got := map[string]uint64{}
			for _, e := range d.entries(t)[from:] {
				if e.Outcome != logbook.Begun { // a handler may refuse what the table allows
					got[fmt.Sprint(e.Action, " by ", e.Actor, " ", false)] += max(e.Times, 1)
				}
				if e.Outcome == logbook.Refused {
					got[fmt.Sprint(e.Action, " by ", e.Actor, " ", true)] += max(e.Times, 1)
				}
			}
			d.home.Start(t)
			for cell, n := range want {
				if got[cell] < n {
					t.Errorf("the logbook has %d entries of %s; want %d", got[cell], cell, n)
				}
			}
			t.Logf("%d ways × %d roles = %d cells", cells/len(d.people), len(d.people), cells)
		})
	}
}

func (d *doors) entries(t *testing.T) []logbook.Entry { return auditLog(t, d.home, d.home.ServerID()) }

// auditLog reads the audit log of a node, or the copy of it, on a centre's disk.
func auditLog(t *testing.T, at *network.Centre, serverID string) (all []logbook.Entry) {
	must(t, logbook.Read(at.Config.Path("logbooks", serverID), 0, 1<<60, func(lines []byte) error {
		for line := range bytes.Lines(lines) {
			e, err := logbook.Parse(bytes.TrimSpace(line))
			if err != nil {
				return err
			}
			all = append(all, e)
		}
		return nil
	}))
	return all
}

// harmless returns a request about things that are not there. An empty one may mean the caller's own session, or centre.
func harmless(method string) proto.Message {
	m := dynamicpb.NewMessage(access.Descriptor(access.Full(method)).Input())
	for fields, i := m.Descriptor().Fields(), 0; i < fields.Len(); i++ {
		if f := fields.Get(i); f.Kind() == protoreflect.StringKind && !f.IsList() {
			m.Set(f, protoreflect.ValueOfString("none"))
		}
	}
	return m
}

func (d *doors) methods(t *testing.T) (ways []way) {
	for _, full := range access.Methods() {
		if method := access.Short(full); access.Descriptor(full) != nil {
			ways = append(ways, way{method, method, func(p *person) (bool, string) {
				_, err := p.call(t, method, harmless(method))
				if code := status.Code(err); code == codes.Unimplemented || code == codes.Internal {
					t.Errorf("%s: %v", method, err)
				}
				return status.Code(err) == codes.PermissionDenied && strings.Contains(err.Error(), byTable), fmt.Sprint(err)
			}})
		}
	}
	return ways
}

// fill puts the record into the parameters of a path.
func (d *doors) fill(path string) string {
	return strings.NewReplacer("{id}", d.record.ID, "{number}", d.record.number, "{account}", "none", "{record}", "0", "{file}", "0", "{$}", "").Replace(path)
}

// routes also holds every answer against the document that the node serves.
func (d *doors) routes(t *testing.T) (ways []way) {
	document, err := openapi3.NewLoader().LoadFromData([]byte(d.people[stranger].json(t, "GET openapi.json", "").text))
	must(t, err)
	must(t, document.Validate(t.Context()))
	operations := 0
	for _, path := range document.Paths.Map() {
		operations += len(path.Operations())
	}
	if operations != len(gateway.Routes()) {
		t.Fatalf("%d operations are described, and there are %d", operations, len(gateway.Routes()))
	}
	for _, r := range gateway.Routes() {
		line, body := r.Verb+" "+d.fill(r.Path), ""
		if r.Takes != "" {
			body = protojson.MarshalOptions{}.Format(harmless(r.Method))
		}
		described := document.Paths.Value(gateway.Prefix + r.Path).GetOperation(r.Verb).Responses
		ways = append(ways, way{line, r.Method, func(p *person) (bool, string) {
			a := p.json(t, line, body, "Content-Type", r.Takes)
			media := cmp.Or(described.Status(a.status), described.Default()).Value.Content.Get(a.header.Get("Content-Type"))
			if media == nil || a.status == http.StatusInternalServerError {
				t.Fatalf("%s: %+v", line, a)
			}
			var v any
			if _, data, events := strings.Cut(a.text, "\ndata: "); events {
				a.text, _, _ = strings.Cut(data, "\n")
			}
			must(t, json.Unmarshal([]byte(a.text), &v))
			must(t, media.Schema.Value.VisitJSON(v))
			return a.status == http.StatusForbidden && strings.Contains(a.text, byTable), a.text
		}})
	}
	return ways
}

func (d *doors) pageLine(p console.Page) string {
	return strings.Replace(d.fill(p.Pattern), " ", " /console", 1)
}

func (d *doors) isForm(line string) bool {
	return slices.ContainsFunc(console.Pages(), func(p console.Page) bool { return p.Form && d.pageLine(p) == line })
}

func (d *doors) pages(t *testing.T) (ways []way) {
	for _, p := range d.people { // no role stands in for the set-up token, or for an enrolment link
		for _, line := range []string{"GET /setup/", "GET /setup/sheet", "POST /setup/sheet", "GET /console/enrol/none", "POST /console/enrol/none"} {
			p.ask(t, line, nil).want(t, http.StatusNotFound)
		}
	}
	for _, page := range console.Pages() {
		line := d.pageLine(page)
		ways = append(ways, way{line, page.Method, func(p *person) (bool, string) {
			a := p.ask(t, line, nil)
			if a.status == 0 || a.status == http.StatusInternalServerError {
				t.Errorf("%s: %+v", line, a)
			}
			return a.status == http.StatusForbidden && (strings.Contains(a.text, byTable) || strings.Contains(a.text, "current-password")), fmt.Sprint(a.status)
		}})
	}
	return ways
}

func (d *doors) verbs(t *testing.T) (ways []way) {
	lock := fmt.Sprintf("/restic/%s/locks/%x", d.repository, sha256.Sum256([]byte("lock")))
	for _, verb := range []string{"POST", "GET", "HEAD", "DELETE", "PUT"} {
		ways = append(ways, way{verb, access.Short(access.REST(verb)), func(p *person) (bool, string) {
			a := p.ask(t, verb+" "+lock, strings.NewReader("lock"))
			if a.status != http.StatusForbidden {
				a.want(t, http.StatusOK)
			}
			return a.status == http.StatusForbidden, a.text
		}})
	}
	return ways
}
