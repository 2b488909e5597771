//go:build e2e

package e2e

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"math"
	random "math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"compress/gzip"

	"filippo.io/age"
	"github.com/pquerna/otp/totp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	grpcgzip "google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"dengbei/node/console"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/officer/account"
	"dengbei/node/officer/staff"
	"dengbei/node/rpc"
	"dengbei/replication/replicationpb"
)

// attacks has those on Raft and on enrolment in [TestBadInput], and those on gossip in its package.
func (d *doors) attacks(t *testing.T) {
	t.Run("Sessions", d.sessions)
	t.Run("Credentials", d.credentials)
	t.Run("Collusion", d.collusion)
	t.Run("OtherSite", d.otherSite)
	t.Run("Traversal", d.traversal)
	t.Run("Bulk", d.bulk)
	t.Run("Slow", d.slow)
	t.Run("Idle", d.idle)
	t.Run("Nonsense", d.nonsense)
}

// from has a person come to the web port from another address of this machine.
func (p *person) from(last byte) *person {
	p.web.DialContext = (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, last)}}).DialContext
	return p
}

// sessions are fixed, replayed and guessed.
func (d *doors) sessions(t *testing.T) {
	var made struct {
		Seed string `json:"code_seed"`
		Once string `json:"one_time_password"`
	}
	must(t, d.CLI(t.Context(), &made, "account", "add", "clerk", "--role", "registrar", "--codes", "--out", d.Path("clerk"), "--config", d.home.File),
		d.CLI(t.Context(), &made, "account", "reset", "clerk", "--config", d.home.File))
	code, err := totp.GenerateCode(made.Seed, time.Now())
	must(t, err)
	const planted = "dengbei-session-PLANTED"
	victim, password := d.person(t, nil, planted).from(2), staff.NewPassword()
	a := victim.form(t, "sign-in", fmt.Sprintf("account=clerk&password=%s&code=%s&new=%s&again=%[3]s", made.Once, code, password)).want(t, http.StatusSeeOther)
	cookie, err := http.ParseSetCookie(a.header.Get("Set-Cookie"))
	must(t, err)
	if !cookie.Secure || !cookie.HttpOnly || cookie.SameSite != http.SameSiteStrictMode {
		t.Errorf("the cookie is %+v", cookie)
	}
	d.used["a one-time password"], d.used["a password from the console"], d.used["a session of the console"] = made.Once, password, cookie.Value
	d.used[d.home.Config.Path("accounts.json")] = made.Seed
	victim.ask(t, "GET /console/records", nil).want(t, http.StatusForbidden)
	victim.secret = cookie.Value
	victim.ask(t, "GET /console/records", nil).want(t, http.StatusOK, closedTitle)

	thief := d.person(t, nil, cookie.Value).from(3)
	signIn := func(password, code string) response {
		return thief.json(t, "POST Accounts/SignIn", fmt.Sprintf(`{"account":"clerk","password":%q,"code":%q}`, password, code))
	}
	thief.json(t, "GET Records/List", "").want(t, http.StatusUnauthorized, "NOT_SIGNED_IN")
	signIn(password, code).want(t, http.StatusUnauthorized, `"SIGN_IN"`)
	thief.secret = victim.json(t, "POST Accounts/AddToken", tokenRequest).field(t, "secret")
	thief.json(t, "GET Records/List", "").want(t, http.StatusUnauthorized)
	d.person(t, nil, thief.secret).json(t, "GET Records/List", "").want(t, http.StatusOK)
	d.person(t, nil, d.people[identity.Registrar].secret).json(t, "GET Records/List", "").want(t, http.StatusUnauthorized)
	victim.form(t, "sign-out", "").want(t, http.StatusSeeOther)
	victim.ask(t, "GET /console/records", nil).want(t, http.StatusForbidden)

	for i := range 19 {
		signIn(fmt.Sprint("guess-", i), "").want(t, http.StatusUnauthorized, `"SIGN_IN"`)
	}
	code, err = totp.GenerateCode(made.Seed, time.Now().Add(30*time.Second))
	signIn(password, code).want(t, http.StatusUnauthorized, "THROTTLED")
	must(t, err, d.Alone(t.Context(), password+"\n"+code+"\n", nil, "account", "sign-in", "clerk", "--credential", d.Path("clerk"), "--config", d.home.File))
}

