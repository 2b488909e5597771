package ingest

import (
	"encoding/json"
	"os"
	"slices"

	"dengbei/chunkstore/digest"
	"dengbei/registry/intake"
)

// Scans is what OCR has read in files, by their SHA-256. It spares a later submission of the same files the reading, and holds no text
// but the marks. Nobody changes it.
type Scans map[digest.Digest][]scanResult

// rememberScans returns what the journal of a submission of one record has, but for failures, which are tried again.
func (d *Pipeline) rememberScans(id digest.Digest, record *intake.Record) Scans {
	lines, _ := os.ReadFile(d.journalPath(id)) // what is lacking is read again
	byPath := map[string][]scanResult{}
	for _, result := range parseJournal(lines) {
		if !slices.ContainsFunc(result.Scanned, func(p pageResult) bool { return !p.Read }) {
			byPath[result.Path] = append(byPath[result.Path], result)
		}
	}
	scans := Scans{}
	for _, f := range record.Files {
		if results := byPath[f.Path]; len(results) > len(scans[f.SHA256]) {
			scans[f.SHA256] = results
		}
	}
	return scans
}

// recallScans begins the journal of a submission of one record with what is known of its files.
func (d *Pipeline) recallScans(id digest.Digest, record *intake.Record, scans Scans) error {
	var lines []byte
	for _, f := range record.Files {
		for _, result := range scans[f.SHA256] {
			result.Path = f.Path
			line, err := json.Marshal(result)
			if err != nil {
				return err
			}
			lines = append(append(lines, '\n'), line...)
		}
	}
	if len(lines) == 0 {
		return nil
	}
	return os.WriteFile(d.journalPath(id), lines, 0o600)
}
