package manifest

import (
	"bytes"
	"fmt"
	"strings"

	"dengbei/chunkstore/digest"
)

const lossHeader = "dengbei-loss/v1"

// LossNote is the document that the manifest of a loss adds. The set's root covers it, so a receipt says which files it leaves out,
// and programs without the registry can read that from carriers.
type LossNote struct {
	After   digest.Digest   // the newest manifest before the loss
	Skipped []digest.Digest // manifests that the chain leaves out from now on
	Lost    []string        // all files of the set that no centre has, ascending
}

// Encode returns the text of the note.
func (n LossNote) Encode() []byte {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s\nafter %s\n", lossHeader, dash(n.After))
	for _, d := range n.Skipped {
		fmt.Fprintf(&b, "skipped %s\n", d.Hex())
	}
	for _, name := range n.Lost {
		fmt.Fprintf(&b, "lost %s\n", name)
	}
	return b.Bytes()
}

// ParseLossNote reads what [LossNote.Encode] writes. Every refusal matches [ErrSyntax].
func ParseLossNote(b []byte) (LossNote, error) {
	if !bytes.HasPrefix(b, []byte(lossHeader+"\n")) {
		return LossNote{}, fmt.Errorf("%w: want %q", ErrSyntax, lossHeader)
	}

	var n LossNote
	for line := range strings.Lines(string(b[len(lossHeader)+1:])) {
		key, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		var d digest.Digest
		var err error
		switch key {
		case "after":
			n.After, err = parseHex(value)
		case "skipped":
			d, err = parseHex(value)
			n.Skipped = append(n.Skipped, d)
		default:
			_, err = ParseName(value)
			n.Lost = append(n.Lost, value)
		}
		if err != nil {
			return LossNote{}, fmt.Errorf("%w: line %q of a loss note", ErrSyntax, clip(line))
		}
	}

	if !bytes.Equal(n.Encode(), b) {
		return LossNote{}, fmt.Errorf("%w: a loss note in another spelling", ErrSyntax)
	}
	return n, nil
}

// Without returns s less the files of some names, for comparing a copy with. No manifest can continue the result.
func (s Set) Without(names []string) Set {
	c := changes{}
	for _, name := range names {
		_, gone := c[name]
		if f, ok := s.File(name); ok && !gone {
			c[name] = nil
			s.sizeBytes -= f.SizeBytes
		}
	}
	if len(c) > 0 {
		s.files, s.tip = s.files.with(c), digest.Digest{}
	}
	return s
}