// credentials have ended, are revoked, or are of another centre.
func (d *doors) credentials(t *testing.T) {
	registrar := d.people[identity.Registrar]
	ca, err := tls.LoadX509KeyPair(d.home.Config.Path("ca", "ca.crt"), d.home.Config.Path("ca", "ca.key"))
	must(t, err)
	for left, want := range map[time.Duration]int{time.Minute: http.StatusOK, -time.Minute: 0} {
		cred, leaf := *registrar.cred, *registrar.cred.Leaf
		leaf.NotBefore, leaf.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(left)
		der, err := x509.CreateCertificate(rand.Reader, &leaf, ca.Leaf, leaf.PublicKey, ca.PrivateKey)
		must(t, err)
		cred.Cert.Certificate = [][]byte{der}
		p := d.person(t, &cred, registrar.secret)
		p.json(t, "GET Records/List", "").want(t, want)
		if _, err := p.call(t, "Records/List", &nodepb.ListRecordsRequest{}); (err == nil) != (left > 0) {
			t.Errorf("a credential with %s left: %v", left, err)
		}
	}
	supervisor := d.people[identity.Supervisor]
	byTwo(t, d.Network, d.home, "account renew --credential "+d.Path("supervisor"))
	supervisor.json(t, "GET Records/List", "").want(t, http.StatusOK)
	byTwo(t, d.Network, d.home, "account close supervisor")
	supervisor.json(t, "GET Records/List", "").want(t, http.StatusForbidden, "REVOKED")

	// Whatever a neighbour's people and its node may call, they learn nothing of the record and change nothing.
	before := d.people[identity.Auditor].json(t, "GET Reviews/List?all=true", "").text
	for _, name := range append(access.Names(account.First()), "node") {
		neighbour := d.load(t, d.holder.Config.Path("credentials"), name)
		for _, method := range access.Methods() {
			if access.Descriptor(method) == nil || access.Of(method).Open() || !access.Allowed(method, neighbour.cred.Subject.Roles) {
				continue
			}
			replies, err := neighbour.call(t, access.Short(method), d.about(method))
			if said := fmt.Sprint(string(replies), err); strings.Contains(said, closedTitle) || strings.Contains(said, "正文.txt") {
				t.Errorf("%s tells the %s of another centre about the record: %q", method, name, said)
			}
			if err == nil && name != "node" && !access.Of(method).Has(access.Token) {
				t.Errorf("%s is done for the %s of another centre", method, name)
			}
		}
		probe := func(text string) string {
			replies, err := neighbour.call(t, "Records/Find", &nodepb.FindRecordsRequest{Digest: fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(text))), Here: true})
			return fmt.Sprint(replies, err)
		}
		if there, not := probe(closedText), probe("something else"); there != not {
			t.Errorf("the %s of another centre tells a file that is there from one that is not: %s, %s", name, there, not)
		}
	}
	d.people[identity.Auditor].json(t, "GET Reviews/List?all=true", "").want(t, http.StatusOK, before)
}

// about returns a request that names the record wherever it can.
func (d *doors) about(method string) proto.Message {
	m := dynamicpb.NewMessage(access.Descriptor(method).Input())
	for name, text := range map[protoreflect.Name]string{"number": d.record.number, "id": d.record.ID, "repository": d.repository, "code": "none"} {
		if f := m.Descriptor().Fields().ByName(name); f != nil && f.Kind() == protoreflect.StringKind {
			m.Set(f, protoreflect.ValueOfString(text))
		}
	}
	return m
}

