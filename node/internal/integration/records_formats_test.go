package integration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/registry/intake"
)

func TestFormatsInStore(t *testing.T) {
	t.Parallel()
	scheme := filepath.Join(t.TempDir(), "bc.yaml")
	if err := os.WriteFile(scheme, []byte("link: BC\nversion: one\nblocking: [1-1a, 3-5]\nlong_term: [fmt/101]\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	c := servicetest.NewCentre(t, func(cfg *config.Config) { cfg.Preservation.Scheme = scheme })
	const xml, gif = "<?xml version=\"1.0\"?>\n<a/>\n", "GIF89a\x01\x00\x01\x00\x00\x00\x00;"
	ids := []digest.Digest{c.Received(t, xml, gif), c.Received(t, gif)}
	for _, id := range ids {
		if err := c.Pipeline.Inspect(t.Context(), id); err != nil {
			t.Fatal(err)
		}
		if err := c.Pipeline.Decide(id, "accept", c.Officer("registrar"), nil); err != nil {
			t.Fatal(err)
		}
	}
	c.Register(t)
	c.Certify(t)
	c.Catalogued(t)
	ctx := c.Caller(t, "registrar", identity.Registrar)
	r, err := c.RecordsServer().Formats(ctx, &nodepb.FormatsRequest{})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, f := range r.GetFormats() {
		got = append(got, fmt.Sprint(f.GetId(), " ", f.GetRecords(), " ", f.GetLongTerm()))
	}
	if want := "fmt/4 2 false, fmt/101 1 true"; strings.Join(got, ", ") != want || r.GetUnread() != 0 {
		t.Errorf("formats = %s, %d unread; want %s: first what has to be converted", got, r.GetUnread(), want)
	}
	list, err := c.RecordsServer().List(ctx, &nodepb.ListRecordsRequest{FileFormat: "fmt/4"})
	if err != nil || len(list.GetRecords()) != 2 {
		t.Errorf("records with fmt/4 = %v, %v; want two", list.GetRecords(), err)
	}
	sub := fixture.Submission(xml + " ")
	sub.Records[0].Converts = c.State(t, ids[1]).Numbers[0]
	c.Accept(t, c.Receive(t, sub, xml+" "))
	c.Register(t)
	c.Catalogued(t)
	if n, err := c.Catalogue.Converted(t.Context(), "fmt/4"); n != 1 || err != nil {
		t.Errorf("converted records with fmt/4 = %d, %v; want 1", n, err)
	}
	if phase := c.State(t, ids[0]).Phase; phase != intake.Registered {
		t.Errorf("the submission is %s", phase)
	}
}
