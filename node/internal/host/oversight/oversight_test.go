package oversight

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/chunktest/ramdisk"
	"dengbei/node/identity"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/replication/replicationpb"
)

func TestMain(m *testing.M) {
	ramdisk.Use()
	m.Run()
}

// overseer is an Oversight with what it has said.
type overseer struct {
	*Oversight
	t   testing.TB
	dir string

	mu     sync.Mutex // guards alarms
	alarms []string
}

func newOverseer(t testing.TB) *overseer {
	t.Helper()
	o := &overseer{t: t, dir: t.TempDir()}
	book, err := logbook.Open(o.dir, "330102-2")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = book.Close() }) // a test may have closed it
	o.Oversight = New(Config{
		Book: book, Refusals: 20, Reads: 50, Logger: slog.New(slog.DiscardHandler),
		Digest: func(kind, id string) string { return kind + " " + id },
		Alarm: func(_ string, err error) {
			o.mu.Lock()
			defer o.mu.Unlock()
			o.alarms = append(o.alarms, err.Error())
		},
	})
	return o
}

// entries returns what is written, and what is only counted so far.
func (o *overseer) entries() (all []logbook.Entry) {
	o.t.Helper()
	o.sum(&o.bursts)
	o.sum(&o.routine)
	if err := logbook.Read(o.dir, 0, 1<<60, func(lines []byte) error {
		for line := range bytes.Lines(lines) {
			e, err := logbook.Parse(bytes.TrimSuffix(line, []byte("\n")))
			if err != nil {
				return err
			}
			all = append(all, e)
		}
		return nil
	}); err != nil {
		o.t.Fatal(err)
	}
	return all
}

