package node

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/job"
	"dengbei/node/nodepb"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// journal keeps what happened to this centre's registered records until the registry has it. Most restores happen when
// something is broken, so an event is a durable file first; it is removed once it is registered.
type journal struct {
	dir    string
	centre string
	ledger *ledger
	seal   func(hiddenValues) ([]byte, error)
	log    *slog.Logger
	wake   chan struct{}
}

// Sealed fields of an event.
const (
	eventBy   = "by"
	eventNote = "note"

	eventCarrier   = "carrier"   // a carrier.Report in JSON
	eventSignature = "signature" // the centre's, under that report: see carrierStatement
)

// nobody stands in an event for who did it, if the node has by itself.
const nobody = "system"

const (
	eventsAtOnce = 64
	maxEvents    = 1000 // in one answer
)

func newJournal(dir, centre string, l *ledger, seal func(hiddenValues) ([]byte, error), log *slog.Logger) *journal {
	return &journal{dir: dir, centre: centre, ledger: l, seal: seal, log: log, wake: make(chan struct{}, 1)}
}

// aboutRecord begins an event of one record.
func aboutRecord(r *registrypb.Record) *registrypb.Event { return &registrypb.Event{Seq: r.GetSeq()} }

// aboutRepository begins an event of everything in a repository up to a manifest.
func aboutRepository(m *registrypb.Manifest) *registrypb.Event {
	return &registrypb.Event{Repository: m.GetRepository(), ManifestSequence: m.GetSequence()}
}

// Note keeps an event. It happened whether it can be kept or not, so there is nothing for the caller to undo: a failure goes to
// the log.
func (j *journal) Note(kind life.Event, about *registrypb.Event, by, note string) {
	if err := j.keep(kind, about, by, note); err != nil {
		j.log.Error("an event of a record is not kept", "event", string(kind), "centre", j.centre, "seq", about.GetSeq(), "repository", about.GetRepository(), "err", err)
		return
	}
	select {
	case j.wake <- struct{}{}:
	default:
	}
}

// fill gives an event everything but what it is about. One that may come again has its ID and its time already.
func (j *journal) fill(e *registrypb.Event, kind life.Event, fields map[string]string) (err error) {
	e.Kind, e.Centre = string(kind), j.centre
	if e.GetId() == nil {
		e.Id, e.AtMillis = make([]byte, 16), time.Now().UnixMilli()
		rand.Read(e.Id)
	}
	e.Sealed, err = j.seal(hiddenValues{Fields: fields})
	return err
}

func (j *journal) keep(kind life.Event, e *registrypb.Event, by, note string) error {
	if err := j.fill(e, kind, map[string]string{eventBy: by, eventNote: note}); err != nil {
		return err
	}
	b, err := proto.Marshal(e)
	if err != nil {
		return fmt.Errorf("encode event: %w", err)
	}
	return writeDurable(filepath.Join(j.dir, fmt.Sprintf("%015d-%s", e.GetAtMillis(), hex.EncodeToString(e.GetId()))), b)
}

// Names of the two halves of a restore end so, and sort in this order.
const (
	restoreBegan = ".restore-1"
	restoreEnded = ".restore-2"
)

func restoreName(r *registrypb.Restore, half string) string {
	return fmt.Sprintf("%015d-%s%s", r.GetBeganAtMillis(), hex.EncodeToString(r.GetId()), half)
}

// Restore keeps that a restore has begun or has ended. An error says that it is not kept: nothing may be given out then.
func (j *journal) Restore(r *registrypb.Restore) error {
	half := restoreBegan
	if r.GetEndedAtMillis() != 0 {
		half = restoreEnded
	}
	b, err := proto.Marshal(r)
	if err == nil {
		err = writeDurable(filepath.Join(j.dir, restoreName(r, half)), b)
	}
	if err != nil {
		return fmt.Errorf("restore %x: %w", r.GetId(), err)
	}
	select {
	case j.wake <- struct{}{}:
	default:
	}
	return nil
}

// Half returns one half of a restore that the registry may not have yet, or an error matching [fs.ErrNotExist].
func (j *journal) Half(id []byte, half string) (*registrypb.Restore, error) {
	found, err := filepath.Glob(filepath.Join(j.dir, "*-"+hex.EncodeToString(id)+half))
	if err != nil || len(found) == 0 {
		return nil, errors.Join(err, fs.ErrNotExist)
	}
	b, err := os.ReadFile(found[0])
	r := &registrypb.Restore{}
	if err == nil {
		err = proto.Unmarshal(b, r)
	}
	return r, err
}

// commandIn returns what a file of the journal is to register.
func commandIn(name string, b []byte) (*registrypb.Command, error) {
	if strings.HasSuffix(name, restoreBegan) || strings.HasSuffix(name, restoreEnded) {
		r := &registrypb.Restore{}
		return &registrypb.Command{Kind: &registrypb.Command_PutRestore{PutRestore: r}}, proto.Unmarshal(b, r)
	}
	e := &registrypb.Event{}
	return &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: e}}, proto.Unmarshal(b, e)
}

// job registers the events that are kept.
func (j *journal) job() job.Job {
	return job.Job{
		Name: "events", Changed: func() <-chan struct{} { return j.wake }, Retry: job.Backoff{First: 5 * time.Second},
		Failure: job.Warn("events of records wait for the registry"), Run: job.Batches(j.some),
	}
}

// some registers the oldest events and returns how many were there.
func (j *journal) some(ctx context.Context) (int, error) {
	entries, err := os.ReadDir(j.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("events: %w", err)
	}
	var paths []string
	var commands []*registrypb.Command
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".") { // left by a crash, or put aside
			continue
		}
		if len(paths) == eventsAtOnce {
			break
		}
		path := filepath.Join(j.dir, entry.Name())
		b, err := os.ReadFile(path)
		if err != nil {
			return 0, fmt.Errorf("event: %w", err)
		}
		command, err := commandIn(entry.Name(), b)
		if err != nil { // it must not hold up the others
			j.log.Error("an event of a record is damaged and put aside", "event", entry.Name(), "err", err)
			if err := os.Rename(path, filepath.Join(j.dir, ".damaged-"+entry.Name())); err != nil {
				return 0, fmt.Errorf("event: %w", err)
			}
			continue
		}
		paths = append(paths, path)
		commands = append(commands, command)
	}
	if len(paths) == 0 {
		return 0, nil
	}
	outcomes, err := j.ledger.Propose(ctx, commands...)
	if err != nil {
		return 0, err
	}
	for i, path := range paths {
		if err := outcomeError(outcomes[i]); err != nil {
			j.log.Error("the registry does not take an event", "event", filepath.Base(path), "err", err)
		}
		if err := os.Remove(path); err != nil {
			return 0, fmt.Errorf("event: %w", err)
		}
	}
	return len(paths), nil
}

// eventOf shows what k opens of an event.
func eventOf(k *keys, e *registrypb.Event) *nodepb.RecordEvent {
	out := &nodepb.RecordEvent{Kind: e.GetKind(), AtMillis: e.GetAtMillis(), Centre: e.GetCentre(), Repository: e.GetRepository()}
	hidden, err := k.openHidden(e.GetSealed())
	if err != nil {
		return out // others learn that it happened
	}
	out.By, out.Note = hidden.Fields[eventBy], hidden.Fields[eventNote]
	if e.GetKind() == string(life.Prepare) {
		out.By, out.Note = hidden.Fields[hiddenPreparedBy], hidden.Fields[hiddenReason]
	}
	return out
}
