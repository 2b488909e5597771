package drill_test

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dengbei/registry/papers/drill"
	"dengbei/registry/tlog"
)

var update = flag.Bool("update", false, "write the golden pages anew")

const origin = "zj.example/registry/1"

// example is a drill in which one of two holders has lost a file.
func example() *drill.Report {
	began := time.Date(2026, 11, 1, 2, 30, 0, 0, time.UTC)
	return &drill.Report{
		ID: "0199c6ad0f7d8c1e2f3a4b5c6d7e8f90", Origin: origin, Centre: "330102", LogSize: 4711, Kind: drill.Copies, By: drill.System,
		Began: began, Ended: began.Add(70 * time.Second), Seed: &drill.Seed{LogSize: 4700, Root: strings.Repeat("0a", 32)},
		Exposed: &drill.Exposure{Since: began.AddDate(0, -1, 0), Backups: 41, Uncopied: 1, Millis: 95 * 60 * 1000},
		Trials: []drill.Trial{
			{Repository: "330102-standard-1", Holder: "330000-1", Record: "330102-2026-000217-4", Result: drill.Back,
				Records: 1, Files: 12, SizeBytes: 3_400_000, Millis: 1800},
			{Repository: "330102-standard-1", Holder: "330200-3", Record: "330102-2026-000031-9", Result: drill.Failed,
				Cause: drill.Absent, Detail: "data/0a0b is missing"},
			{Repository: "330102-permanent-1", Result: drill.NotRun, Cause: drill.NoCopy},
		},
	}
}

func keysExample() *drill.Report {
	r := example()
	r.Kind, r.By, r.Seed, r.Exposed, r.Split = drill.Keys, "operator", nil, nil, &drill.Split{Number: 2, Newest: 2, Threshold: 2, Shares: 3}
	r.Trials = []drill.Trial{{Repository: "330102-standard-1", Result: drill.Back}, {Repository: "330102-permanent-1", Result: drill.Back}}
	return r
}

// signed returns a report as a file, and a policy with the key.
func signed(t testing.TB, r *drill.Report) ([]byte, *tlog.Policy) {
	t.Helper()
	skey, vkey, err := tlog.GenerateAuthorityKey(tlog.AuthorityKeyName(origin, r.Centre))
	if err != nil {
		t.Fatal(err)
	}
	raw, err := r.Sign(vkey, func(_ uint64, statement []byte) (string, error) { return tlog.SignStatement(skey, statement) })
	if err != nil {
		t.Fatal(err)
	}
	_, log, err := tlog.GenerateLogKey(origin)
	if err != nil {
		t.Fatal(err)
	}
	policy, err := tlog.NewPolicy(tlog.PolicySpec{
		Logs: []tlog.PolicyLog{{VKey: log}}, Quorum: tlog.QuorumNone, Authorities: []tlog.PolicyAuthority{{Code: r.Centre, VKey: vkey}},
	})
	if err != nil {
		t.Fatal(err)
	}
	return raw, policy
}

func TestReport(t *testing.T) {
	raw, policy := signed(t, example())
	r, err := drill.Verify(raw, policy)
	if err != nil || r.Result() != drill.Failed || r.Count(drill.Back) != 1 || len(r.Trials) != 3 {
		t.Fatalf("Verify = %+v, %v", r, err)
	}
	for i := range raw {
		forged := bytes.Clone(raw)
		forged[i] ^= 1
		for _, forged := range [][]byte{forged, raw[:i], slices.Delete(bytes.Clone(raw), i, i+1), slices.Insert(bytes.Clone(raw), i, ' ')} {
			if _, err := drill.Verify(forged, policy); !errors.Is(err, drill.ErrForm) && !errors.Is(err, drill.ErrSignature) {
				t.Fatalf("changed at byte %d: Verify = %v; want a refusal", i, err)
			}
		}
	}
	if _, other := signed(t, example()); !errors.Is(second(drill.Verify(raw, other)), drill.ErrSignature) {
		t.Error("a report is good under a policy that does not have its key")
	}
}

func second[T any](_ T, err error) error { return err }

func TestReportThatContradictsItself(t *testing.T) {
	for name, change := range map[string]func(*drill.Report){
		"no trial":                         func(r *drill.Report) { r.Trials = nil },
		"back, and lacking something":      func(r *drill.Report) { r.Trials[0].Cause = drill.Absent },
		"failed for no cause":              func(r *drill.Report) { r.Trials[1].Cause = "" },
		"silence that counts as a failure": func(r *drill.Report) { r.Trials[1].Cause = drill.Silent },
		"ended before it began":            func(r *drill.Report) { r.Ended = r.Began.Add(-time.Second) },
		"no seed":                          func(r *drill.Report) { r.Seed = nil },
		"another kind's figures":           func(r *drill.Report) { r.Split = &drill.Split{} },
		"another time zone":                func(r *drill.Report) { r.Began = r.Began.In(time.FixedZone("", 3600)) },
	} {
		r := example()
		change(r)
		if _, err := r.Sign("", func(uint64, []byte) (string, error) { return "", nil }); !errors.Is(err, drill.ErrForm) {
			t.Errorf("%s: Sign = %v; want ErrForm", name, err)
		}
	}
}

