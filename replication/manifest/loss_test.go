package manifest

import (
	"bytes"
	"errors"
	"reflect"
	"strings"
	"testing"

	"dengbei/chunkstore/digest"
)

func testNote() LossNote {
	return LossNote{After: digest.Of([]byte("3")), Skipped: []digest.Digest{digest.Of([]byte("2"))}, Lost: []string{"data/" + digest.Of(nil).Hex()}}
}

func TestLossNoteHasOneSpelling(t *testing.T) {
	text := string(testNote().Encode())
	if got, err := ParseLossNote([]byte(text)); err != nil || !reflect.DeepEqual(got, testNote()) {
		t.Errorf("ParseLossNote = %+v, %v; want what was written", got, err)
	}

	for _, other := range []string{"", text + "\n", strings.TrimSuffix(text, "\n"), strings.Replace(text, "lost ", "gone ", 1), text + "lost ../x\n"} {
		if _, err := ParseLossNote([]byte(other)); !errors.Is(err, ErrSyntax) {
			t.Errorf("ParseLossNote(%q) = %v; want ErrSyntax", other, err)
		}
	}
}

func FuzzParseLossNote(f *testing.F) {
	f.Add(testNote().Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		if n, err := ParseLossNote(b); err == nil && !bytes.Equal(n.Encode(), b) {
			t.Errorf("%q is read as %+v", b, n)
		}
	})
}
