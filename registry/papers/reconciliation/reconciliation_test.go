package reconciliation

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/registry/tlog"
)

var update = flag.Bool("update", false, "sign the examples in testdata anew")

const origin = "zj.example/registry/1"

func example() *Report {
	at := time.Date(2027, 1, 5, 2, 30, 0, 0, time.UTC)
	first, second := Count{1000, 1000, 4000, 1_300_000_000}, Count{200, 200, 810, 270_000_123}
	both, aside, missing := first.Plus(second), Count{2, 2, 8, 2_600_000}, Count{Rows: 3, Items: 3}
	kept := func(c Count) Count { return c.minus(Count{Rows: c.Rows}) }
	return &Report{
		Origin: origin, Centre: "330102", LogSize: 4711, IssuedAt: at, ReadAt: at.AddDate(0, 0, -3), Import: "0199c6ad0f7d8c1e",
		Folder: "/mnt/nas/<扫描>", Catalogues: []Catalogue{{"/mnt/nas/目录.xlsx", strings.Repeat("0a", 32)}}, Plan: strings.Repeat("1b", 32),
		ApprovedBy: []string{"custodian", "registrar"},
		Source:     Sums{Total: both.Plus(aside).Plus(missing), Registered: both, SetAside: aside, Missing: missing}, Registry: kept(both),
		Groups: []Group{
			{"J001", 1990, "永久", Sums{Total: first.Plus(missing), Registered: first, Missing: missing}, kept(first), Count{}},
			{"J001", 1991, "30年", Sums{Total: second, Registered: second}, kept(second), Count{}},
		},
		Problems: []Problem{{"classified", 2}, {"no_files", 3}, {"changed", 4}},
		Rows: []Row{
			{"classified", 1, "文书", 17, ""}, {"classified", 1, "文书", 230, ""},
			{"changed", 1, "文书", 12, "330102-2027-000001-7"},
		},
		Records: []Record{{"330102-2027-000001-7", kept(first)}, {"330102-2027-000002-5", kept(second)}},
	}
}

// signer returns a function that signs reports, and a policy with its key.
func signer(t testing.TB) (func(*Report) ([]byte, error), *tlog.Policy) {
	t.Helper()
	skey, vkey, err := tlog.GenerateAuthorityKey(tlog.AuthorityKeyName(origin, "330102"))
	if err != nil {
		t.Fatal(err)
	}
	_, log, err := tlog.GenerateLogKey(origin)
	if err != nil {
		t.Fatal(err)
	}
	policy, err := tlog.NewPolicy(tlog.PolicySpec{
		Logs: []tlog.PolicyLog{{VKey: log}}, Quorum: tlog.QuorumNone, Authorities: []tlog.PolicyAuthority{{Code: "330102", VKey: vkey}},
	})
	if err != nil {
		t.Fatal(err)
	}
	return func(r *Report) ([]byte, error) {
		return r.Sign(vkey, func(_ uint64, statement []byte) (string, error) { return tlog.SignStatement(skey, statement) })
	}, policy
}

func TestAChangedFigureFailsVerification(t *testing.T) {
	sign, policy := signer(t)
	raw, err := sign(example())
	if err != nil {
		t.Fatal(err)
	}
	if r, err := Verify(raw, policy); err != nil || r.Verdict() != Agrees {
		t.Fatalf("Verify = %+v, %v; want sums that agree", r, err)
	}
	for i := range raw {
		forged := bytes.Clone(raw)
		forged[i] ^= 1 // a digit stays a digit
		if _, err := Verify(forged, policy); !errors.Is(err, ErrForm) && !errors.Is(err, ErrSignature) {
			t.Fatalf("changed at byte %d: Verify = %v; want a refusal", i, err)
		}
	}
	_, other := signer(t)
	if _, err := Verify(raw, other); !errors.Is(err, ErrSignature) {
		t.Errorf("Verify under a policy without the key = %v; want ErrSignature", err)
	}
}

func TestVerdict(t *testing.T) {
	for _, tt := range []struct {
		change func(*Report)
		want   Verdict
		says   string
	}{
		{func(*Report) {}, Agrees, "Missing: 3 rows"},
		{func(r *Report) { r.Registry.SizeBytes -= 123456 }, Differs, "negative): 0 items, 0 files, -123,456 bytes"},
		{func(r *Report) { r.Source.Total.Files++ }, Differs, "minus its parts: 0 items, 1 files"},
		{func(r *Report) { r.Registry.Items, r.Outdated.Items = 1201, 1 }, Agrees, "since their registration: 1 items"},
		{func(r *Report) { r.Unread = 2 }, Unknown, "lists of 2 records"},
		{func(r *Report) { r.Source.Waiting, r.Source.Missing = r.Source.Missing, Count{} }, Agrees, "not finished"},
	} {
		r := example()
		tt.change(r)
		if says := strings.Join(r.Summary("en"), " "); r.Verdict() != tt.want || !strings.Contains(says, tt.says) {
			t.Errorf("verdict %s: %s; want %s: %s", r.Verdict(), says, tt.want, tt.says)
		}
	}
}

func TestAReportThatContradictsItselfIsNotSigned(t *testing.T) {
	sign, _ := signer(t)
	for name, change := range map[string]func(*Report){
		"records that do not add up":     func(r *Report) { r.Records[0].Files++ },
		"the record of a classified row": func(r *Report) { r.Rows[0].Record = r.Records[0].Number },
	} {
		r := example()
		change(r)
		if _, err := sign(r); !errors.Is(err, ErrForm) {
			t.Errorf("%s: Sign = %v; want ErrForm", name, err)
		}
	}
}

// The files in testdata hold the spelling, and serve the tests of dengbei-verify.
func TestStoredReportAndItsPage(t *testing.T) {
	if *update {
		sign, policy := signer(t)
		differing := example()
		differing.Records, differing.Registry = differing.Records[:1], differing.Records[0].Count
		agrees, err := sign(example())
		differs, err2 := sign(differing)
		if err := errors.Join(err, err2, os.WriteFile("testdata/agrees.txt", agrees, 0o644), os.WriteFile("testdata/differs.txt", differs, 0o644),
			os.WriteFile("testdata/policy.txt", policy.Format(), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	raw, err := os.ReadFile("testdata/agrees.txt")
	if err != nil {
		t.Fatal(err)
	}
	r, err := Parse(raw)
	if err != nil {
		t.Fatal(err)
	}
	for lang, wants := range map[string][]string{
		"":   {"账目相符", "并不证明", "1,570,000,123", "目录.xlsx 文书 第 17 行、第 230 行<", "另有 3 条", "&lt;扫描&gt;", "永久", "30年", "330102-2027-000002-5"},
		"en": {"The sums agree", "do not prove", "row 12 (record 330102-2027-000001-7)"},
	} {
		var b strings.Builder
		if err := Render(&b, raw, r, "上城区", lang); err != nil {
			t.Fatal(err)
		}
		if i := slices.IndexFunc(wants, func(want string) bool { return !strings.Contains(b.String(), want) }); i >= 0 {
			t.Errorf("the page lacks %q:\n%s", wants[i], &b)
		}
	}
}

func FuzzParse(f *testing.F) {
	raw, err := os.ReadFile("testdata/agrees.txt")
	if err != nil {
		f.Fatal(err)
	}
	f.Add(raw)
	f.Fuzz(func(t *testing.T, raw []byte) {
		if r, err := Parse(raw); err == nil {
			if err := Render(&strings.Builder{}, raw, r, "", ""); err != nil {
				t.Error(err)
			}
		}
	})
}
