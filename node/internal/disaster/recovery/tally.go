package recovery

import (
	"maps"
	"slices"
	"sync"
	"time"

	"dengbei/node/nodepb"
)

// saveTallyEvery bounds what a kill takes from the report. The files themselves stay.
const saveTallyEvery = 2 * time.Second

// tally is what all attempts of a recovery have done. A later attempt finds the files present, and could not tell where they came from.
type tally struct {
	Sources      map[string]amount `json:"sources,omitempty"`      // by server ID, or by carrier
	Repositories map[string]amount `json:"repositories,omitempty"` // by ID: what their manifests name
	Damaged      []damagedFile     `json:"damaged,omitempty"`
	Seconds      float64           `json:"seconds,omitempty"` // that the attempts have run
	BackAt       time.Time         `json:"back_at,omitzero"`  // when the records were back; zero until then
}

type amount struct {
	Files uint64 `json:"files"`
	Bytes uint64 `json:"bytes"`
}

// damagedFile is a file of a repository, and who delivered it damaged.
type damagedFile struct {
	File   string `json:"file"`
	Source string `json:"source"`
}

func (t tally) clone() tally {
	c := t
	c.Sources, c.Repositories, c.Damaged = map[string]amount{}, map[string]amount{}, slices.Clone(t.Damaged)
	maps.Copy(c.Sources, t.Sources)
	maps.Copy(c.Repositories, t.Repositories)
	return c
}

// fill enters the tally into a report.
func (t tally) fill(report *nodepb.RecoveryReport) {
	report.Seconds = t.Seconds
	for _, id := range slices.Sorted(maps.Keys(t.Sources)) {
		report.Sources = append(report.Sources, &nodepb.RecoverySource{ServerId: id, Files: t.Sources[id].Files, SizeBytes: t.Sources[id].Bytes})
	}
	for _, a := range t.Repositories {
		report.RepositoryFiles += a.Files
		report.RepositoryBytes += a.Bytes
	}
	for _, d := range t.Damaged {
		report.Damaged = append(report.Damaged, &nodepb.Healed{File: d.File, Source: d.Source})
	}
}

// counter adds one attempt to a tally. It is safe for concurrent use.
type counter struct {
	save func(tally) // nil for a session that has no later attempts

	mu      sync.Mutex // guards the rest, held while the tally is saved
	tally   tally
	blamed  map[damagedFile]bool
	timedTo time.Time // up to when the tally has this attempt's time
}

func newCounter(before tally, save func(tally)) *counter {
	c := &counter{save: save, tally: before.clone(), blamed: map[damagedFile]bool{}, timedTo: time.Now()}
	for _, d := range before.Damaged {
		c.blamed[d] = true
	}
	return c
}

// fetched counts a file. The records are not back while files still come.
func (c *counter) fetched(source string, sizeBytes int64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	before := c.tally.Sources[source]
	c.tally.Sources[source] = amount{Files: before.Files + 1, Bytes: before.Bytes + uint64(sizeBytes)}
	c.tally.BackAt = time.Time{}

	if before.Files == 0 || time.Since(c.timedTo) >= saveTallyEvery {
		c.flushLocked()
	}
}

// blame lists a damaged file once, although one that nobody has in good order is asked for again.
func (c *counter) blame(file, source string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if d := (damagedFile{file, source}); !c.blamed[d] {
		c.blamed[d] = true
		c.tally.Damaged = append(c.tally.Damaged, d)
	}
}

// expect notes what belongs into a repository.
func (c *counter) expect(repository string, a amount) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tally.Repositories[repository] = a
}

// flush saves the tally.
func (c *counter) flush() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.flushLocked()
}

// back ends the recovery's time, unless an earlier attempt has, and returns the tally.
func (c *counter) back() tally {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.addTime()
	if c.tally.BackAt.IsZero() {
		c.tally.BackAt = c.timedTo
	}
	c.flushLocked()
	return c.tally.clone()
}

func (c *counter) flushLocked() {
	c.addTime()
	if c.save != nil {
		c.save(c.tally.clone())
	}
}

// addTime leaves out an attempt that only compares the records again, for somebody who asks for the report.
func (c *counter) addTime() {
	now := time.Now()
	if c.tally.BackAt.IsZero() {
		c.tally.Seconds += now.Sub(c.timedTo).Seconds()
	}
	c.timedTo = now
}