// collusion is operator and security administrator who want to read records, with the auditor's help.
func (d *doors) collusion(t *testing.T) {
	operator, security := d.people[identity.Operator], d.people[identity.Security]
	prepare := func(p *person, line, body string) (approval string) {
		t.Helper()
		said := regexp.MustCompile(`review approve (\w+)`).FindStringSubmatch(p.json(t, line, body).text)
		if said == nil {
			t.Fatalf("%s %s needs nobody else", line, body)
		}
		return fmt.Sprintf(`{"id":%q,"approve":true}`, said[1])
	}
	add := func(body string) {
		security.json(t, "POST Reviews/Decide", prepare(operator, "POST Accounts/Add", body)).want(t, http.StatusOK)
		operator.json(t, "POST Accounts/Add", body).want(t, http.StatusOK)
	}
	operator.json(t, "POST Accounts/Add", `{"account":"security","role":"custodian","replace":true}`).want(t, http.StatusForbidden, "DUTY_CONFLICT")
	security.json(t, "POST Accounts/Suspend", `{"account":"auditor"}`).want(t, http.StatusForbidden, "DUTY_CONFLICT")
	add(`{"account":"puppet","role":"custodian"}`)
	//lint:ignore SA1019 the released formats have X25519 keys
	first, err1 := age.GenerateX25519Identity()
	//lint:ignore SA1019 the released formats have X25519 keys
	second, err2 := age.GenerateX25519Identity()
	must(t, err1, err2)
	split := prepare(operator, "POST Backups/Split", fmt.Sprintf(`{"threshold":2,"officers":[%q,%q]}`, first.Recipient(), second.Recipient()))
	invite := prepare(operator, "POST Network/Invite", `{"code":"330400"}`)
	for _, p := range []*person{operator, security, d.people[identity.Auditor]} {
		p.json(t, "POST Accounts/Reset", `{"account":"puppet"}`).want(t, http.StatusForbidden)
		p.json(t, "POST Reviews/Decide", split).want(t, http.StatusForbidden)
		p.json(t, "POST Reviews/Decide", invite).want(t, http.StatusForbidden)
	}
	// An accomplice who is let in as a verifier has no password as a custodian.
	d.home.AddOfficer(t, "accomplice", identity.Verifier, d.Path("accomplice"))
	byTwo(t, d.Network, d.home, "account add accomplice --role custodian --replace --out "+d.Path("promoted"))
	err := d.Alone(t.Context(), d.home.Password+"\n", nil, "account", "sign-in", "--credential", d.Path("promoted"), "--config", d.home.File)
	if !strings.Contains(fmt.Sprint(err), "(SIGN_IN)") {
		t.Errorf("he signs in: %v", err)
	}
}

// otherSite has a browser send forms, with its cookie and its credential.
func (d *doors) otherSite(t *testing.T) {
	security, unit := d.people[identity.Security], d.people[identity.Registrant]
	for _, header := range [][]string{{"Sec-Fetch-Site", "cross-site"}, {"Sec-Fetch-Site", "same-site"}, {"Origin", "https://elsewhere.example"}} {
		security.form(t, "people/verifier/suspend", "", header...).want(t, http.StatusForbidden, "cross-origin")
		security.form(t, "share", "", header...).want(t, http.StatusForbidden, "cross-origin")
		security.form(t, "enrol/none", "", header...).want(t, http.StatusForbidden, "cross-origin")
		security.form(t, "sign-in", "", header...).want(t, http.StatusForbidden, "cross-origin")
		unit.json(t, "POST Registrants/Apply", "{}", header...).want(t, http.StatusForbidden, "CROSS_ORIGIN")
		for _, page := range console.Pages() {
			if line := d.pageLine(page); strings.HasPrefix(line, "POST") {
				security.ask(t, line, nil, header...).want(t, http.StatusForbidden, "cross-origin")
			}
		}
	}
	unit.json(t, "POST Registrants/Apply", "{}", "Content-Type", "text/plain").want(t, http.StatusUnsupportedMediaType)
	security.ask(t, "GET /console/people/verifier/suspend", nil).want(t, http.StatusNotFound)
	h := d.people[identity.Verifier].json(t, "GET Accounts/Me", "").want(t, http.StatusOK).header
	if h.Get("X-Frame-Options") != "DENY" || h.Get("Strict-Transport-Security") == "" || h.Get("Access-Control-Allow-Origin") != "" {
		t.Errorf("headers %v", h)
	}
}

