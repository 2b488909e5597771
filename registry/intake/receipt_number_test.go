package intake

import (
	"strings"
	"testing"
)

func TestReceiptNumber(t *testing.T) {
	for id, want := range map[string]string{"1dc674aef55": "0799-2724-2077", "000000000aa": "0000-0000-0000", "fffffffff00": "6871-9476-7350"} {
		number := ReceiptNumber(id)
		if prefix, ok := ReceiptPrefix(strings.NewReplacer("-", "\u3000", "7", "７").Replace(number)); number != want || !ok || prefix != id[:9] {
			t.Errorf("%s has %s, which gives %s, %t; want %s", id, number, prefix, ok, want)
		}
		for i, digit := range number {
			if _, ok := ReceiptPrefix(number[:i] + string('0'+(digit+1)%10) + number[i+1:]); ok {
				t.Errorf("%s is taken with a slip at %d", number, i)
			}
		}
	}
	for _, text := range []string{"", "0", "9999-9999-9991", "+000-0000-0000"} {
		if _, ok := ReceiptPrefix(text); ok {
			t.Errorf("%q is taken", text)
		}
	}
}
