package ledger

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
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/job"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Outbox keeps what happened to this centre's registered records until the registry has it. Most restores happen when
// something is broken, so an event is a durable file first; it is removed once it is registered.
type Outbox struct {
	waits atomic.Bool // the job's last run has failed

	// AuditLog takes the single passes. It is set before the first; without it they become events.
	AuditLog func(logbook.Entry) error

	// Share gives the waiting restrictions to the members in reach. It is set before the node answers anybody, or never.
	Share func(context.Context)

	dir    string
	centre string
	ledger *Ledger
	seal   func(keyring.Hidden) ([]byte, error)
	log    *slog.Logger
	wake   chan struct{}

	registering chan struct{} // full while restrictions are registered

	mu      sync.Mutex        // guards the rest, held while its files are written
	kept    []keptRestriction // oldest first
	settled map[string]bool   // names of the restrictions that have ended in this run
}

// Sealed fields of an event.
const (
	EventBy   = "by"
	EventNote = "note"

	EventCarrier   = "carrier"   // a carrier.Report in JSON
	EventSignature = "signature" // the centre's, under that report: see carrierStatement
)

// SystemActor stands in an event for who did it, if the node has by itself.
const SystemActor = "system"

const (
	eventsAtOnce = 64
	MaxEvents    = 1000 // in one answer
)

// NewOutbox returns the outbox in dir. seal seals the fields of an event to those who may read them.
func NewOutbox(dir, centre string, l *Ledger, seal func(keyring.Hidden) ([]byte, error), log *slog.Logger) *Outbox {
	return &Outbox{dir: dir, centre: centre, ledger: l, seal: seal, log: log, wake: make(chan struct{}, 1), registering: make(chan struct{}, 1)}
}

// AboutRecord begins an event of one record.
func AboutRecord(r *registrypb.Record) *registrypb.Event { return &registrypb.Event{Seq: r.GetSeq()} }

// AboutRepository begins an event of everything in a repository up to a manifest.
func AboutRepository(m *registrypb.Manifest) *registrypb.Event {
	return &registrypb.Event{Repository: m.GetRepository(), ManifestSequence: m.GetSequence()}
}

// Note keeps an event. It happened whether it can be kept or not, so there is nothing for the caller to undo: a failure goes to
// the log.
func (j *Outbox) Note(kind life.Event, about *registrypb.Event, by, note string) {
	if err := j.fillAndKeep(kind, about, by, note); err != nil {
		j.log.Error(message.New("logged.event_unsaved").Text, "event", string(kind), "centre", j.centre, "seq", about.GetSeq(), "repository", about.GetRepository(), "err", err)
		return
	}
	j.wakeJob()
}

// Fill gives an event everything but what it is about. One that may come again has its ID and its time already.
func (j *Outbox) Fill(e *registrypb.Event, kind life.Event, fields map[string]string) (err error) {
	e.Kind, e.Centre = string(kind), j.centre
	if e.GetId() == nil {
		e.Id, e.AtMillis = make([]byte, 16), time.Now().UnixMilli()
		rand.Read(e.Id)
	}
	e.Sealed, err = j.seal(keyring.Hidden{Fields: fields})
	return err
}

func (j *Outbox) fillAndKeep(kind life.Event, e *registrypb.Event, by, note string) error {
	if err := j.Fill(e, kind, map[string]string{EventBy: by, EventNote: note}); err != nil {
		return err
	}
	return j.Keep(e)
}

// Keep stores a filled event durably, for the next run of the job.
func (j *Outbox) Keep(e *registrypb.Event) error { return j.keepAs(e, "") }

func (j *Outbox) keepAs(e *registrypb.Event, suffix string) error {
	b, err := proto.Marshal(e)
	if err != nil {
		return fmt.Errorf("encode event: %w", err)
	}
	return datadir.WriteFile(filepath.Join(j.dir, fmt.Sprintf("%015d-%x%s", e.GetAtMillis(), e.GetId(), suffix)), b)
}

// Names of the two halves of a restore end so, and sort in this order.
const (
	RestoreBegan = ".restore-1"
	RestoreEnded = ".restore-2"
)

func restoreName(r *registrypb.Restore, half string) string {
	return fmt.Sprintf("%015d-%s%s", r.GetBeganAtMillis(), hex.EncodeToString(r.GetId()), half)
}

// Restore keeps that a restore has begun or has ended. An error says that it is not kept: nothing may be given out then.
func (j *Outbox) Restore(r *registrypb.Restore) error {
	half := RestoreBegan
	if r.GetEndedAtMillis() != 0 {
		half = RestoreEnded
	}
	b, err := proto.Marshal(r)
	if err == nil {
		err = datadir.WriteFile(filepath.Join(j.dir, restoreName(r, half)), b)
	}
	if err != nil {
		return fmt.Errorf("restore %x: %w", r.GetId(), err)
	}
	j.wakeJob()
	return nil
}

// Half returns one half of a restore that the registry may not have yet, or an error matching [fs.ErrNotExist].
func (j *Outbox) Half(id []byte, half string) (*registrypb.Restore, error) {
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
	if strings.HasSuffix(name, RestoreBegan) || strings.HasSuffix(name, RestoreEnded) {
		r := &registrypb.Restore{}
		return &registrypb.Command{Kind: &registrypb.Command_PutRestore{PutRestore: r}}, proto.Unmarshal(b, r)
	}
	if strings.HasSuffix(name, useSuffix) {
		u := &registrypb.Use{}
		if err := proto.Unmarshal(b, u); err != nil || len(u.GetRequest()) == 0 {
			return nil, errors.Join(err, registry.ErrMalformed)
		}
		return &registrypb.Command{Kind: &registrypb.Command_RequestUse{RequestUse: u}}, nil
	}
	e := &registrypb.Event{}
	return &registrypb.Command{Kind: &registrypb.Command_PutEvent{PutEvent: e}}, proto.Unmarshal(b, e)
}

