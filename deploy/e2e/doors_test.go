//go:build e2e

package e2e

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"dengbei/deploy/e2e/network"
	"dengbei/node/client/gateway"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/registry/intake"
)

// TestDoors comes to a node by every way that there is: as everybody, as it is meant, and as an attacker would.
func TestDoors(t *testing.T) {
	t.Parallel()
	if os.Getenv(network.EnvRun) != "1" {
		t.Skipf("starts two processes: set %s=1 to run it", network.EnvRun)
	}
	collector, traces := collect(t)
	d := openDoors(t, "notifications: {rules: [{name: hook, webhook: '"+deadHook+"'}, {name: file, file: told.jsonl}]}\n"+
		"traces: {collector: '"+collector+"', percent: 100}\n")
	t.Run("Matrix", d.matrix)
	t.Run("API", d.api)
	t.Run("Restic", d.restic)
	t.Run("Visitor", d.visitor)
	t.Run("Alarms", d.alarms)
	t.Run("Doctor", d.doctor)
	t.Run("Monitoring", d.monitoring)
	t.Run("Supervision", d.supervision)
	t.Run("Guesses", d.guesses)
	t.Run("Traces", func(t *testing.T) { d.traces(t, traces) })
	t.Run("Attacks", d.attacks)
	t.Run("Scanner", d.scanner)
	t.Run("Secrets", d.secrets)
}

// doors is a centre with one record and somebody in every role, and the holder of its copies.
type doors struct {
	*network.Network
	home, holder *network.Centre
	roots        string // file of the certificate that the web ports show
	people       map[identity.Role]*person
	record       *delivery
	repository   string
	used         map[string]string // secrets that nothing may keep, by what they are, or by the one file that may
}

// stranger is the role of somebody who shows nothing.
const stranger identity.Role = "stranger"

// deadHook is a webhook at which nobody listens.
const deadHook = "http://127.0.0.1:1/hook-token-4711"

// What the record says.
const closedTitle, closedText = "某职工的退休审批", "月基本养老金 pension-4711"

func must(t testing.TB, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// openDoors takes more lines of the configurations.
func openDoors(t *testing.T, more string) *doors {
	d := &doors{roots: webCertificate(t), people: map[identity.Role]*person{}, used: map[string]string{}}
	more += fmt.Sprintf("log_level: debug\nweb_certificate: %q\nweb_key: %[1]q\n", d.roots)
	d.Network = network.Start(t, programs, []network.Spec{
		{Code: "330100", Name: "杭州市", Voter: true, Longitude: 120.209, Latitude: 30.246, Holders: []string{"330200"}, More: more},
		{Code: "330200", Name: "宁波市", Voter: true, Longitude: 121.622, Latitude: 29.860, More: more},
	})
	d.home, d.holder = d.Centres[0], d.Centres[1]
	for _, role := range identity.OfficerRoles() {
		dir, name := d.home.Config.Path("credentials"), string(role)
		if !identity.HasKey(dir, name) {
			dir, name = d.Path(name), "client"
			d.home.AddOfficer(t, string(role), role, dir)
		}
		d.people[role] = d.load(t, dir, name)
	}
	d.people[identity.Registrant] = d.load(t, d.Path("registrants", d.home.Code), "client")
	d.people[identity.Centre] = d.load(t, d.holder.Config.Path("credentials"), "node")
	d.people[stranger] = d.person(t, nil, "")

	parcel, err := d.home.Registrant.Pack(closedTitle, map[string][]byte{"正文.txt": []byte(closedText)}, func(r *intake.Record) { r.Opening = "" })
	must(t, err)
	d.record = &delivery{Parcel: parcel, centre: d.home}
	handIn(t.Context(), []*delivery{d.record}, 1).wait(t)
	d.people[identity.Registrar].json(t, "GET Submissions/Watch?until=offsite&id="+parcel.ID, "").want(t, http.StatusOK, "event: end")
	r, err := d.home.Registrar.Records.Show(t.Context(), &nodepb.ShowRecordRequest{Number: parcel.ID})
	must(t, err)
	d.record.number, d.repository = r.GetRecord().GetNumber(), r.GetRecord().GetRepository()
	return d
}

// webCertificate returns a file with a certificate for this machine and its key.
func webCertificate(t *testing.T) string {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	self := &x509.Certificate{NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	self.Subject.CommonName = "web"
	der, err := x509.CreateCertificate(rand.Reader, self, self, key.Public(), key)
	must(t, err)
	return pemFile(t, tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key})
}

func pemFile(t *testing.T, c tls.Certificate) string {
	key, err := x509.MarshalPKCS8PrivateKey(c.PrivateKey)
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Certificate[0]}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})...)
	file := filepath.Join(t.TempDir(), "both.pem")
	must(t, err, os.WriteFile(file, text, 0o600))
	return file
}

