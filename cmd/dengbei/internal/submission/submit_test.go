package submission

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
)

// TestReceiptIsKept: a centre that was recovered answers without a receipt, and the registrant's file has the only one.
func TestReceiptIsKept(t *testing.T) {
	path := filepath.Join(t.TempDir(), "receipt.json")
	var notes bytes.Buffer
	a := &cli.App{Console: &term.Console{Err: &notes}}
	if err := writeReceipt(a, path, receiptOf(&nodepb.Receipt{Submission: "first", Signature: []byte("signed")})); err != nil {
		t.Fatal(err)
	}
	first, err := os.ReadFile(path)
	if err != nil || !strings.Contains(string(first), "first") || notes.Len() > 0 {
		t.Fatalf("the file has %q, %v, noted %q", first, err, &notes)
	}
	if err := writeReceipt(a, path, receiptOf(nil)); err != nil {
		t.Fatal(err)
	}
	if got, err := os.ReadFile(path); !bytes.Equal(got, first) {
		t.Errorf("the file has %q, %v; want the receipt that was there", got, err)
	}
	if !strings.Contains(notes.String(), path) {
		t.Errorf("noted %q; want that nothing was written", &notes)
	}
}