// callers are a connection for every role, and one without a credential.
func callers(t *testing.T, o *overseer) map[string]*grpc.ClientConn {
	t.Helper()
	ca, err := identity.CreateCA("zj")
	if err != nil {
		t.Fatal(err)
	}
	trust := identity.NewTrust("zj", ca.Cert)
	issue := func(s identity.Subject) *identity.Current {
		s.Network, s.Code, s.Serial = "zj", "330102", 2
		key, err := identity.LoadOrCreateKey(t.TempDir(), "client")
		if err != nil {
			t.Fatal(err)
		}
		csr, err := identity.CSR(key)
		if err != nil {
			t.Fatal(err)
		}
		der, err := ca.Issue(csr, s)
		if err != nil {
			t.Fatal(err)
		}
		c, err := identity.NewCredential(key, der, ca.Cert)
		if err != nil {
			t.Fatal(err)
		}
		return identity.NewCurrent(c)
	}
	own := issue(identity.Subject{Roles: []identity.Role{identity.Centre}})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	mux := identity.NewMux(l, identity.ServerTLS(own, trust, identity.ProtoGRPC), nil)
	server := rpc.NewServer(rpc.ServerConfig{Current: func(identity.Peer) error { return nil }, Logger: slog.New(slog.DiscardHandler), Oversee: o.Call,
		Admit:  func(_ context.Context, a rpc.Arrival) (identity.Peer, error) { return a.Caller, nil },
		Review: func(rpc.Call) (func(error), error) { return func(error) {}, nil },
	})
	nodepb.RegisterAccountsServer(server, nodepb.UnimplementedAccountsServer{})
	nodepb.RegisterSetupServer(server, nodepb.UnimplementedSetupServer{})
	nodepb.RegisterInboxServer(server, nodepb.UnimplementedInboxServer{})
	nodepb.RegisterReviewsServer(server, nodepb.UnimplementedReviewsServer{})
	nodepb.RegisterOperationServer(server, nodepb.UnimplementedOperationServer{})
	nodepb.RegisterCentresServer(server, nodepb.UnimplementedCentresServer{})
	nodepb.RegisterDossiersServer(server, nodepb.UnimplementedDossiersServer{})
	nodepb.RegisterReadersServer(server, nodepb.UnimplementedReadersServer{})
	nodepb.RegisterPurgesServer(server, nodepb.UnimplementedPurgesServer{})
	nodepb.RegisterSupervisionServer(server, nodepb.UnimplementedSupervisionServer{})
	nodepb.RegisterRollbacksServer(server, nodepb.UnimplementedRollbacksServer{})
	nodepb.RegisterReinstatementServer(server, nodepb.UnimplementedReinstatementServer{})
	nodepb.RegisterReachabilityServer(server, nodepb.UnimplementedReachabilityServer{})
	nodepb.RegisterEndpointsServer(server, nodepb.UnimplementedEndpointsServer{})
	nodepb.RegisterSharesServer(server, nodepb.UnimplementedSharesServer{})
	nodepb.RegisterOfflineSetsServer(server, nodepb.UnimplementedOfflineSetsServer{})
	nodepb.RegisterGuardsServer(server, nodepb.UnimplementedGuardsServer{})
	nodepb.RegisterSeedingsServer(server, nodepb.UnimplementedSeedingsServer{})
	nodepb.RegisterOpeningsServer(server, nodepb.UnimplementedOpeningsServer{})
	nodepb.RegisterCorrectionsServer(server, nodepb.UnimplementedCorrectionsServer{})
	nodepb.RegisterAdministrationServer(server, nodepb.UnimplementedAdministrationServer{})
	nodepb.RegisterStatementsServer(server, nodepb.UnimplementedStatementsServer{})
	nodepb.RegisterAuthorityChainsServer(server, nodepb.UnimplementedAuthorityChainsServer{})
	nodepb.RegisterSingleSignOnServer(server, nodepb.UnimplementedSingleSignOnServer{})
	nodepb.RegisterStaffingServer(server, nodepb.UnimplementedStaffingServer{})
	nodepb.RegisterSuccessorsServer(server, nodepb.UnimplementedSuccessorsServer{})
	nodepb.RegisterAppointmentsServer(server, nodepb.UnimplementedAppointmentsServer{})
	nodepb.RegisterDutiesServer(server, nodepb.UnimplementedDutiesServer{})
	nodepb.RegisterLowerLogbooksServer(server, nodepb.UnimplementedLowerLogbooksServer{})
	nodepb.RegisterShareFilesServer(server, nodepb.UnimplementedShareFilesServer{})
	nodepb.RegisterSealingKeysServer(server, nodepb.UnimplementedSealingKeysServer{})
	nodepb.RegisterRecoverySheetsServer(server, nodepb.UnimplementedRecoverySheetsServer{})
	nodepb.RegisterShortfallsServer(server, nodepb.UnimplementedShortfallsServer{})
	nodepb.RegisterCorroborationServer(server, nodepb.UnimplementedCorroborationServer{})
	nodepb.RegisterRegionsServer(server, nodepb.UnimplementedRegionsServer{})
	nodepb.RegisterSuperiorsServer(server, nodepb.UnimplementedSuperiorsServer{})
	nodepb.RegisterAccountRescueServer(server, nodepb.UnimplementedAccountRescueServer{})
	nodepb.RegisterFullTextServer(server, nodepb.UnimplementedFullTextServer{})
	nodepb.RegisterImportsServer(server, nodepb.UnimplementedImportsServer{})
	nodepb.RegisterImportChecksServer(server, nodepb.UnimplementedImportChecksServer{})
	nodepb.RegisterFondsNamesServer(server, nodepb.UnimplementedFondsNamesServer{})
	nodepb.RegisterImportChangesServer(server, nodepb.UnimplementedImportChangesServer{})
	nodepb.RegisterItemScansServer(server, nodepb.UnimplementedItemScansServer{})
	nodepb.RegisterItemSearchServer(server, nodepb.UnimplementedItemSearchServer{})
	nodepb.RegisterSuspectVersionsServer(server, nodepb.UnimplementedSuspectVersionsServer{})
	nodepb.RegisterSeriesServer(server, nodepb.UnimplementedSeriesServer{})
	nodepb.RegisterViewerServer(server, nodepb.UnimplementedViewerServer{})
	nodepb.RegisterConversionsServer(server, nodepb.UnimplementedConversionsServer{})
	nodepb.RegisterSettingsServer(server, nodepb.UnimplementedSettingsServer{})
	nodepb.RegisterItemsServer(server, nodepb.UnimplementedItemsServer{})
	nodepb.RegisterItemOrdersServer(server, nodepb.UnimplementedItemOrdersServer{})
	nodepb.RegisterOrdersServer(server, nodepb.UnimplementedOrdersServer{})
	nodepb.RegisterOrderDocumentsServer(server, nodepb.UnimplementedOrderDocumentsServer{})
	nodepb.RegisterReplicasServer(server, nodepb.UnimplementedReplicasServer{})
	nodepb.RegisterCAEscrowServer(server, nodepb.UnimplementedCAEscrowServer{})
	nodepb.RegisterEnrolmentServer(server, nodepb.UnimplementedEnrolmentServer{})
	nodepb.RegisterDivisionsServer(server, nodepb.UnimplementedDivisionsServer{})
	nodepb.RegisterLostCentresServer(server, nodepb.UnimplementedLostCentresServer{})
	nodepb.RegisterLaterDecisionsServer(server, nodepb.UnimplementedLaterDecisionsServer{})
	nodepb.RegisterReplacementServer(server, nodepb.UnimplementedReplacementServer{})
	nodepb.RegisterWitnessingServer(server, nodepb.UnimplementedWitnessingServer{})
	nodepb.RegisterSurvivorsServer(server, nodepb.UnimplementedSurvivorsServer{})
	nodepb.RegisterClosuresServer(server, nodepb.UnimplementedClosuresServer{})
	nodepb.RegisterLossesServer(server, nodepb.UnimplementedLossesServer{})
	nodepb.RegisterNetworkServer(server, nodepb.UnimplementedNetworkServer{})
	nodepb.RegisterSubmissionsServer(server, nodepb.UnimplementedSubmissionsServer{})
	nodepb.RegisterRecordsServer(server, nodepb.UnimplementedRecordsServer{})
	nodepb.RegisterVerificationsServer(server, nodepb.UnimplementedVerificationsServer{})
	nodepb.RegisterBackupsServer(server, nodepb.UnimplementedBackupsServer{})
	nodepb.RegisterCarriersServer(server, nodepb.UnimplementedCarriersServer{})
	nodepb.RegisterPeeringServer(server, nodepb.UnimplementedPeeringServer{})
	nodepb.RegisterRegistrantsServer(server, nodepb.UnimplementedRegistrantsServer{})
	nodepb.RegisterBrowsersServer(server, nodepb.UnimplementedBrowsersServer{})
	nodepb.RegisterLogbooksServer(server, nodepb.UnimplementedLogbooksServer{})
	nodepb.RegisterUsesServer(server, nodepb.UnimplementedUsesServer{})
	nodepb.RegisterPlacementServer(server, nodepb.UnimplementedPlacementServer{})
	nodepb.RegisterTransportServer(server, nodepb.UnimplementedTransportServer{})
	nodepb.RegisterVolumesServer(server, nodepb.UnimplementedVolumesServer{})
	nodepb.RegisterDisposalsServer(server, nodepb.UnimplementedDisposalsServer{})
	nodepb.RegisterSuccessionsServer(server, nodepb.UnimplementedSuccessionsServer{})
	nodepb.RegisterCustodyServer(server, nodepb.UnimplementedCustodyServer{})
	nodepb.RegisterAmendmentsServer(server, nodepb.UnimplementedAmendmentsServer{})
	nodepb.RegisterDrillsServer(server, nodepb.UnimplementedDrillsServer{})
	nodepb.RegisterRecoveryServer(server, nodepb.UnimplementedRecoveryServer{})
	replicationpb.RegisterTransferServer(server, replicationpb.UnimplementedTransferServer{})
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(mux.Listener(identity.ProtoGRPC)) }) // ends with Stop
	t.Cleanup(func() {
		server.Stop()
		serving.Wait()
		if err := mux.Close(); err != nil {
			t.Error(err)
		}
	})
	dial := func(cred *identity.Current) *grpc.ClientConn {
		conf := identity.ClientTLS(cred, trust, identity.ExpectCentre, identity.ProtoGRPC)
		c, err := grpc.NewClient("passthrough:///"+l.Addr().String(), grpc.WithTransportCredentials(credentials.NewTLS(conf)))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	all := map[string]*grpc.ClientConn{"": dial(nil), "330102-2": dial(own)}
	for _, role := range append(identity.OfficerRoles(), identity.Registrant) {
		all[string(role)+"@330102-2"] = dial(issue(identity.Subject{Account: string(role), Roles: []identity.Role{role}}))
	}
	return all
}

