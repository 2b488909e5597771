package cases

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// Counts is how the cases of a job stand.
type Counts struct {
	Waiting     int `json:"waiting"`     // at the agent, or for the centre's decision
	Registered  int `json:"registered"`  // versions with a proof
	Unsafe      int `json:"unsafe"`      // of these, that no other centre has yet
	Undelivered int `json:"undelivered"` // outcomes that the callback has not taken
	Failing     int `json:"failing"`     // of these, that it has failed to take several times
	Overdue     int `json:"overdue"`     // of those that wait, that have not left the agent in time

	Returned []string `json:"returned"` // IDs of the first cases that wait for a correction
}

// failingAfter is how many failed calls take longer than a server's restart.
const failingAfter = 8

const maxNamed = 100

// Count reads the store in dir beside a running agent. A case is overdue if it arrived before a time.
func Count(dir string, hasCallback bool, overdueBefore time.Time) (n Counts, _ error) {
	if _, err := os.Stat(filepath.Join(dir, databaseName)); errors.Is(err, fs.ErrNotExist) {
		return n, nil
	}
	s, err := open(dir, "mode=ro")
	if err != nil {
		return n, err
	}
	defer s.Close()

	err = s.db.QueryRow(`SELECT
		count(*) FILTER (WHERE state IN (?1, ?2)), count(*) FILTER (WHERE state = ?3), count(*) FILTER (WHERE state = ?3 AND NOT safe),
		count(*) FILTER (WHERE ?4 AND delivered < revision), count(*) FILTER (WHERE ?4 AND delivered < revision AND failures >= ?5),
		count(*) FILTER (WHERE state = ?1 AND version = 1 AND received_millis < ?6)
		FROM cases`, Stored, Submitted, Registered, hasCallback, failingAfter, overdueBefore.UnixMilli(),
	).Scan(&n.Waiting, &n.Registered, &n.Unsafe, &n.Undelivered, &n.Failing, &n.Overdue)
	if err != nil {
		return n, err
	}

	returned, err := s.list("state = ? AND NOT "+hasLaterVersion+" ORDER BY serial LIMIT ?", Returned, maxNamed)
	for _, c := range returned {
		n.Returned = append(n.Returned, c.ID)
	}
	return n, err
}