// person is somebody with clients that are not ours, and hold nothing back.
type person struct {
	cred   *identity.Credential // may be nil
	secret string
	site   string
	web    *http.Transport
	peer   *grpc.ClientConn
}

func (d *doors) load(t *testing.T, dir, name string) *person {
	cred, err := identity.Load(dir, name)
	must(t, err)
	secret, err := os.ReadFile(filepath.Join(dir, name+".session"))
	if !errors.Is(err, fs.ErrNotExist) {
		must(t, err)
	}
	return d.person(t, cred, strings.TrimSpace(string(secret)))
}

func (d *doors) person(t *testing.T, cred *identity.Credential, secret string) *person {
	conf := &tls.Config{InsecureSkipVerify: true} // it is the server that is tried
	if cred != nil {
		conf.Certificates = []tls.Certificate{cred.Cert}
	}
	peer, err := grpc.NewClient("passthrough:///"+d.home.Config.Peer.Listen, grpc.WithTransportCredentials(credentials.NewTLS(conf)))
	must(t, err)
	// The node closes a connection after 30 idle seconds, and a POST that meets that moment is not sent again.
	web := &http.Transport{TLSClientConfig: conf, IdleConnTimeout: 10 * time.Second}
	p := &person{cred, secret, "https://" + d.home.Config.Web.Listen, web, peer}
	t.Cleanup(func() {
		p.web.CloseIdleConnections()
		peer.Close()
	})
	return p
}

// call makes a gRPC call with these messages, and returns its replies as they travel.
func (p *person) call(t *testing.T, method string, requests ...proto.Message) (replies []byte, err error) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if p.secret != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+p.secret)
	}
	stream, err := p.peer.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, access.Full(method))
	if err != nil {
		return nil, err
	}
	for _, m := range requests {
		_ = stream.SendMsg(m) // the replies say why
	}
	for err = stream.CloseSend(); err == nil; {
		reply := &emptypb.Empty{}
		err = stream.RecvMsg(reply)
		replies = append(replies, reply.ProtoReflect().GetUnknown()...)
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return replies, err
}

// response is what the web port has answered; with status 0, why it has not.
type response struct {
	to     string
	status int
	header http.Header
	text   string
}

// ask sends "VERB /path" with headers as names and values, and shows the person's secret as that door wants it.
func (p *person) ask(t *testing.T, line string, body io.Reader, headers ...string) response {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	verb, path, _ := strings.Cut(line, " ")
	r, err := http.NewRequestWithContext(ctx, verb, p.site+path, body)
	if err != nil {
		return response{to: line, text: err.Error()}
	}
	switch {
	case p.secret == "":
	case strings.HasPrefix(path, "/console/"):
		r.AddCookie(&http.Cookie{Name: "__Host-dengbei", Value: p.secret})
	case strings.HasPrefix(path, "/restic/"):
		r.SetBasicAuth("session", p.secret)
	default:
		r.Header.Set("Authorization", "Bearer "+p.secret)
	}
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	answer, err := p.web.RoundTrip(r)
	if err != nil {
		return response{to: line, text: err.Error()}
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		text = fmt.Append(text, err)
	}
	return response{line, answer.StatusCode, answer.Header, string(text)}
}

// json asks the JSON API, as "GET Records/List".
func (p *person) json(t *testing.T, line, body string, headers ...string) response {
	return p.ask(t, strings.Replace(line, " ", " "+gateway.Prefix, 1), strings.NewReader(body), append([]string{"Content-Type", "application/json"}, headers...)...)
}

// form posts to a page of the console.
func (p *person) form(t *testing.T, page, values string, headers ...string) response {
	return p.ask(t, "POST /console/"+page, strings.NewReader(values), append(headers, "Content-Type", "application/x-www-form-urlencoded")...)
}

func (r response) want(t *testing.T, status int, texts ...string) response {
	t.Helper()
	if r.status != status || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(r.text, text) }) {
		t.Errorf("%s: %d %s; want %d %q", r.to, r.status, r.text[max(0, len(r.text)-700):], status, texts)
	}
	return r
}

// field returns a text in a JSON answer, by the names of the members that lead to it; of a list the first is taken.
func (r response) field(t *testing.T, path ...string) string {
	t.Helper()
	var v any
	must(t, json.Unmarshal([]byte(r.want(t, http.StatusOK).text), &v))
	for _, name := range path {
		members, _ := v.(map[string]any)
		v = members[name]
		if list, ok := v.([]any); ok && len(list) > 0 {
			v = list[0]
		}
	}
	text, _ := v.(string)
	return text
}

// needs skips a test unless some programs are installed.
func needs(t *testing.T, programs ...string) {
	for _, name := range programs {
		if _, err := exec.LookPath(name); err != nil {
			t.Skip(err)
		}
	}
}
