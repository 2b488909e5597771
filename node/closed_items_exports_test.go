package node

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"

	"google.golang.org/grpc"

	"dengbei/node/internal/fixture"
	"dengbei/node/nodepb"
)

// What leaves the centre has rules of its own, and takes more than one call.

// markersIn returns the markers in an answer, each once.
func (s *markerSweep) markersIn(answer []byte) []string {
	return slices.Compact(slices.Sorted(slices.Values(markerPattern.FindAllString(strings.ToLower(string(s.unpacked(answer))), -1))))
}

// searchPublicPage asks /verify about every item and record. A paper's code shows its description, and nothing else shows anything.
func (s *markerSweep) searchPublicPage() {
	web, plain := s.node().webHandler(), s.item("imported", "plain")
	for i, m := range s.items {
		for subject, right := range m.codes {
			for _, code := range []string{"", plain.codes[plain.id], right} {
				w, r := httptest.NewRecorder(), s.paperQuestion(subject, code)
				r.RemoteAddr = fmt.Sprintf("127.0.%d.1:1", i) // each item has its own holder
				if web.ServeHTTP(w, r); w.Code != http.StatusOK && w.Code != http.StatusNotFound {
					s.t.Errorf("/verify answers %d about %s", w.Code, subject)
				}

				found := s.markersIn(w.Body.Bytes())
				if subject == plain.id && code == right && len(found) == 0 {
					s.t.Error("/verify does not describe a plain item")
				}
				describes := code == right && m.kind != "blocked" && m.kind != "purged" && (subject == m.id || m.place == "alone" || m.scan != "")
				for _, marker := range found {
					if !describes || marker != m.marker("title") && marker != m.marker("file") {
						s.t.Errorf("/verify shows %s for %s with the code %q", marker, subject, code)
					}
				}
			}
		}
	}
}

func (s *markerSweep) paperQuestion(number, code string) *http.Request {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	fixture.Must(s.t, errors.Join(form.WriteField("number", number), form.WriteField("code", code), form.Close()))
	r := httptest.NewRequestWithContext(s.t.Context(), http.MethodPost, "/verify", &body)
	r.Header.Set("Content-Type", form.FormDataContentType())
	return r
}

// searchCertificates reads the list of items in a certificate's PDF, which names no trade secret whoever prints it.
func (s *markerSweep) searchCertificates() {
	for _, place := range []string{"imported", "delivered"} {
		plain, w := s.item(place, "plain"), httptest.NewRecorder()
		s.visitors[0].pages.ServeHTTP(w, httptest.NewRequestWithContext(s.t.Context(), http.MethodGet, "/records/"+plain.number+"/certificate.pdf?part=all", nil))
		if !bytes.HasPrefix(w.Body.Bytes(), []byte("%PDF")) {
			s.t.Logf("skipped the PDF of a certificate, which needs a Chinese font: status %d", w.Code)
			return
		}

		found := s.markersIn(w.Body.Bytes())
		secret := func(m *markedItem) bool {
			return m.level() == "商业秘密" && slices.Contains(found, m.marker("title"))
		}
		if !slices.Contains(found, plain.marker("title")) || slices.ContainsFunc(s.items, secret) {
			s.t.Errorf("the PDF of certificate %s has %v; want the plain item, and no trade secret", plain.number, found)
		}
	}
}

// streamedData joins the data of a call's replies.
func streamedData[T any, P interface {
	*T
	GetData() []byte
}](stream grpc.ServerStreamingClient[T], err error) (data []byte, _ error) {
	for err == nil {
		var reply P
		reply, err = stream.Recv()
		data = append(data, reply.GetData()...)
	}
	if errors.Is(err, io.EOF) {
		return data, nil
	}
	return data, err
}

// wantContent compares the texts of the transferred record in an export.
func (s *markerSweep) wantContent(what string, export []byte, want ...string) {
	got := slices.DeleteFunc(s.markersIn(export), func(marker string) bool {
		return strings.HasSuffix(marker, "title") || strings.HasSuffix(marker, "file")
	})
	if !slices.Equal(got, want) {
		s.t.Errorf("%s has %v; want %v", what, got, want)
	}
}

func (s *markerSweep) searchTransferExport() {
	export := func() ([]byte, error) {
		return streamedData(s.people["custodian"].Custody.Export(s.t.Context(), &nodepb.ExportTransferRequest{Id: s.transfer, Layout: "dat93"}))
	}
	approveAs(s.t, s.people["registrar"], waitingID(s.t, errorOf(export())), "approved")
	packed, err := export()
	fixture.Must(s.t, err)

	var present, marked []byte
	for name, content := range membersOf(packed) {
		if strings.Contains(name, "/已替换-") {
			marked = append(marked, content...)
		} else {
			present = append(present, content...)
		}
	}
	rescanned := s.item("transferred", "rescanned")
	s.wantContent("the transfer's export", present, s.item("transferred", "plain").marker("text"), rescanned.marker("text"))
	s.wantContent("its folder of replaced files", marked, rescanned.marker("old"))
}

func (s *markerSweep) searchHoldingsExport() {
	plain := s.item("transferred", "plain")
	req := &nodepb.RestoreRequest{Use: s.use, Selection: &nodepb.Selection{Numbers: []string{plain.number}}, Payload: true, Catalogue: true}
	data, err := streamedData(s.people["custodian"].Uses.Restore(s.t.Context(), req))
	fixture.Must(s.t, err)
	s.wantContent("the export of the holdings", data, plain.marker("text"), s.item("transferred", "rescanned").marker("text"))
}

// searchPublicCatalogue opens all that the review offers of the transferred record, and nothing else.
func (s *markerSweep) searchPublicCatalogue() {
	ctx, registrar, plain := s.t.Context(), s.people["registrar"], s.item("transferred", "plain")
	due, err := registrar.Openings.List(ctx, &nodepb.ListOpeningsRequest{Ids: []string{plain.number}})
	fixture.Must(s.t, err)
	req := &nodepb.DecideOpeningRequest{Decision: "opened", Reason: "期满"}
	for _, x := range due.GetItems() {
		req.Items = append(req.Items, x.GetItem())
	}
	s.approvedBy("deputy")(registrar.Openings.Decide(ctx, req))

	packed, err := streamedData(registrar.Openings.Publish(ctx, &nodepb.PublishCatalogueRequest{Fields: []string{"title"}, Lang: "zh-CN"}))
	fixture.Must(s.t, err)
	if got, want := s.markersIn(packed), []string{plain.marker("title"), s.item("transferred", "rescanned").marker("title")}; !slices.Equal(got, want) {
		s.t.Errorf("the public catalogue has %v; want %v", got, want)
	}
}