// TestEveryCallLeavesAnEntry calls every method of the table of rights in every role.
func TestEveryCallLeavesAnEntry(t *testing.T) {
	o := newOverseer(t)
	o.refusals.limit = 0 // there are hundreds
	conns := callers(t, o)
	for _, method := range access.Methods() {
		if access.Descriptor(method) == nil {
			continue
		}
		for _, conn := range conns {
			stream, err := conn.NewStream(t.Context(), &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, method)
			if err == nil {
				err = errors.Join(stream.SendMsg(&nodepb.StatusRequest{}), stream.CloseSend())
			}
			if err == nil || stream != nil {
				err = stream.RecvMsg(&nodepb.StatusReply{})
			}
			if err == nil {
				t.Fatalf("%s was answered, by nobody", method)
			}
		}
	}
	outcomes := map[string][]logbook.Outcome{}
	for _, e := range o.entries() {
		k := e.Action + " by " + e.Actor
		outcomes[k] = append(outcomes[k], e.Outcome)
	}
	for _, method := range access.Methods() {
		if access.Descriptor(method) == nil {
			continue
		}
		for actor := range conns {
			var roles []identity.Role
			if actor == "330102-2" {
				roles = []identity.Role{identity.Centre}
			} else if actor != "" {
				roles = []identity.Role{identity.Role(strings.TrimSuffix(actor, "@330102-2"))}
			}
			want := []logbook.Outcome{logbook.Refused}
			if access.Allowed(method, roles) {
				want = []logbook.Outcome{logbook.Failed} // nobody has implemented it
				if ruleOf(method).way == nodepb.MethodRule_WRITE && !(method == nodepb.Logbooks_Read_FullMethodName && actor == "330102-2") {
					want = []logbook.Outcome{logbook.Begun, logbook.Failed}
				}
			}
			k := strings.TrimPrefix(method, "/") + " by " + actor
			if !slices.Equal(outcomes[k], want) {
				t.Errorf("%s: entries %v; want %v", k, outcomes[k], want)
			}
		}
	}
}

