package certificate_test

import (
	"crypto/sha256"
	"encoding/hex"
	"path/filepath"
	"reflect"
	"testing"

	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

// The programs' tests verify and print this bundle too.
func TestGoldenBundleOfADump(t *testing.T) {
	const report = `{"items":[{"id":"2-7","findings":[{"code":"dump_unchecked","record":0,"path":"night/社保库.bak"},` +
		`{"code":"dump_cut","record":1,"path":"other.sql"}]}]}` + "\n"
	n, sum := newNetwork(t, 5, 3), sha256.Sum256([]byte(report))
	values := n.record(t, nil, nil, 1, 1)
	values[tlog.FieldReport] = hex.EncodeToString(sum[:])
	n.decide(t, &values)
	raw := mustBuild(t, n.register(t, values))
	checkGolden(t, "dump/certificate.tlog-proof", raw)
	checkGolden(t, "dump/"+certificate.EvidenceReport, []byte(report))

	v, err := certificate.Verify(raw, n.policy(t))
	if err != nil {
		t.Fatal(err)
	}
	want := []certificate.Caveat{{Code: "dump_unchecked", Names: []string{"社保库.bak"}, Count: 1}}
	if got := certificate.CaveatsBeside(filepath.Join("testdata", "dump", "certificate.tlog-proof"), v); !reflect.DeepEqual(got, want) {
		t.Errorf("CaveatsBeside = %+v; want %+v", got, want)
	}
}