// outside are ways to the node's key from wherever a path is taken to begin.
func (d *doors) outside() []string {
	paths := []string{d.home.Config.Path("credentials", "node.key"), `..\..\credentials\node.key`, "config\x00"}
	for up := range 4 {
		path := strings.Repeat("../", up+1) + "credentials/node.key"
		paths = append(paths, path, "data/../"+path, "documents/"+path)
	}
	return paths
}

const inKey = "PRIVATE KEY"

// traversal tries every field that is a path or becomes one. [doors.nonsense] puts the same into all others.
func (d *doors) traversal(t *testing.T) {
	sum := sha256.Sum256([]byte("x"))
	parcel := deliver(t, d.home, "越界")
	for _, path := range append(d.outside(), "../logbooks/"+d.home.ServerID(), "../repositories/"+d.repository) {
		quoted, err := json.Marshal(path)
		must(t, err)
		description := bytes.Replace(parcel.Description, []byte(`"收文/正文.txt"`), quoted, 1)
		for _, tt := range []struct {
			as      identity.Role
			method  string
			request proto.Message
		}{
			{identity.Centre, "Transfer/Fetch", &replicationpb.FetchRequest{Repository: d.repository, Files: []*replicationpb.FileRange{{Name: path}}}},
			{identity.Centre, "Transfer/Prove", &replicationpb.ProveRequest{Repository: d.repository, Name: path}},
			{identity.Centre, "Transfer/Fetch", &replicationpb.FetchRequest{Repository: path, Files: []*replicationpb.FileRange{{Name: "config"}}}},
			{identity.Auditor, "Logbooks/Read", &nodepb.ReadLogbookRequest{ServerId: path}},
			{identity.Security, "Reviews/Decide", &nodepb.DecideReviewRequest{Id: path}},
			{identity.Registrar, "Submissions/Report", &nodepb.ShowSubmissionRequest{Id: path}},
			{identity.Operator, "Accounts/Add", &nodepb.AddAccountRequest{Account: path, Role: "registrar"}},
			{identity.Operator, "Recovery/Bring", &nodepb.BringRequest{File: &nodepb.BroughtFile{Repository: d.repository, Name: path, SizeBytes: 1, Sha256: sum[:]}}},
			{identity.Registrant, "Submissions/Submit", &nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Announcement{Announcement: &nodepb.Announcement{Submission: description}}}},
		} {
			replies, err := d.people[tt.as].call(t, tt.method, tt.request)
			if r := new(replicationpb.FetchReply); proto.Unmarshal(replies, r) == nil && r.GetError() == replicationpb.FileError_FILE_ERROR_REFUSED {
				continue
			}
			unwanted := tt.method == "Recovery/Bring" // an empty reply says so
			if said := fmt.Sprint(err); len(replies) > 0 || err == nil && !unwanted ||
				status.Code(err) == codes.Internal || strings.Contains(said, "signature") || strings.Contains(said, "approve") {
				t.Errorf("%s %v: %.80q, %v; want the path refused", tt.method, tt.request, replies, err)
			}
		}
		for _, below := range []string{"/restic/", "/restic/" + d.repository + "/", "/log/tile/", "/console/records/", "/console/submissions/", "/api/v1/uploads/"} {
			for _, written := range []string{(&url.URL{Path: path}).EscapedPath(), url.PathEscape(path), strings.ReplaceAll(url.PathEscape(path), ".", "%2e")} {
				if a := d.people[identity.Custodian].ask(t, "GET "+below+written, nil); a.status < 300 || a.status >= 500 || strings.Contains(a.text, inKey) {
					t.Errorf("%s: %d %.80q", a.to, a.status, a.text)
				}
			}
		}
	}
}

// zeros is a body without end, which counts what is taken of it.
type zeros struct{ taken atomic.Int64 }

func (z *zeros) Read(b []byte) (int, error) {
	if z.taken.Add(int64(len(b))) > 1<<30 {
		return 0, io.EOF
	}
	clear(b)
	return len(b), nil
}