// Every row names a field that its requests have.
func TestRulesNameFields(t *testing.T) {
	for _, method := range access.Methods() {
		r := ruleOf(method)
		if !slices.Contains([]string{"", Member, Agreement, Unit, Submission, Record, Account, Review, Policy}, r.kind) {
			t.Errorf("%s compares a %s, which has no digest", method, r.kind)
		}
		if (r.kind != "") && (r.object == "" || r.way != nodepb.MethodRule_WRITE) {
			t.Errorf("%s compares a %s that it does not name, or only reads", method, r.kind)
		}
	}
	for _, tt := range []struct {
		req  proto.Message
		path string
		want string
	}{
		{&nodepb.ShowRecordRequest{Number: "330102-2026-000003-4"}, "number", "330102-2026-000003-4"},
		{
			&nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_Announcement{Announcement: &nodepb.Announcement{Digest: []byte{0xab}}}},
			"announcement.digest", "ab",
		},
		{&nodepb.SubmitRequest{Part: &nodepb.SubmitRequest_File{File: &nodepb.FileData{Record: 3}}}, "file.record", "3"},
		{&nodepb.SubmitRequest{}, "announcement.digest", ""},
		{&nodepb.ShowRecordRequest{}, "nonsense", ""},
		{nil, "number", ""},
	} {
		if got := objectOf(tt.req, tt.path); got != tt.want {
			t.Errorf("objectOf(%v, %s) = %q; want %q", tt.req, tt.path, got, tt.want)
		}
	}
}