// Job registers the events that are kept.
func (j *Outbox) Job() job.Job {
	some := func(ctx context.Context) (int, error) {
		n, err := j.Some(ctx)
		j.waits.Store(err != nil)
		return n, err
	}
	return job.Job{
		Name: "events", Changed: func() <-chan struct{} { return j.wake }, Retry: job.Backoff{First: 5 * time.Second},
		Failure: job.Warn("events of records wait for the registry"), Run: job.Batches(some),
		Every: time.Minute, // for passes, and events that wait for an upgrade
	}
}

// Waits reports whether events wait for the job's next attempt.
func (j *Outbox) Waits() bool { return j.waits.Load() }

// outboxFile is a file with the command that registers it.
type outboxFile struct {
	path    string
	command *registrypb.Command
}

// Some registers the restrictions, then the oldest events or else passes, and returns how many of these were there.
// Those that wait for an upgrade stay, and do not count.
func (j *Outbox) Some(ctx context.Context) (int, error) {
	if err := j.registerRestrictions(ctx, true); err != nil {
		return 0, err
	}

	entries, err := os.ReadDir(j.dir)
	if errors.Is(err, fs.ErrNotExist) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("events: %w", err)
	}
	var events, passes []outboxFile
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), ".") { // left by a crash, or put aside
			continue
		}
		if strings.HasSuffix(entry.Name(), restrictionSuffix) {
			continue
		}
		if len(events) == eventsAtOnce {
			break
		}
		isPass := strings.HasSuffix(entry.Name(), passSuffix)
		if isPass && len(passes) == passesAtOnce {
			continue
		}
		path := filepath.Join(j.dir, entry.Name())
		b, err := os.ReadFile(path)
		if errors.Is(err, fs.ErrNotExist) { // another run has registered it
			continue
		}
		if err != nil {
			return 0, fmt.Errorf("event: %w", err)
		}
		isDamagedRefusal, err := j.replaceDamagedRefusal(ctx, entry.Name(), b)
		if err != nil {
			return 0, err
		}
		command, err := commandIn(entry.Name(), b)
		if isDamagedRefusal && err == nil {
			err = registry.ErrMalformed
		}
		if err != nil { // it must not hold up the others
			j.log.Error(message.New("logged.event_damaged").Text, "event", entry.Name(), "err", err)
			if err := os.Rename(path, filepath.Join(j.dir, damagedPrefix+entry.Name())); err != nil {
				return 0, fmt.Errorf("event: %w", err)
			}
			if isDamagedRefusal { // its replacement is not among the entries
				return 1, nil
			}
			continue
		}
		if command.GetRequestUse() != nil {
			if len(events) > 0 { // restores come before the withdrawal of their request
				break
			}
			return 1, j.registerUse(ctx, outboxFile{path, command})
		}
		if isPass {
			passes = append(passes, outboxFile{path, command})
		} else if !j.ledger.awaitsUpgrade(command) {
			events = append(events, outboxFile{path, command})
		}
	}
	switch {
	case len(events) > 0:
		return j.register(ctx, events)
	case len(passes) > 0:
		return j.registerPasses(ctx, passes)
	}
	return 0, nil
}

// register proposes the files' commands and removes the files, but for those that wait for an upgrade.
func (j *Outbox) register(ctx context.Context, files []outboxFile) (int, error) {
	var commands []*registrypb.Command
	for _, f := range files {
		if err := j.ledger.placeCheck(f.command); err != nil {
			return 0, err
		}
		commands = append(commands, f.command)
	}
	outcomes, err := j.ledger.Propose(ctx, commands...)
	if err != nil {
		return 0, err
	}
	// The replica must have what a file says before that goes. And the cause of a refusal may be an older member that is not known here yet.
	if err := j.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return 0, err
	}
	done := len(files)
	for i, f := range files {
		outcome, err := j.withoutUse(ctx, commands[i], outcomes[i])
		if err != nil {
			return 0, err
		}
		if err := OutcomeError(outcome); err != nil {
			if errors.Is(err, registry.ErrLevel) || j.ledger.awaitsUpgrade(commands[i]) {
				done--
				continue
			}
			j.log.Error(message.New("logged.event_refused").Text, "event", filepath.Base(f.path), "err", err)
		}
		if err := removeRegistered(f); err != nil {
			return 0, err
		}
	}
	return done, nil
}

// EventOf shows what k opens of an event.
func EventOf(k *keyring.Keys, e *registrypb.Event) *nodepb.RecordEvent {
	out := &nodepb.RecordEvent{Kind: e.GetKind(), AtMillis: e.GetAtMillis(), Centre: e.GetCentre(), Repository: e.GetRepository()}
	hidden, err := k.OpenHidden(e.GetSealed())
	if err != nil {
		return out // others learn that it happened
	}
	out.By, out.Note = hidden.Fields[EventBy], hidden.Fields[EventNote]
	if e.GetKind() == string(life.Prepare) {
		out.By, out.Note = hidden.Fields[keyring.HiddenPreparedBy], hidden.Fields[keyring.HiddenReason]
	}
	return out
}
