package call

import "testing"

func TestClipCutsNoCharacter(t *testing.T) {
	for text, want := range map[string]string{"": "", "退休": "退休", "退休审批": "退休…", "abcdefgh": "abcdefg…", "𠀀𠀀": "𠀀…"} {
		if got := Clip(text, 7); got != want {
			t.Errorf("Clip(%q, 7) = %q; want %q", text, got, want)
		}
	}
}