func person(account string, role identity.Role) identity.Peer {
	s := identity.Subject{Network: "zj", Code: "330102", Serial: 2, Account: account, Roles: []identity.Role{role}}
	return identity.Peer{Verified: true, Serial: "5e1c", Subject: s}
}

// A change has an entry before it happens, and one that says what came of it; the object stands in both.
func TestChangeIsKeptBeforeItHappens(t *testing.T) {
	o := newOverseer(t)
	c := rpc.Call{
		Method: nodepb.Submissions_Decide_FullMethodName, Caller: person("registrar", identity.Registrar), Address: "192.0.2.7:50112",
		Request: &nodepb.DecideRequest{Id: "ab12", Reasons: []string{"张三"}},
	}
	end, err := o.Call(c, nil)
	if err != nil {
		t.Fatal(err)
	}
	if got := o.cfg.Book.Synced().Entries; got != 1 {
		t.Errorf("%d entries survive a loss of power before the change; want 1", got)
	}
	if err := end(nil, rpc.ErrState); !errors.Is(err, rpc.ErrState) {
		t.Errorf("the caller gets %v; want what happened", err)
	}
	all := o.entries()
	if len(all) != 2 || all[0].Outcome != logbook.Begun || all[1].Outcome != logbook.Failed || all[1].Begun != 1 || all[1].Reason != "STATE" ||
		all[1].Object != "ab12" || all[1].Before != "submission ab12" || all[1].After != "submission ab12" ||
		all[1].Credential != "5e1c" || all[1].Address != c.Address {
		t.Errorf("entries %+v", all)
	}
	if strings.Contains(fmt.Sprint(all), "张三") {
		t.Error("the logbook names a person")
	}
}