// No figure is met that was not measured.
func TestAgainst(t *testing.T) {
	back := func(repository string, millis int64) drill.Trial {
		return drill.Trial{Repository: repository, Result: drill.Back, Millis: millis}
	}
	none := func(result drill.Result, cause drill.Cause) drill.Trial {
		return drill.Trial{Repository: "b", Result: result, Cause: cause}
	}
	const minute = 60 * 1000
	for _, tt := range []struct {
		name     string
		exposed  *drill.Exposure
		whole    bool
		trials   []drill.Trial
		rpo, rto string // of grades 1 to 6: + met, - not met, ? not measured
	}{
		{name: "one record of each holder",
			trials: []drill.Trial{back("a", 1)}, exposed: &drill.Exposure{Backups: 3, Millis: 40 * minute}, rpo: "++++--", rto: "??????"},
		{name: "a copy that fails refutes its receipts",
			trials: []drill.Trial{none(drill.Failed, drill.Absent)}, exposed: &drill.Exposure{Backups: 3, Millis: 1}, rpo: "------", rto: "??????"},
		{name: "nothing was registered",
			trials: []drill.Trial{back("a", 1)}, exposed: &drill.Exposure{}, rpo: "??????", rto: "??????"},
		{name: "all data, quick at one holder",
			whole: true, trials: []drill.Trial{back("a", 500*minute), back("a", 2*minute), back("b", 9*minute)}, rpo: "??????", rto: "+++++-"},
		{name: "all data within minutes",
			whole: true, trials: []drill.Trial{back("a", 2*minute), none(drill.Failed, drill.Differs), back("b", minute)}, rpo: "??????", rto: "++++++"},
		{name: "a repository that came from nobody",
			whole: true, trials: []drill.Trial{back("a", 1), none(drill.Failed, drill.Absent)}, rpo: "??????", rto: "------"},
		{name: "one that nobody holds",
			whole: true, trials: []drill.Trial{back("a", 1), none(drill.NotRun, drill.NoCopy)}, rpo: "??????", rto: "------"},
		{name: "one whose holder was silent",
			whole: true, trials: []drill.Trial{back("a", 1), none(drill.NotRun, drill.Silent)}, rpo: "??????", rto: "??????"},
	} {
		r := &drill.Report{Kind: drill.Copies, Whole: tt.whole, Exposed: tt.exposed, Trials: tt.trials}
		var rpo, rto string
		sign := map[drill.Verdict]string{drill.Met: "+", drill.NotMet: "-", drill.NotMeasured: "?"}
		for _, g := range drill.Grades() {
			a, b := r.Against(g)
			rpo, rto = rpo+sign[a], rto+sign[b]
		}
		if rpo != tt.rpo || rto != tt.rto {
			t.Errorf("%s: RPO %s, RTO %s; want %s, %s", tt.name, rpo, rto, tt.rpo, tt.rto)
		}
	}
}

func TestPages(t *testing.T) {
	for name, r := range map[string]*drill.Report{"copies": example(), "keys": keysExample()} {
		for _, lang := range []string{"zh-CN", "en"} {
			var b bytes.Buffer
			if err := drill.Render(&b, []byte("the file"), r, "杭州市上城区", lang); err != nil {
				t.Fatal(err)
			}
			golden := filepath.Join("testdata", name+"-"+lang+".html")
			if *update {
				if err := os.WriteFile(golden, b.Bytes(), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(golden)
			if err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(b.Bytes(), want) {
				t.Errorf("the page differs from %s; go test ./registry/papers/drill -update writes it anew, look at it in a browser", golden)
			}
			if strings.Contains(b.String(), "ZgotmplZ") {
				t.Errorf("%s: the template lets something into a place where it may not stand", golden)
			}
		}
	}
	if err := drill.Render(&bytes.Buffer{}, nil, example(), "", "fr"); err == nil {
		t.Error("a page in French")
	}
}

func FuzzParse(f *testing.F) {
	raw, _ := signed(f, example())
	f.Add(raw)
	keys, _ := signed(f, keysExample())
	f.Add(keys)
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := drill.Parse(b)
		if err != nil {
			if !errors.Is(err, drill.ErrForm) {
				t.Fatalf("Parse = %v; want ErrForm", err)
			}
			return
		}
		for _, g := range drill.Grades() {
			r.Against(g)
		}
		if err := drill.Render(&bytes.Buffer{}, b, r, "", ""); err != nil {
			t.Fatal(err)
		}
	})
}
