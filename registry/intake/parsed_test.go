package intake

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
)

// longSubmission has a description that is kept parsed, and values that its encoding changes.
func longSubmission() *Submission {
	sub := submission("x", contents())
	r := &sub.Records[0]
	for range minKeptParsedBytes / 500 {
		r.Metadata = append(r.Metadata, Element{"附注", strings.Repeat("a", 500)})
	}
	r.Files[0].ModTime, r.Files[1].ModTime = time.Now().In(time.FixedZone("", 8*3600)), time.Date(10000, 1, 1, 0, 0, 0, 0, time.UTC)
	r.Secrecy, r.BasicCatalogue, sub.Agencies = "", true, []string{}
	return sub
}

func TestALongDescriptionIsParsedOnce(t *testing.T) {
	q, sub := openQuarantine(t, t.TempDir()), longSubmission()
	id := receive(t, q, sub, contents())
	text, err := Encode(sub)
	must(t, err)
	want, err := Parse(text)
	must(t, err)

	for range 2 {
		var got *Submission
		if n := allocatedBytes(func() { got, _, err = q.Submission(id) }); err != nil || n > len(text) {
			t.Fatalf("Submission allocates %d bytes, %v; want less than the %d of the description", n, err, len(text))
		}
		if !reflect.DeepEqual(got, want) {
			t.Fatalf("files %v; want what Parse gives, %v", got.Records[0].Files, want.Records[0].Files)
		}
		got.Records[0].Files[0].Path, got.Records[0].Metadata[0].Value = "changed", "by a caller"
	}

	must(t, os.WriteFile(filepath.Join(q.dir, id.Hex(), submissionName), bytes.Replace(text, []byte("aaa"), []byte("aba"), 1), 0o600))
	if _, _, err := q.Submission(id); !errors.Is(err, ErrDamaged) {
		t.Errorf("Submission of a damaged description = %v; want ErrDamaged", err)
	}
}

func TestAParsedDescriptionGoesWithItsSubmission(t *testing.T) {
	for _, end := range []string{"erased", "refused", "accepted"} {
		q := openQuarantine(t, t.TempDir())
		id := receive(t, q, longSubmission(), contents())
		if q.parsed == nil {
			t.Fatal("the description is not kept")
		}

		switch end {
		case "erased":
			must(t, q.Erase(id))
		case "accepted":
			for _, phase := range []Phase{Inspected, Accepted} {
				must(t, q.SetState(id, func(s *State) error {
					s.Phase, s.Report, s.Inspection, s.DecidedBy = phase, id, "PASS", "officer"
					return nil
				}))
			}
			if q.parsed == nil {
				t.Error("the description is not kept for the backup")
			}
		default:
			must(t, q.SetState(id, func(s *State) error {
				s.Phase, s.DecidedBy, s.Reasons = Refused, "system", []Reason{{Item: "X-1", Record: -1, Text: "classified"}}
				return nil
			}))
		}
		if _, _, _ = q.Submission(id); q.parsed != nil {
			t.Errorf("the description of a submission that was %s is still in memory", end)
		}
	}
}
