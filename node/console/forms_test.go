package console

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"html"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"filippo.io/age"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/officer/access"
	"dengbei/node/rpc"
	"dengbei/registry/registrypb"
)

const formRecord = "330100-2026-000060-3"

// fakeNode answers the calls that read, and keeps the requests of the others.
type fakeNode struct {
	grpc.ClientConnInterface
	replies map[string]proto.Message // by method
	changes []proto.Message
	refusal error // of every change
}

func newFakeNode(role identity.Role) *fakeNode {
	member := func(code string) *nodepb.MemberStatus {
		return &nodepb.MemberStatus{Member: &registrypb.Member{Code: code}}
	}
	return &fakeNode{replies: map[string]proto.Message{
		"Accounts/Me":     &nodepb.MeReply{Code: "330100", Account: "me", Role: string(role)},
		"Accounts/List":   &nodepb.ListAccountsReply{Accounts: []*nodepb.Account{{Name: "wang"}, {Name: "left", State: "closed"}}},
		"Shares/Show":     nil,
		"Network/Members": &nodepb.MembersReply{Members: []*nodepb.MemberStatus{member("330100"), member("330200")}},
		"Network/Agreements": &nodepb.AgreementsReply{Agreements: []*registrypb.Agreement{
			{Id: "330100-330200-1", Owner: "330100", Holder: "330200", Class: "standard", OwnerApprovedAtMillis: 1},
		}},
		"Placement/Protection": &nodepb.ProtectionReply{
			Protection: &registrypb.Protection{Classes: []*registrypb.ProtectionClass{{Name: "standard"}}},
		},
		"Placement/Plan":    nil,
		"Registrants/List":  nil,
		"Registrants/Show":  nil,
		"ItemSearch/Browse": nil,
		"Records/Show":      &nodepb.Record{Record: &registrypb.Record{Number: formRecord}},
		"Purges/Show":       &nodepb.RecordPurge{Id: "new", State: "blocked"},
		"Settings/Show": &nodepb.EditableSettings{
			Writable: true, Revision: "7", MailServer: &nodepb.MailServer{}, Recipients: []*nodepb.AlarmRecipient{{Name: "duty"}},
		},
		"Reinstatement/Show": &nodepb.ReinstatementReply{Recovered: true, Proposals: []*nodepb.RecoveredProposal{
			{Id: "officer:wang"}, {Id: "recipient:robot", Manual: true},
		}},
	}}
}

func (n *fakeNode) Invoke(_ context.Context, method string, request, reply any, _ ...grpc.CallOption) error {
	answer, reads := n.replies[access.Short(method)]
	if !reads {
		n.changes = append(n.changes, request.(proto.Message))
		return n.refusal
	}
	if answer != nil {
		proto.Merge(reply.(proto.Message), answer)
	}
	return nil
}

func (n *fakeNode) serve(r *http.Request) *httptest.ResponseRecorder {
	client := &rpc.Client{
		Accounts: nodepb.NewAccountsClient(n), Shares: nodepb.NewSharesClient(n), Network: nodepb.NewNetworkClient(n),
		Placement: nodepb.NewPlacementClient(n), Registrants: nodepb.NewRegistrantsClient(n), Records: nodepb.NewRecordsClient(n),
		Purges: nodepb.NewPurgesClient(n), Settings: nodepb.NewSettingsClient(n), Reinstatement: nodepb.NewReinstatementClient(n),
		Backups: nodepb.NewBackupsClient(n), Setup: nodepb.NewSetupClient(n), ShareFiles: nodepb.NewShareFilesClient(n),
		Centres: nodepb.NewCentresClient(n), ItemSearch: nodepb.NewItemSearchClient(n), FondsNames: nodepb.NewFondsNamesClient(n),
		Operation: nodepb.NewOperationClient(n), Volumes: nodepb.NewVolumesClient(n), Transport: nodepb.NewTransportClient(n),
		OfflineSets: nodepb.NewOfflineSetsClient(n), Submissions: nodepb.NewSubmissionsClient(n), Viewer: nodepb.NewViewerClient(n),
		Imports: nodepb.NewImportsClient(n), Reviews: nodepb.NewReviewsClient(n), Seedings: nodepb.NewSeedingsClient(n),
		Amendments: nodepb.NewAmendmentsClient(n), Recovery: nodepb.NewRecoveryClient(n), ImportChecks: nodepb.NewImportChecksClient(n),
		ImportChanges: nodepb.NewImportChangesClient(n), ItemScans: nodepb.NewItemScansClient(n), Items: nodepb.NewItemsClient(n),
		Disposals: nodepb.NewDisposalsClient(n), Rollbacks: nodepb.NewRollbacksClient(n), Guards: nodepb.NewGuardsClient(n),
		Regions: nodepb.NewRegionsClient(n),
	}
	w := httptest.NewRecorder()
	New(client, "/").ServeHTTP(w, r)
	return w
}