// What cannot be written does not happen, and nobody gets an answer; machines go on.
func TestFullDiskRefusesCalls(t *testing.T) {
	o := newOverseer(t)
	if err := o.cfg.Book.Close(); err != nil {
		t.Fatal(err)
	}
	decision := rpc.Call{Method: nodepb.Submissions_Decide_FullMethodName, Caller: person("registrar", identity.Registrar)}
	if _, err := o.Call(decision, nil); rpc.ReasonOf(err) != "LOGBOOK_UNWRITABLE" {
		t.Errorf("a decision: %v; want LOGBOOK_UNWRITABLE", err)
	}
	for method, want := range map[string]string{
		nodepb.Records_Show_FullMethodName: "LOGBOOK_UNWRITABLE", nodepb.Peering_Propose_FullMethodName: "", nodepb.Network_Status_FullMethodName: "",
	} {
		end, err := o.Call(rpc.Call{Method: method, Caller: person("operator", identity.Operator)}, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := end(nil, nil); err != nil != (want != "") || err != nil && rpc.ReasonOf(err) != want {
			t.Errorf("%s = %v; want %q", method, err, want)
		}
	}
	if len(o.alarms) != 1 {
		t.Errorf("alarms %q; want one", o.alarms)
	}
}

// Who is refused again and again, or reads very much, is an alarm, and fills neither the disk nor the memory.
func TestRepetitionsAreCountedAndSoundTheAlarm(t *testing.T) {
	o := newOverseer(t)
	intruder := rpc.Call{Method: nodepb.Records_Show_FullMethodName, Address: "192.0.2.7:1"}
	for range 500 {
		if _, err := o.Call(intruder, rpc.ErrDenied); !errors.Is(err, rpc.ErrDenied) {
			t.Fatal(err)
		}
	}
	reader := rpc.Call{Method: nodepb.Records_List_FullMethodName, Caller: person("registrar", identity.Registrar)}
	for range 3 {
		end, err := o.Call(reader, nil)
		if err == nil {
			err = end(&nodepb.ListRecordsReply{Records: make([]*nodepb.Record, 20)}, nil)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(o.alarms) != 2 || !strings.Contains(o.alarms[0], "192.0.2.7") || !strings.Contains(o.alarms[1], "registrar@330102-2") {
		t.Errorf("alarms %q; want one about each", o.alarms)
	}
	times := map[string]uint64{}
	all := o.entries()
	for _, e := range all {
		times[e.Action+" "+string(e.Outcome)+" "+e.Reason] += max(e.Times, 1)
	}
	if times["dengbei.node.v1.Records/Show refused DENIED"] != 500 || times["alarm done REFUSALS"] != 1 ||
		times["alarm done MASS_READING"] != 1 || len(all) > 30 {
		t.Errorf("%d entries: %v", len(all), times)
	}
	for i := range 3 * maxCounts {
		o.refused(logbook.Entry{Action: ActionCredential, Reason: "UNTRUSTED", Address: fmt.Sprintf("10.0.%d.%d:1", i>>8, i&255)})
	}
	if len(o.bursts.of) > maxCounts+2 || len(o.refusals.of) > maxCounts {
		t.Errorf("%d and %d callers are remembered; want at most %d", len(o.bursts.of), len(o.refusals.of), maxCounts)
	}
}

func TestWebQuestionsAreNoted(t *testing.T) {
	o := newOverseer(t)
	mux := http.NewServeMux()
	mux.HandleFunc("POST /verify", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "no", http.StatusTeapot) })
	mux.HandleFunc("GET /log/tile/", func(http.ResponseWriter, *http.Request) {})
	h := o.Web(mux)
	for _, r := range []string{"POST /verify", "GET /log/tile/0/1", "GET /log/tile/0/2", "GET /nonsense"} {
		method, path, _ := strings.Cut(r, " ")
		h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), method, path, nil))
	}
	var got []string
	for _, e := range o.entries() {
		got = append(got, fmt.Sprint(e.Action, " ", e.Outcome, " ", e.Reason, e.Times, e.Address))
	}
	slices.Sort(got)
	want := []string{"web GET /log/tile/ done 2", "web POST /verify failed HTTP_4180192.0.2.1:1234", "web failed HTTP_4041"}
	if !slices.Equal(got, want) {
		t.Errorf("entries %q; want %q", got, want)
	}
}

// What is only counted is written when the node stops.
func TestRunWritesWhatWasCounted(t *testing.T) {
	o := newOverseer(t)
	end, err := o.Call(rpc.Call{Method: nodepb.Peering_Clock_FullMethodName, Caller: person("", identity.Centre), Address: "192.0.2.7:1"}, nil)
	if err == nil {
		err = end(nil, nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	o.Run(ctx)
	if got := o.cfg.Book.End().Entries; got != 1 {
		t.Errorf("%d entries after the end; want 1", got)
	}
}

// BenchmarkCall is what a call costs more than without a logbook.
func BenchmarkCall(b *testing.B) {
	for name, method := range map[string]string{
		"noted": nodepb.Records_Show_FullMethodName, "counted": nodepb.Peering_Propose_FullMethodName, "kept": nodepb.Submissions_Decide_FullMethodName,
	} {
		b.Run(name, func(b *testing.B) {
			o := newOverseer(b)
			o.reads.limit = 0
			c := rpc.Call{
				Method: method, Caller: person("registrar", identity.Registrar), Address: "192.0.2.7:50112",
				Request: &nodepb.ShowRecordRequest{Number: "330102-2026-000003-4"},
			}
			b.ReportAllocs()
			for b.Loop() {
				end, err := o.Call(c, nil)
				if err == nil {
					err = end(nil, nil)
				}
				if err != nil {
					b.Fatal(err)
				}
				if o.cfg.Book.End().Entries%readsAlone == 0 {
					o.bursts.end()
				}
			}
		})
	}
}
