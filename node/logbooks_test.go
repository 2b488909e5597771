package node

import (
	"bytes"
	"context"
	"errors"
	"math"
	"os"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/host/oversight"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

// sentLines is the caller's end of a Read.
type sentLines struct {
	grpc.ServerStream
	ctx   context.Context
	lines []byte
}

func (s *sentLines) Context() context.Context { return s.ctx }

func (s *sentLines) Send(r *nodepb.ReadLogbookReply) error {
	s.lines = append(s.lines, r.GetLines()...)
	return nil
}

// A logbook is for its centre's auditor, at whatever node it lies, and for nobody else.
func TestLogbooksAreForTheAuditor(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	s := logbooksService{n: c.Node}
	auditor := c.Caller(t, "auditor", identity.Auditor)
	end, err := c.logbook.Announce()
	if err == nil {
		err = c.registerLogbook(t.Context(), end)
	}
	if err != nil {
		t.Fatal(err)
	}
	copied := c.cfg.Path("logbooks", "330102-2") // of another centre
	if err := os.Mkdir(copied, 0o700); err != nil {
		t.Fatal(err)
	}
	r, err := s.List(auditor, &nodepb.ListLogbooksRequest{})
	if err != nil || len(r.GetLogbooks()) != 1 {
		t.Fatalf("List = %v, %v; want one logbook", r, err)
	}
	l := r.GetLogbooks()[0]
	if l.GetServerId() != "330000-1" || l.GetEntries() != end.Entries || l.GetHead().GetEntries() != end.Entries || len(l.GetHolders()) != 0 {
		t.Errorf("List = %v; want %d entries, all registered, and no other centre", l, end.Entries)
	}
	other := func(code string, role identity.Role, account string) context.Context {
		s := identity.Subject{Network: "test", Code: code, Serial: 2, Account: account, Roles: []identity.Role{role}}
		return rpc.WithCaller(t.Context(), identity.Peer{Verified: true, Subject: s})
	}
	for _, tt := range []struct {
		name string
		ctx  context.Context
		id   string
		want error
	}{
		{"its auditor", auditor, "", nil},
		{"its auditor, by name", auditor, "330000-1", nil},
		{"its auditor, of another centre's", auditor, "330102-2", rpc.ErrDenied},
		{"its auditor, of one that is not here", auditor, "330000-7", rpc.ErrNotFound},
		{"the other centre's auditor, of the copy", other("330102", identity.Auditor, "watcher"), "330102-2", nil},
		{"the other centre's auditor", other("330102", identity.Auditor, "watcher"), "", rpc.ErrDenied},
		{"a centre that keeps no copy", other("330102", identity.Centre, ""), "", rpc.ErrDenied},
		{"a way out of the directory", auditor, "../../keys", registry.ErrMalformed},
	} {
		out := &sentLines{ctx: tt.ctx}
		err := s.Read(&nodepb.ReadLogbookRequest{ServerId: tt.id}, out)
		if !errors.Is(err, tt.want) || tt.want == nil && err != nil {
			t.Errorf("%s: %v; want %v", tt.name, err, tt.want)
		}
		want := 0
		if err == nil && strings.HasPrefix(tt.name, "its auditor") { // the other logbook is empty
			want = int(end.Entries)
		}
		if sent := bytes.Count(out.lines, []byte("\n")); sent != want {
			t.Errorf("%s gets %d entries; want %d", tt.name, sent, want)
		}
	}
}

// What happens between two starts stands in the logbook, and so does another configuration.
func TestStartsStandInTheLogbook(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	again := func(change func(*config.Config)) {
		t.Helper()
		if err := c.logbook.Close(); err != nil {
			t.Fatal(err)
		}
		change(&c.cfg)
		err := c.openLogbook(func(closeIt func() error) {
			t.Cleanup(func() {
				if err := closeIt(); err != nil {
					t.Error(err)
				}
			})
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	again(func(*config.Config) {})
	again(func(cfg *config.Config) { cfg.AuditEvery = 48 * time.Hour })
	var actions, digests []string
	if err := logbook.Read(c.logbook.Dir(), 0, math.MaxUint64, func(lines []byte) error {
		for line := range bytes.Lines(lines) {
			e, err := logbook.Parse(bytes.TrimSuffix(line, []byte("\n")))
			if err != nil {
				return err
			}
			actions = append(actions, e.Action)
			if e.Action == oversight.ActionConfiguration {
				digests = append(digests, e.Before, e.After)
			}
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(actions, " "); got != "configuration start start configuration start" {
		t.Errorf("entries %s", got)
	}
	if len(digests) != 4 || digests[0] != "" || digests[1] != digests[2] || digests[2] == digests[3] {
		t.Errorf("digests of the configuration %q; want each to follow on the one before", digests)
	}
}

func TestViewerWritesToTheNodesLogbook(t *testing.T) {
	t.Parallel()
	c := newTestCentre(t)
	id := c.Received(t, "one")
	_, err := c.services.Viewer.SubmissionPage(c.Caller(t, "zhao", identity.Registrar), &nodepb.SubmissionPageRequest{Id: id.Hex(), Path: "正文.txt", Page: 1})
	fixture.Must(t, err)
	var all []byte
	fixture.Must(t, logbook.Read(c.logbook.Dir(), 0, 1<<60, func(lines []byte) error {
		all = append(all, lines...)
		return nil
	}))
	if want := id.Hex() + " file 1 page 1"; !strings.Contains(string(all), want) {
		t.Errorf("the audit log has %s; want %q", all, want)
	}
}