// post submits a form whose fields are given as a query.
func (n *fakeNode) post(page, fields string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(http.MethodPost, "/"+page, strings.NewReader(fields))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	return n.serve(r)
}

func (n *fakeNode) upload(t *testing.T, page string, files map[string][]byte) *httptest.ResponseRecorder {
	t.Helper()
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	for name, content := range files {
		part, err := form.CreateFormFile(name, name)
		if err == nil {
			_, err = part.Write(content)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := form.Close(); err != nil {
		t.Fatal(err)
	}
	r := httptest.NewRequest(http.MethodPost, "/"+page, &body)
	r.Header.Set("Content-Type", form.FormDataContentType())
	return n.serve(r)
}

// wantRefusal checks that a page has the text of a key, and that the node was asked to change nothing.
func (n *fakeNode) wantRefusal(t *testing.T, w *httptest.ResponseRecorder, key string, values ...any) {
	t.Helper()
	text := catalogue()["zh-CN"].text(key, values...)
	if w.Code != http.StatusConflict || !strings.Contains(w.Body.String(), html.EscapeString(text)) || len(n.changes) > 0 {
		t.Errorf("status %d after the calls %v; want 409 with %q and no call:\n%s", w.Code, n.changes, text, w.Body)
	}
}

func TestFormsMakeTheirCalls(t *testing.T) {
	const operator, registrar = identity.Operator, identity.Registrar
	for _, tt := range []struct {
		role         identity.Role
		page, fields string
		want         proto.Message
	}{
		{operator, "agreements/propose", "partner=330200&direction=in&class=standard&until=2099-12-31",
			&nodepb.PutAgreementRequest{Agreement: &registrypb.Agreement{
				Id: "330200-330100-1", Owner: "330200", Holder: "330100", Class: "standard", UntilMillis: 4102416000000, // midnight in Beijing
			}}},
		{operator, "agreements/end?id=330100-330200-1", "", &nodepb.PutAgreementRequest{Agreement: &registrypb.Agreement{
			Id: "330100-330200-1", Owner: "330100", Holder: "330200", Class: "standard", Ended: true,
		}}},
		{identity.Security, "people/limit?id=wang", "public_only=on&centres=330200&limit_fonds=J001%0D%0A%0D%0A+J002", &nodepb.LimitRequest{
			Account: "wang", Limits: &nodepb.Limits{PublicOnly: true, Centres: []string{"330200"}, Fonds: []string{"J001", "J002"}},
		}},
		{registrar, "items/fonds-name?id=J001", "fonds_number=J001&fonds_name=Labour", &nodepb.FondsName{Fonds: "J001", Name: "Labour"}},
		{operator, "people/close?id=wang", "final=on", &nodepb.AccountRequest{Account: "wang"}},
		{registrar, "policy/sign", "policy_name=a&unit=*&accept=MANUAL&valid_days=" + url.QueryEscape("１０"),
			&nodepb.AutoApproveRequest{Name: "a", Registrant: "*", Results: []string{"PASS", "MANUAL"}, ValidSeconds: 864000}},
		// The approval is for the block that the officer has seen.
		{registrar, "records/approve-purge?id=" + formRecord, "seen=old&final=on", &nodepb.ApprovePurgeRequest{Number: formRecord, Id: "old"}},
		{operator, "due/reinstate", "reinstate=officer:wang&decline=recipient:robot",
			&nodepb.DecideProposalsRequest{Accept: []string{"officer:wang"}, Decline: []string{"recipient:robot"}}},
	} {
		t.Run(tt.page, func(t *testing.T) {
			n := newFakeNode(tt.role)
			if w := n.serve(httptest.NewRequest(http.MethodGet, "/"+tt.page, nil)); w.Code != http.StatusOK || len(n.changes) > 0 {
				t.Fatalf("showing the form: status %d after the calls %v", w.Code, n.changes)
			}
			w := n.post(tt.page, tt.fields)
			if to := w.Header().Get("Location"); !strings.Contains(to, "done=") || len(n.changes) != 1 || !proto.Equal(n.changes[0], tt.want) {
				t.Errorf("status %d to %q after the calls %v; want it done with %v", w.Code, to, n.changes, tt.want)
			}
		})
	}
}

func TestFormsRefuseBadFields(t *testing.T) {
	const operator, registrar = identity.Operator, identity.Registrar
	const propose, recipient = "partner=330200&direction=out&class=standard", "seen=7&severity=warning&recipient="
	for _, tt := range []struct {
		role               identity.Role
		page, fields, want string
	}{
		{operator, "agreements/propose", "direction=out&class=standard", "form.required"},
		{operator, "agreements/propose", "partner=330100&direction=out&class=standard", "form.choice"},
		{operator, "agreements/propose", propose + "&until=2099-02-30", "form.day"},
		{operator, "agreements/propose", propose + "&until=2001-01-01", "form.past"},
		{operator, "agreements/propose", propose + "&paper=a+b", "form.blank"},
		{operator, "agreements/propose", propose, "agreements.exists"},
		{operator, "agreements/end?id=unknown", "", "form.gone"},
		{operator, "people/add", "full_name=a&account=A+B&role=custodian", "form.short_name"},
		{operator, "people/close?id=wang", "", "form.required"},
		{operator, "people/close?id=left", "final=on", "form.gone"},
		{identity.Security, "people/limit?id=wang", "centres=330300", "form.choice"},
		{operator, "recipients/add", "seen=6&severity=warning&recipient=a&webhook=x", "form.gone"},
		{operator, "recipients/add", recipient + "duty&webhook=x", "form.taken"},
		{operator, "recipients/add", recipient + "a", "recipients.one_channel"},
		{operator, "recipients/add", recipient + "a&mail=a@example.org", "recipients.no_server"},
		{operator, "due/reinstate", "reinstate=recipient:robot", "form.choice"},
		{operator, "keys/signing", "", "form.required"},
		{registrar, "records/purge?id=" + formRecord, "reason=+", "form.required"},
		{registrar, "records/confirm-cancellation?id=" + formRecord, "final=on", "form.gone"},
	} {
		t.Run(tt.page+" "+tt.fields, func(t *testing.T) {
			n := newFakeNode(tt.role)
			n.wantRefusal(t, n.post(tt.page, tt.fields), tt.want)
		})
	}
	for _, days := range []string{"0", "3661", "1.5"} {
		n := newFakeNode(registrar)
		n.wantRefusal(t, n.post("policy/sign", "policy_name=a&unit=*&accept=PASS&valid_days="+days), "form.range", 1, 3660)
	}
}

func TestPurgeFormsRefuseItemsOfOtherRecords(t *testing.T) {
	for _, page := range []string{"records/purge", "records/approve-purge"} {
		n := newFakeNode(identity.Registrar)
		n.wantRefusal(t, n.post(page+"?id="+formRecord, "reason=涉密&final=on&classified_items=J1-1990-1"), "purge.not_items", formRecord)
	}
}

func TestFormsRefuseBadFiles(t *testing.T) {
	offer, errOffer := protojson.Marshal(&registrypb.Agreement{ByMedia: &registrypb.MediaHolder{ReceiptKey: []byte("key")}})
	//lint:ignore SA1019 the released formats have X25519 keys
	keeper, errKeeper := age.GenerateX25519Identity()
	//lint:ignore SA1019 the released formats have X25519 keys
	other, errOther := age.GenerateX25519Identity()
	if err := errors.Join(errOffer, errKeeper, errOther); err != nil {
		t.Fatal(err)
	}
	share, err := identity.Seal([]byte("share"), keeper.Recipient())
	if err != nil {
		t.Fatal(err)
	}
	key := fmt.Sprintf("%x", sha256.Sum256([]byte("key")))
	for _, tt := range []struct {
		role  identity.Role
		page  string
		files map[string][]byte
		want  string
	}{
		{identity.Operator, "media/offer?offer_key=" + strings.Repeat("0", 16), map[string][]byte{"offer": offer}, "media.other_key"},
		{identity.Operator, "media/offer?offer_key=" + key[:15], map[string][]byte{"offer": offer}, "media.other_key"},
		{identity.Operator, "media/offer?offer_key=" + key, map[string][]byte{"offer": []byte("{}")}, "media.bad_file"},
		{identity.Custodian, "escrow/present", map[string][]byte{"share": nil}, "form.file"},
		{identity.Custodian, "escrow/present", map[string][]byte{"share": share}, "escrow.unreadable"},
		{identity.Custodian, "escrow/present", map[string][]byte{"share": share, "share_key": []byte(other.String())}, "escrow.wrong_key"},
	} {
		n := newFakeNode(tt.role)
		n.wantRefusal(t, n.upload(t, tt.page, tt.files), tt.want)
	}
}

func TestFormsShowWhatTheNodeAnswers(t *testing.T) {
	const fields = "seen=7&mail_server=mail.example.org:587&sender=a@example.org&tls=starttls&mail_user=a&mail_password=secret-4711"
	n := newFakeNode(identity.Operator)
	n.refusal = &rpc.Error{Code: codes.InvalidArgument, Reason: "INVALID", Message: "no"}
	w := n.post("recipients/mail", fields)
	page := w.Body.String()
	if w.Code != http.StatusConflict || !strings.Contains(page, `value="mail.example.org:587"`) || strings.Contains(page, "secret-4711") {
		t.Errorf("status %d; want the form again with what was entered, but no password:\n%s", w.Code, page)
	}
	n.refusal = &rpc.Error{Code: codes.FailedPrecondition, Reason: "REVIEW"}
	for page, want := range map[string]string{
		"people/close?id=wang&final=on":                      "/people?waits=people%2Fclose",
		"people/add?full_name=a&account=zhao&role=custodian": "/reviews?collect=people%2Fadd", // its result is a secret
	} {
		if to := n.post(page, "").Header().Get("Location"); to != want {
			t.Errorf("%s, which waits for a second officer, leads to %q; want %s", page, to, want)
		}
	}
}
