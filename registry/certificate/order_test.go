package certificate_test

import (
	"bytes"
	"errors"
	"testing"

	"dengbei/registry/certificate"
	"dengbei/registry/tlog"
)

// goldenOrder destroys the first file of the golden bag.
func goldenOrder(t testing.TB, n *network) (certificate.Order, *certificate.Verified) {
	v, err := certificate.Verify(mustBuild(t, goldenBag(t, n)), n.policy(t))
	if err != nil {
		t.Fatal(err)
	}
	manifest, _ := v.Value(tlog.FieldManifestSHA256)
	return certificate.Order{Origin: v.Origin, Number: v.Number, Position: v.Seq, ManifestSHA256: manifest, Lines: [][2]int{{1, 1}},
		Destructions: []certificate.Destruction{{Appraisal: "0123", At: "2037-01-04T10:00:00.000+08:00", Items: []uint32{1}}}}, v
}

func TestOrderHoldsForItsRecordAlone(t *testing.T) {
	n := newNetwork(t, 1, 1)
	order, v := goldenOrder(t, n)
	raw, policy := order.Encode(n.sign(t, order.Statement())), n.policy(t)
	checkGolden(t, "order.txt", raw)
	if _, err := certificate.VerifyOrder(raw, policy, v); err != nil {
		t.Fatal(err)
	}
	refused := func(what string, raw []byte, policy *tlog.Policy) {
		t.Helper()
		if _, err := certificate.VerifyOrder(raw, policy, v); !errors.Is(err, certificate.ErrRefused) {
			t.Errorf("%s: %v", what, err)
		}
	}
	for i := range raw {
		changed := bytes.Clone(raw)
		changed[i] ^= 1
		refused("a changed byte", changed, policy)
	}
	for what, change := range map[string]func(*certificate.Order){
		"another log":      func(o *certificate.Order) { o.Origin += "x" },
		"another record":   func(o *certificate.Order) { o.Number = "330102-2026-000001-8" },
		"another position": func(o *certificate.Order) { o.Position++ },
		"other files":      func(o *certificate.Order) { o.ManifestSHA256 = "00" },
	} {
		other := order
		change(&other)
		refused(what, other.Encode(n.sign(t, other.Statement())), policy)
	}
	spec := n.spec()
	_, next := namedKeys(netOrigin+"/330102/authority", "2040 ")
	foreign, foreignKey := namedKeys(netOrigin+"/330105/authority", "2026 ")
	spec.Authorities = append(spec.Authorities, tlog.PolicyAuthority{Code: "330102", VKey: next, From: v.Seq + 100}, tlog.PolicyAuthority{Code: "330105", VKey: foreignKey})
	refused("a retired key", raw, mustPolicy(t, spec))
	statement := tlog.ClosureStatement(netOrigin, "330102", "330105", "00")
	offer := n.sign(t, statement)
	n.authority = foreign
	refused("another authority", order.Encode(n.sign(t, order.Statement())), mustPolicy(t, spec))

	last := len(spec.Authorities) - 1
	spec.Authorities = append(spec.Authorities[:last-1], spec.Authorities[last]) // the first key is not retired
	order.Handovers = []certificate.Handover{{Successor: "330105", Terms: "00", Signature: n.sign(t, statement)}}
	refused("a handover that only the successor signed", order.Encode(n.sign(t, order.Statement())), mustPolicy(t, spec))
	order.Handovers[0].Signature = offer
	if _, err := certificate.VerifyOrder(order.Encode(n.sign(t, order.Statement())), mustPolicy(t, spec), v); err != nil {
		t.Errorf("the order of a successor: %v", err)
	}
}

func FuzzVerifyOrder(f *testing.F) {
	n := newNetwork(f, 1, 1)
	order, v := goldenOrder(f, n)
	raw, policy := order.Encode(n.sign(f, order.Statement())), n.policy(f)
	f.Add(raw)
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, err := certificate.VerifyOrder(data, policy, v); err == nil && !bytes.Equal(data, raw) {
			t.Fatalf("%q holds", data)
		}
	})
}
