package integration

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/registry/catalogue"
	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

func TestFindFile(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	first, second := c.Accepted(t, "one", "the form"), c.Accepted(t, "two", "the form")
	c.Register(t)
	service := c.RecordsServer()
	unit, other, officer := c.Caller(t, "unit", identity.Registrant), c.Caller(t, "other", identity.Registrant), c.Caller(t, "registrar", identity.Registrar)

	c.Catalogued(t)
	if _, err := c.Checkpoint.Signer.Some(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := c.Checkpoint.NewPublisher().Publish(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.Catalogued(t)
	numbers := append(slices.Clone(c.State(t, first).Numbers), c.State(t, second).Numbers...)
	find := func(text string) *nodepb.FindRecordsReply {
		t.Helper()
		by256, err := service.Find(officer, &nodepb.FindRecordsRequest{Digest: digest.Of([]byte(text)).String()})
		if err != nil {
			t.Fatal(err)
		}
		bySM3, err := service.Find(unit, &nodepb.FindRecordsRequest{Digest: digest.OfSM3([]byte(text)).String()})
		if err != nil {
			t.Fatal(err)
		}
		if a, b := servicetest.FoundNumbers(by256), servicetest.FoundNumbers(bySM3); a != b {
			t.Errorf("by SHA-256 %s is found in %s, by SM3 in %s", text, a, b)
		}
		return by256
	}
	if got := servicetest.FoundNumbers(find("two")); got != numbers[2] {
		t.Errorf("two is found in %q; want %s", got, numbers[2])
	}
	if got := servicetest.FoundNumbers(find("the form")); got != numbers[1]+" "+numbers[3] {
		t.Errorf("the form is found in %q; want %s and %s", got, numbers[1], numbers[3])
	}
	if r := find("three"); len(r.GetFound()) > 0 || len(r.GetSearched()) != 1 || r.GetSearched()[0].GetUnread() != 0 || r.GetSearched()[0].GetFailure() != "" {
		t.Errorf("what was not handed in: %v; want nothing, with certainty", r)
	}
	if r, err := service.Find(other, &nodepb.FindRecordsRequest{Digest: digest.Of([]byte("one")).String()}); err != nil || len(r.GetFound()) > 0 {
		t.Errorf("another registrant finds %v, %v; want nothing", r, err)
	}

	t.Run("the answer is a proof", func(t *testing.T) {
		x := find("one").GetFound()[0]
		policy, err := c.Ledger.State().Policy()
		if err != nil {
			t.Fatal(err)
		}
		held, err := certificate.Verify(x.GetCertificate(), policy)
		if err != nil {
			t.Fatal(err)
		}
		if v, ok := held.Value(tlog.FieldManifestSHA256); !ok || v != digest.Of(x.GetManifest()).Hex() {
			t.Errorf("the certificate commits to manifest %q, given was %s", v, digest.Of(x.GetManifest()).Hex())
		}
		if line := digest.Of([]byte("one")).Hex() + "  " + x.GetPath() + "\n"; !strings.Contains(string(x.GetManifest()), line) {
			t.Errorf("the manifest %q does not list %q", x.GetManifest(), line)
		}
	})

	t.Run("the index alone is not believed", func(t *testing.T) {
		list := catalogue.FileList{Seq: 0}
		for _, text := range []string{"one", "forged"} {
			list.Digests = append(list.Digests, digest.Of([]byte(text)), digest.OfSM3([]byte(text)))
		}
		if err := c.Catalogue.PutFiles(t.Context(), list); err != nil {
			t.Fatal(err)
		}
		if r := find("forged"); len(r.GetFound()) > 0 {
			t.Errorf("found %v in a record that does not hold it", servicetest.FoundNumbers(r))
		}
	})

	t.Run("a no says what it does not know", func(t *testing.T) {
		c.Accepted(t, "late")
		c.Register(t)
		if _, err := c.Catalogue.CatchUp(t.Context(), c.Ledger.State()); err != nil {
			t.Fatal(err)
		}
		if r := find("late"); len(r.GetFound()) > 0 || r.GetSearched()[0].GetUnread() != 1 {
			t.Errorf("before its files are entered: %v; want nothing found and one record not looked through", r)
		}
		c.Catalogued(t)
		if r := find("late"); len(r.GetFound()) != 1 || r.GetSearched()[0].GetUnread() != 0 {
			t.Errorf("afterwards: %v; want it found", r)
		}
	})

	t.Run("a lost record is found when it has come back", func(t *testing.T) {
		id := c.Accepted(t, "regained")
		c.Register(t)
		if _, err := c.Catalogue.CatchUp(t.Context(), c.Ledger.State()); err != nil {
			t.Fatal(err)
		}
		rec := c.RecordsOf(t, id)[0]
		c.Losses.Mark(rec, true)
		if err := c.Catalogue.Postpone(t.Context(), time.Now().Add(filelist.ListPause), rec.GetSeq()); err != nil { // as after a failure
			t.Fatal(err)
		}
		c.Catalogued(t)
		if r := find("regained"); len(r.GetFound()) > 0 || r.GetSearched()[0].GetUnread() != 1 {
			t.Errorf("while it is lost: %v; want one record not looked through", r)
		}
		c.Losses.Mark(rec, false)
		c.Catalogued(t)
		if r := find("regained"); len(r.GetFound()) != 1 {
			t.Errorf("afterwards: %v; want it found", r)
		}
	})

	t.Run("a record that cannot be read is named", func(t *testing.T) {
		id := c.RecordsOf(t, first)[0].GetRepository()
		c.Repos.Forget(id)
		if err := os.Rename(datadir.RepositoryPasswordPath(c.Config, id), filepath.Join(t.TempDir(), "password")); err != nil {
			t.Fatal(err)
		}
		if r := find("one"); len(r.GetFound()) > 0 || r.GetSearched()[0].GetUnread() != 1 || !strings.Contains(r.GetSearched()[0].GetFailure(), numbers[0]) {
			t.Errorf("without its repository: %v; want the record that may hold it, and nothing found", r)
		}
	})
}
