package carrier

import (
	"os"
	"slices"
	"strings"

	"dengbei/chunkstore/digest"
	"dengbei/replication/manifest"
)

// lossNote returns the note that a manifest adds, if it is that of a loss and the note was joined.
func (j *Join) lossNote(d manifest.Document) (manifest.LossNote, bool) {
	for _, f := range d.Added {
		if d.Snapshot != "" || !strings.HasPrefix(f.Name, documents) || f.SizeBytes > manifest.MaxDocumentBytes {
			continue
		}

		text, _ := os.ReadFile(j.path(d.Repository, f.Name)) // without the note, its files count as missing
		if note, err := manifest.ParseLossNote(text); err == nil && digest.Of(text) == f.SHA256 {
			return note, true
		}
	}
	return manifest.LossNote{}, false
}

// lostAfter returns the files that the newest loss among some manifests names.
func (j *Join) lostAfter(docs []manifest.Document) []string {
	for _, d := range slices.Backward(docs) {
		if note, ok := j.lossNote(d); ok {
			return note.Lost
		}
	}
	return nil
}

// length counts the manifests of a chain with those that its losses have skipped. So it is longer than the skipped ones, which an older
// carrier may have.
func (j *Join) length(docs []manifest.Document) int {
	n := len(docs)
	for _, d := range docs {
		note, _ := j.lossNote(d)
		n += len(note.Skipped)
	}
	return n
}
