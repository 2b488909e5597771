package logbook

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
)

// ReasonTurnedBack is that of the first entry after [Book.Continue], which accounts for the gap before it.
const ReasonTurnedBack = "TURNED_BACK"

// CheckFiles follows the hash chain through the files of a logbook, which may be in use. The error matches [ErrMalformed] and names the
// first file where it breaks.
func CheckFiles(ctx context.Context, dir, serverID string) error {
	all, err := segments(dir)
	if err != nil {
		return err
	}
	end := origin(serverID)
	for i, first := range all {
		if err := ctx.Err(); err != nil {
			return err
		}
		path := filepath.Join(dir, segmentName(first))
		data, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if i == len(all)-1 { // its last line may be half written
			data = data[:bytes.LastIndexByte(data, '\n')+1]
		}
		for line := range bytes.Lines(data) {
			e, body, at, err := parse(bytes.TrimSuffix(line, []byte("\n")))
			if err != nil || end.next(body) != at && (e.Number != first || first <= end.Entries+1 || e.Reason != ReasonTurnedBack) {
				return fmt.Errorf("%s: entry %d is changed or missing: %w", path, end.Entries+1, ErrMalformed)
			}
			end = at
		}
	}
	return nil
}
