package fournature

import (
	"strings"
	"testing"
)

func TestATextMayBeginLikeABinaryFormat(t *testing.T) {
	for _, tt := range []struct{ name, content, id, codes string }{
		{"a.txt", "MZ-2024-017 民政局低保名单\r\n", "x-fmt/111", ""},
		{"a.txt", "SPD 系统导出说明\n", "x-fmt/111", ""},
		{"a.txt", "MZ\x90\x00\x03\x00\x00\x00", "x-fmt/409", "format_extension"},
		{"a.pdf", "MZ-2024-017 民政局低保名单\r\n", "x-fmt/409", "format_extension"},
		{"a.txt", `{\rtf1\ansi 通知}`, "fmt/45", "format_extension"},
	} {
		if id, codes := recogniseAs(t, tt.name, []byte(tt.content)); id != tt.id || strings.Join(codes, " ") != tt.codes {
			t.Errorf("%s with %q is %s with %q; want %s with %q", tt.name, tt.content, id, codes, tt.id, tt.codes)
		}
	}
}
