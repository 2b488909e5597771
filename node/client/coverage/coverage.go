// Package coverage reads the targets that an authority has to reach, and says how far it is, for the node, the command line and the console alike.
package coverage

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"dengbei/node/internal/host/beijing"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

// Example is a file of targets.
const Example = `targets:
  - name: 进馆单位登记备份
    area: 330100
    by: 2027-12-31
    percent: 30
    units: 1240
`

// maxBytes bounds a file of targets.
const maxBytes = 1 << 20

// Read returns the targets in a file.
func Read(path string) ([]*nodepb.Target, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read targets: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxBytes+1))
	if err != nil {
		return nil, fmt.Errorf("read targets: %w", err)
	}
	all, err := parse(text)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrInvalid, path, err)
	}
	return all, nil
}

func parse(text []byte) (all []*nodepb.Target, _ error) {
	if len(text) > maxBytes {
		return nil, fmt.Errorf("longer than %d bytes", maxBytes)
	}
	var raw map[string]any
	if err := yaml.Unmarshal(text, &raw); err != nil {
		return nil, message.ExplainYAML(err)
	}
	plain, err := json.Marshal(raw)
	if err != nil {
		return nil, err
	}
	var file struct {
		Targets []struct {
			Name, By string
			Area     json.Number
			Percent  float64
			Units    uint64
		}
	}
	dec := json.NewDecoder(bytes.NewReader(plain))
	dec.DisallowUnknownFields()
	if err := dec.Decode(&file); err != nil {
		return nil, err
	}
	if len(file.Targets) == 0 {
		return nil, errors.New("names no targets")
	}
	for i, t := range file.Targets {
		target, err := NewTarget(t.Name, t.Area.String(), t.By, t.Percent, t.Units)
		if err != nil {
			return nil, fmt.Errorf("target %d: %w", i+1, err)
		}
		all = append(all, target)
	}
	return all, nil
}

// NewTarget checks the parts of a target.
func NewTarget(name, area, by string, percent float64, units uint64) (*nodepb.Target, error) {
	if name == "" || area == "" || by == "" || !(percent > 0 && percent <= 100) {
		return nil, errors.New("want name, area, by, and a percent from 0 to 100")
	}
	by, _, _ = strings.Cut(by, "T") // a day without quotes is an instant to YAML
	day, err := time.ParseInLocation(time.DateOnly, by, beijing.Zone)
	if err != nil {
		return nil, fmt.Errorf("%q: by %q: want a day as 2026-01-31", name, by)
	}
	return &nodepb.Target{Name: name, Area: area, By: by, UntilMillis: day.AddDate(0, 0, 1).UnixMilli(), Percent: percent, Units: units}, nil
}

// Standing is what was reached of a target.
type Standing struct {
	Name    string  `json:"name"`
	Area    string  `json:"area"`
	By      string  `json:"by"`
	Units   uint64  `json:"units_registered"`
	InScope uint64  `json:"units_in_scope"`
	Percent float64 `json:"percent"`
	Target  float64 `json:"target_percent"`
	State   string  `json:"state"` // reached, open or missed; empty where no percent is wanted
}

// Of compares the coverage in a target with what it wants.
func Of(t *nodepb.Target, now time.Time) Standing {
	s := Standing{Name: t.GetName(), Area: t.GetArea(), By: t.GetBy(), Target: t.GetPercent(),
		Units: t.GetCoverage().GetUnits(), InScope: cmp.Or(t.GetUnits(), t.GetCoverage().GetInScope())}
	if s.InScope > 0 {
		s.Percent = 100 * float64(s.Units) / float64(s.InScope)
	}
	switch {
	case s.Target == 0:
	case s.Percent >= s.Target:
		s.State = "reached"
	case now.UnixMilli() >= t.GetUntilMillis():
		s.State = "missed"
	default:
		s.State = "open"
	}
	return s
}
