package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// Compared is one table when it was dumped and after it was loaded again. On the side where there is none, nothing is set.
type Compared struct {
	Name     string `json:"name"`
	Dumped   Table  `json:"dumped"`
	Reloaded Table  `json:"reloaded"`
}

// Equal reports whether all its rows are there, and no other.
func (c Compared) Equal() bool { return c.Dumped == c.Reloaded }

// ErrNotEmpty is returned for a database that holds something already.
var ErrNotEmpty = errors.New("the database is not empty")

// ErrLoad is returned when the database answered and was empty, but loading the dump failed.
var ErrLoad = errors.New("the dump does not load")

// ReadDatabase reads the descriptor in a folder that the agent made.
func ReadDatabase(folder string) (*Database, error) {
	b, err := os.ReadFile(filepath.Join(folder, DescriptorName))
	if err != nil {
		return nil, err
	}
	var d Database
	if err := json.Unmarshal(b, &d); err != nil {
		return nil, fmt.Errorf("%s in %s: %w", DescriptorName, folder, err)
	}
	if d.Format != descriptorFormat && d.Format != descriptorFormat1 || !filepath.IsLocal(d.Dump) {
		return nil, fmt.Errorf("%s in %s is no descriptor of a database that this release reads", DescriptorName, folder)
	}
	return &d, nil
}

// Reload loads the dump in folder into an empty database and compares every table with the descriptor. PostgreSQL's owners and
// privileges are not loaded, because the roles may differ. The dump's SQL runs on the server with the rights of the account; no client
// command in it runs.
func Reload(ctx context.Context, folder string, into Job) ([]Compared, error) {
	d, err := ReadDatabase(folder)
	if err != nil {
		return nil, err
	}
	dump, err := filepath.Abs(filepath.Join(folder, d.Dump)) // a name that begins with "-" must not become an option
	if err != nil {
		return nil, err
	}
	var now []Table
	switch {
	case d.System == "postgresql" && into.Postgres != nil:
		now, err = into.Postgres.reload(ctx, d, dump)
	case d.System == "mysql" && into.MySQL != nil:
		now, err = into.MySQL.reload(ctx, d, dump)
	default:
		return nil, fmt.Errorf("the dump in %s is of %s: name a database of that system", folder, d.System)
	}
	if err != nil {
		return nil, err
	}
	return compare(d.Tables, now), nil
}

// compare puts the tables of two lists side by side.
func compare(before, after []Table) []Compared {
	var out []Compared
	left := map[string][]Table{} // names of the first format may repeat: see [postgresName]
	for _, t := range after {
		left[t.Name] = append(left[t.Name], t)
	}
	for _, t := range before {
		c := Compared{Name: t.Name, Dumped: t}
		if same := left[t.Name]; len(same) > 0 {
			i := max(slices.Index(same, t), 0)
			c.Reloaded = same[i]
			left[t.Name] = slices.Delete(same, i, i+1)
		}
		out = append(out, c)
	}
	for _, t := range after {
		if slices.Contains(left[t.Name], t) {
			out = append(out, Compared{Name: t.Name, Reloaded: t})
		}
	}
	return out
}
