package registry

import (
	"errors"
	"testing"

	"filippo.io/age"

	"dengbei/registry/registrypb"
)

// testRetirement replaces the sealing key of 330102-2, as an authority signs it.
func testRetirement(by, retired, next string) *registrypb.RetireKeys {
	c := &registrypb.RetireKeys{Code: shangcheng, Serial: 2, RetiredRecipient: retired, SealingRecipient: next}
	c.Signature = sayAs(by, RetirementStatement(testOrigin, c))
	return c
}

func TestRetireKeys(t *testing.T) {
	l, altered := newLog(t, testNetwork()...), testRetirement(shangcheng, "a", "b")
	altered.SealingRecipient = "c"
	if level := levelOf(cmd(started, altered)); level != 6 {
		t.Errorf("a retirement has level %d, want 6", level)
	}
	enrolled := must(l.s.Member(shangcheng))(t).GetSealingRecipient()
	for _, tt := range []struct {
		name string
		give *registrypb.RetireKeys
		want error
		key  string
	}{
		{"the first", testRetirement(shangcheng, enrolled, "a"), nil, "a"},
		{"again after a lost reply", testRetirement(shangcheng, enrolled, "a"), nil, "a"},
		{"by another authority", testRetirement(hangzhou, "a", "b"), ErrSignature, "a"},
		{"altered by the leader", altered, ErrSignature, "a"},
		{"the second", testRetirement(shangcheng, "a", "b"), nil, "b"},
		{"one that was overtaken", testRetirement(shangcheng, "a", "c"), ErrMalformed, "b"},
		{"back to a retired key", testRetirement(shangcheng, "b", "a"), ErrKeyTaken, "b"},
	} {
		err := l.apply(cmd(started, tt.give))[0].Err()
		if got := must(l.s.Member(shangcheng))(t).GetSealingRecipient(); !errors.Is(err, tt.want) || got != tt.key {
			t.Errorf("%s: %v, key %s; want %v, key %s", tt.name, err, got, tt.want, tt.key)
		}
	}
}

func TestOnlyAUsableSealingKeyIsAdmitted(t *testing.T) {
	const zeroPoint = "age1qqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqqq5cu47z"
	//lint:ignore SA1019 the released formats have X25519 keys
	must(age.ParseX25519Recipient(zeroPoint))(t)
	//lint:ignore SA1019 the released formats have X25519 keys
	usable := must(age.GenerateX25519Identity())(t).Recipient().String()
	for key, want := range map[string]error{usable: nil, "age1x": ErrMalformed, zeroPoint: ErrMalformed} {
		if err := admitRetirement(testRetirement(shangcheng, "a", key)); !errors.Is(err, want) {
			t.Errorf("%s: %v; want %v", key, err, want)
		}
	}
}