// bodies are requests with a body, and its type.
var bodies = map[string]string{
	"POST /api/v1/Accounts/SignIn": "application/json", "POST /api/v1/Submissions/Submit": "application/x-ndjson",
	"POST /console/sign-in": "application/x-www-form-urlencoded", "POST /verify": "text/plain",
}

// bulk is bodies that are too large, or become so.
func (d *doors) bulk(t *testing.T) {
	var bomb bytes.Buffer
	w := gzip.NewWriter(&bomb)
	_, err := io.CopyN(w, &zeros{}, 32<<20)
	must(t, err, w.Close())

	// Compressed, it has to stay below what a stranger may send, or the node closes the connection before it answers.
	huge := &nodepb.SignInRequest{Password: strings.Repeat("0", 2*rpc.MaxMessageBytes)}
	for _, p := range []*person{d.person(t, nil, ""), d.people[identity.Registrant]} {
		for line, media := range bodies {
			endless := &zeros{}
			if a := p.ask(t, line, endless, "Content-Type", media); a.status == http.StatusOK || endless.taken.Load() > 64<<20 { // sockets hold some
				t.Errorf("%s: %d after %d bytes", line, a.status, endless.taken.Load())
			}
			p.ask(t, line, bytes.NewReader(bomb.Bytes()), "Content-Type", media, "Content-Encoding", "gzip").want(t, http.StatusUnsupportedMediaType)
		}
		err := p.peer.Invoke(t.Context(), nodepb.Accounts_SignIn_FullMethodName, huge, &nodepb.NewSession{}, grpc.UseCompressor(grpcgzip.Name))
		if !strings.Contains(status.Convert(err).Message(), "compressed calls are not taken") {
			t.Errorf("a compressed call: %v; want that nothing is unpacked", err)
		}
		if _, err := p.call(t, "Accounts/SignIn", huge); status.Code(err) != codes.ResourceExhausted && status.Code(err) != codes.Unavailable {
			t.Errorf("a call of %d bytes: %v", proto.Size(huge), err)
		}
	}
	d.people[stranger].json(t, "POST Accounts/SignIn", strings.Repeat(" ", 100<<10)+"{}").want(t, http.StatusForbidden, byTable)
}

// slow clients lose their connections. A call that waits meanwhile keeps its own, unless its token is revoked.
func (d *doors) slow(t *testing.T) {
	beginnings := []string{"GET /healthz HTTP/1.1\r\nHost: a\r\nSlow: "}
	for line, media := range bodies {
		beginnings = append(beginnings, line+" HTTP/1.1\r\nHost: a\r\nContent-Length: 9999\r\nContent-Type: "+media+"\r\n\r\n")
	}
	var trickling, watching sync.WaitGroup
	for _, beginning := range beginnings {
		conn, err := tls.Dial("tcp", d.home.Config.Web.Listen, &tls.Config{InsecureSkipVerify: true})
		must(t, err)
		defer conn.Close()
		trickling.Go(func() {
			_, err := io.WriteString(conn, beginning)
			for i := 0; i < 50 && err == nil; i++ {
				time.Sleep(time.Second)
				_, err = io.WriteString(conn, "a")
			}
			if err == nil {
				t.Errorf("%q is waited for after 50 s", beginning)
			}
		})
	}
	registrar := d.people[identity.Registrar]
	token := registrar.json(t, "POST Accounts/AddToken", tokenRequest)
	p := d.person(t, nil, token.field(t, "secret"))
	watching.Go(func() {
		p.json(t, "GET Submissions/Watch?until=offsite&offsite_copies=9&id="+d.record.ID, "").want(t, http.StatusOK, "event: problem", "NOT_SIGNED_IN")
	})
	trickling.Wait()
	registrar.json(t, "POST Accounts/Revoke", fmt.Sprintf(`{"id":%q}`, token.field(t, "session", "id"))).want(t, http.StatusOK)
	revoked := time.Now()
	if watching.Wait(); time.Since(revoked) > time.Minute {
		t.Errorf("a call went on for %s after its token was revoked", time.Since(revoked))
	}
}

