package submission

import (
	"context"
	"errors"
	"strings"
	"testing"

	"google.golang.org/grpc"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
)

// desk answers with submissions of these IDs, one on a page.
type desk struct {
	nodepb.SubmissionsClient
	ids []string
}

func (d desk) List(_ context.Context, q *nodepb.ListSubmissionsRequest, _ ...grpc.CallOption) (*nodepb.ListSubmissionsReply, error) {
	r := &nodepb.ListSubmissionsReply{}
	for _, id := range d.ids {
		if !strings.HasPrefix(id, q.GetIdPrefix()) || id <= q.GetAfter() {
			continue
		}
		if len(r.GetSubmissions()) == 1 && q.GetIdPrefix() == "" {
			r.NextAfter = r.GetSubmissions()[0].GetId()
			break
		}
		r.Submissions = append(r.Submissions, &nodepb.Submission{Id: id})
	}
	return r, nil
}

func TestListSubmissionsGoesOnToTheEnd(t *testing.T) {
	for _, tt := range []struct {
		json bool
		want []string // each stands in the output once
	}{{false, []string{"aaaa", "bbbb", "cccc", "SUBMISSION"}}, {true, []string{"aaaa", "bbbb", "cccc", `"submissions"`}}} {
		var out strings.Builder
		a := &cli.App{Console: &term.Console{Out: &out, JSON: tt.json}}
		if err := listSubmissions(t.Context(), a, desk{ids: []string{"aaaa", "bbbb", "cccc"}}, &nodepb.ListSubmissionsRequest{}); err != nil {
			t.Fatal(err)
		}
		for _, text := range tt.want {
			if n := strings.Count(out.String(), text); n != 1 {
				t.Errorf("%s stands %d times in %s", text, n, out.String())
			}
		}
	}
}

func TestWholeID(t *testing.T) {
	a, b := "0123456789"+strings.Repeat("a", 54), "0123456789"+strings.Repeat("b", 54)
	for _, tt := range []struct {
		give, want string
		usage      bool
	}{
		{a, a, false}, {strings.Repeat("f", 64), strings.Repeat("f", 64), false}, // one that the node may still know
		{a[:16] + "…", a, false}, {strings.ToUpper(b[:11]), b, false},
		{a[:10], "", false}, {"ffffffff", "", false},
		{a[:7], "", true}, {"330102-2026-000001-8", "", true}, {a + "a", "", false},
	} {
		got, err := ResolveID(t.Context(), desk{ids: []string{a, b}}, tt.give)
		if err != nil && !tt.usage && !errors.Is(err, term.ErrFalse) { // as the node says it of a whole ID
			t.Errorf("wholeID(%s) = %v; want %v", tt.give, err, term.ErrFalse)
		}
		if got != tt.want || (err == nil) != (tt.want != "") || errors.As(err, new(*term.UsageError)) != tt.usage {
			t.Errorf("wholeID(%s) = %s, %v; want %s, wrong usage %t", tt.give, got, err, tt.want, tt.usage)
		}
	}
}
