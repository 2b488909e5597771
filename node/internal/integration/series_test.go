package integration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"testing"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/series"
	"dengbei/node/internal/fixture/servicetest"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry/intake"
)

// The tests of ingest cover how versions are sent.
func TestSeries(t *testing.T) {
	t.Parallel()
	c := servicetest.NewCentre(t)
	reportLevel(t, c)
	s, q := c.Series, series.NewQuarantine(c.Quarantine, c.Repos)
	unit, other := c.Caller(t, "unit", identity.Registrant), c.Caller(t, "other", identity.Registrant)
	officer := c.Caller(t, "registrar", identity.Registrar)
	send := func(name, content string) digest.Digest {
		v := c.Version(t, name, content)
		must(t, s.Submit(v))
		return servicetest.IDOf(t, v.Reply)
	}
	first, mail := send("db", "first"), send("mail", "letters")
	c.Accept(t, first)
	c.Accept(t, mail)
	c.Register(t)
	waiting := send("db", "second")

	t.Run("the latest version may still wait", func(t *testing.T) {
		for name, want := range map[string]string{"db": waiting.Hex(), "mail": mail.Hex(), "new": ""} {
			if r, err := s.Latest(unit, &nodepb.LatestVersionRequest{Name: name}); err != nil || r.GetSubmission() != want {
				t.Errorf("Latest(%s) = %v, %v; want %q", name, r, err, want)
			}
		}
		if r, err := s.Latest(other, &nodepb.LatestVersionRequest{Name: "db"}); err != nil || r.GetSubmission() != "" {
			t.Errorf("another unit gets %v, %v", r, err)
		}
	})

	t.Run("lists", func(t *testing.T) {
		for name, tt := range map[string]struct {
			ctx  context.Context
			want []string
		}{"the unit": {unit, []string{"db", "mail"}}, "an officer": {officer, []string{"db", "mail"}}, "another unit": {other, nil}} {
			req := &nodepb.ListSeriesRequest{Registrant: unitID, Limit: 1}
			var got []string
			for range 3 {
				r, err := s.List(tt.ctx, req)
				must(t, err)
				for _, rec := range r.GetNewest() {
					got = append(got, rec.GetRecord().GetSeries())
				}
				if req.After = r.GetNextAfter(); req.GetAfter() == "" {
					break
				}
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("%s lists %q; want %q", name, got, tt.want)
			}
		}
	})

	t.Run("refusals", func(t *testing.T) {
		versions := func(req *nodepb.ListVersionsRequest) error { return errorOf(s.Versions(officer, req)) }
		wantErrors(t, []refusal{
			{"a name that is a path", errorOf(s.Latest(unit, &nodepb.LatestVersionRequest{Name: "../db"})), intake.ErrRule},
			{"too large a page", errorOf(s.List(officer, &nodepb.ListSeriesRequest{Limit: 1001})), rpc.ErrInvalid},
			{"no unit", versions(&nodepb.ListVersionsRequest{Name: "db"}), rpc.ErrInvalid},
			{"an unknown series", versions(&nodepb.ListVersionsRequest{Registrant: unitID, Name: "new"}), rpc.ErrNotFound},
			{"two rewrites at once", q.WhileDetached(t.Context(), "r", func() error {
				return q.WhileDetached(t.Context(), "r", func() error { return nil })
			}), rpc.ErrState},
		})
	})

	t.Run("changes read as whole files until they are damaged", func(t *testing.T) {
		f, err := q.Open(waiting, 0, "正文.txt")
		must(t, err)
		content, errRead := io.ReadAll(f)
		paths, err := q.Paths(waiting, 0)
		must(t, errRead, err, f.Close(), q.Verify(t.Context(), waiting))
		if !q.HasChanges(waiting) || string(content) != "second" || fmt.Sprint(paths) != "[正文.txt]" {
			t.Errorf("the version has %q in %v; want it kept as changes", content, paths)
		}
		if _, err := q.Open(waiting, 0, "另一个.txt"); !errors.Is(err, intake.ErrNotFound) {
			t.Errorf("a file that it does not have: %v", err)
		}
		servicetest.RotAt(t, filepath.Join(q.ChangesDir(waiting), "frames"), 36) // behind the frame's digest and length
		if err := q.Verify(t.Context(), waiting); !errors.Is(err, intake.ErrRule) {
			t.Errorf("with a damaged chunk: %v; want it returned to the unit", err)
		}
	})
}