// idle opens 10,000 connections to each port, from 100 hosts.
func (d *doors) idle(t *testing.T) {
	c := d.home.Config
	for port, address := range map[string]string{"peer": c.Peer.Listen, "web": c.Web.Listen, "gossip": c.Gossip.Listen} {
		t.Run(port, func(t *testing.T) {
			for i := range 10_000 {
				conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 7, byte(1+i%100))}, Timeout: 20 * time.Second}).Dial("tcp", address)
				must(t, err)
				must(t, conn.(*net.TCPConn).SetLinger(0)) // so that its port is free at once
				defer conn.Close()
			}
			began, late := time.Now(), d.load(t, c.Path("credentials"), "registrar")
			late.json(t, "GET Records/List", "").want(t, http.StatusOK)
			_, err := late.call(t, "Records/List", &nodepb.ListRecordsRequest{})
			open, unread := os.ReadDir(fmt.Sprintf("/proc/%d/fd", d.home.PID()))
			must(t, err, unread)
			if t.Logf("answered at both ports in %s, with %d files open", time.Since(began), len(open)); len(open) > 2000 {
				t.Error("they are all kept")
			}
		})
	}
}

// envNonsense is how many requests each method gets, for a long try.
const envNonsense = "DENGBEI_E2E_NONSENSE"

// nonsense is well-formed requests, from those who may send them, with values drawn at random: the node neither dies, nor fails to know what is wrong.
func (d *doors) nonsense(t *testing.T) {
	rounds, err := strconv.Atoi(cmp.Or(os.Getenv(envNonsense), "20"))
	must(t, err)
	w := words{random.New(random.NewPCG(7, 7)), d.outside()[:7]}
	w.texts = append(w.texts, d.record.ID, d.record.ID[:32], d.record.number, d.repository, d.home.Registrant.ID, d.home.Code, d.holder.ServerID(),
		"standard", "-1", "'\"%s\n<", strings.Repeat("长", 5000))
	for _, full := range access.Methods() {
		method, role := access.Short(full), access.Of(full).Roles[0]
		if access.Descriptor(full) == nil || slices.Contains([]string{"Accounts/Revoke", "Network/Drain", "Network/TransferLeadership"}, method) {
			continue // these would succeed, and end the test
		}
		for range rounds {
			request := dynamicpb.NewMessage(access.Descriptor(full).Input())
			w.fill(request, 4)
			replies, err := cmp.Or(d.people[role], d.people[identity.Centre]).call(t, method, request)
			if code := status.Code(err); code == codes.Internal || code == codes.Unknown || bytes.Contains(replies, []byte(inKey)) || !d.home.Running() {
				t.Errorf("%s %.500v: %v", method, request, err)
				break
			}
		}
	}
}

// words makes up messages.
type words struct {
	*random.Rand
	texts []string
}

func (w words) fill(m protoreflect.Message, depth int) {
	for fields, i := m.Descriptor().Fields(), 0; i < fields.Len() && depth > 0; i++ {
		switch f := fields.Get(i); {
		case w.IntN(2) == 0 || f.IsMap() || f.ContainingOneof() != nil && w.IntN(f.ContainingOneof().Fields().Len()) > 1:
		case f.IsList():
			for list := m.Mutable(f).List(); list.Len() < 1+w.IntN(3); {
				list.Append(w.value(list.NewElement(), depth))
			}
		default:
			m.Set(f, w.value(m.NewField(f), depth))
		}
	}
}

// value returns one of the same kind.
func (w words) value(v protoreflect.Value, depth int) protoreflect.Value {
	number := []int64{1, 2, 2026, -1, math.MaxInt32, math.MaxInt64, math.MinInt64}[w.IntN(7)]
	switch zero := v.Interface().(type) {
	case protoreflect.Message:
		w.fill(zero, depth-1)
		return v
	case string:
		return protoreflect.ValueOf(w.texts[w.IntN(len(w.texts))])
	case []byte:
		return protoreflect.ValueOf(make([]byte, []int{1, 16, 32, 64}[w.IntN(4)]))
	case bool:
		return protoreflect.ValueOf(true)
	default:
		return protoreflect.ValueOf(reflect.ValueOf(number).Convert(reflect.TypeOf(zero)).Interface())
	}
}
