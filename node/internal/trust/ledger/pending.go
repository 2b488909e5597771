package ledger

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// Some files of the outbox count at this node before they are registered. Whoever reads them does so before reading the registry, since
// a file is removed only when the replica has what it says.

// TryAwait brings the replica up to date if there is a quorum, and else returns the reason as stale. The replica then has all that this
// node has ever applied. With err it cannot be relied on at all.
func (l *Ledger) TryAwait(ctx context.Context, level nodepb.ReadLevel) (stale, err error) {
	stale = l.Await(ctx, level)
	if stale != nil && (ctx.Err() != nil || rpc.Refused(stale)) {
		return nil, stale
	}
	return stale, nil
}

const (
	useSuffix     = ".use"
	damagedPrefix = ".damaged-"
)

func (j *Outbox) wakeJob() {
	select {
	case j.wake <- struct{}{}:
	default:
	}
}

// eachFile visits the files whose names have a suffix, in order, with those that were put aside.
func (j *Outbox) eachFile(suffix string, visit func(name string, content []byte)) error {
	entries, err := os.ReadDir(j.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("events: %w", err)
	}

	for _, entry := range entries {
		name := strings.TrimPrefix(entry.Name(), damagedPrefix)
		if !strings.HasSuffix(name, suffix) || strings.HasPrefix(name, ".") {
			continue
		}
		content, err := os.ReadFile(filepath.Join(j.dir, entry.Name()))
		if errors.Is(err, fs.ErrNotExist) { // registered meanwhile
			continue
		}
		if err != nil {
			return fmt.Errorf("event: %w", err)
		}
		visit(name, content)
	}
	return nil
}

func decisionSuffix(kind life.Event, seq uint64) string { return fmt.Sprintf(".%s-%d", kind, seq) }

// pendingEvents returns what [SignedEvents.Keep] has kept for a record. A damaged file gives an event that cannot be opened.
func (j *Outbox) pendingEvents(kind life.Event, seq uint64) (events []*registrypb.Event, _ error) {
	err := j.eachFile(decisionSuffix(kind, seq), func(name string, content []byte) {
		millis, _, _ := strings.Cut(name, "-")
		at, _ := strconv.ParseInt(millis, 10, 64) // keepAs has written it

		e := &registrypb.Event{}
		if proto.Unmarshal(content, e) != nil || e.GetAtMillis() != at || e.GetSeq() != seq {
			e = &registrypb.Event{Seq: seq, AtMillis: at}
		}
		events = append(events, e)
	})
	return events, err
}

// UseStage is how far a request has got. It only rises.
type UseStage int

// The stages.
const (
	UseUnknown UseStage = iota
	UseRequested
	UseApproved
	UseRefused // or withdrawn
)

// StageOf returns that of a request, which may be nil.
func StageOf(u *registrypb.Use) UseStage {
	switch {
	case u == nil:
		return UseUnknown
	case u.GetDecision() == nil:
		return UseRequested
	case u.GetDecision().GetApproved():
		return UseApproved
	}
	return UseRefused
}

// KeepUse durably stores a request, with its decision if it has one, that the registry cannot take now. Each stage has its own file, since
// the job may be removing that of the stage before. Only a refusal sorts behind the restores under the request.
func (j *Outbox) KeepUse(u *registrypb.Use) error {
	order := int64(StageOf(u))
	if StageOf(u) == UseRefused {
		order = time.Now().UnixMilli() + 1
	}

	b, err := proto.Marshal(u)
	if err == nil {
		err = datadir.WriteFile(filepath.Join(j.dir, fmt.Sprintf("%015d-%x%s", order, u.GetId(), useSuffix)), b)
	}
	if err != nil {
		return fmt.Errorf("request for use %x: %w", u.GetId(), err)
	}

	j.wakeJob()
	return nil
}

// HasWithdrawals reports whether a refused request or a decision about an opening waits for the registry. No member keeps those.
func (j *Outbox) HasWithdrawals() bool {
	entries, err := os.ReadDir(j.dir)
	if err != nil {
		return !errors.Is(err, fs.ErrNotExist)
	}

	return slices.ContainsFunc(entries, func(entry fs.DirEntry) bool {
		prefix, _, _ := strings.Cut(entry.Name(), "-")
		_, err := strconv.ParseInt(prefix, 10, 64)
		isRefusal := refusedUse(entry.Name()) != nil
		isOpening := strings.Contains(entry.Name(), "."+string(life.OpeningDecided)+"-")
		return err == nil && (isRefusal || isOpening)
	})
}

// PendingUses returns the requests that were kept, by ID, and the restores that wait under any request, each as it was kept last.
// The job reports damaged files. A damaged refusal still refuses.
func (j *Outbox) PendingUses() (uses []*registrypb.Use, restores []*registrypb.Restore, _ error) {
	last := map[string]*registrypb.Use{}
	var damaged [][]byte
	err := j.eachFile(useSuffix, func(name string, content []byte) {
		if id := refusedUse(name); id != nil && !j.isSoundRefusal(id, content) {
			damaged = append(damaged, id)
		} else if u := (&registrypb.Use{}); proto.Unmarshal(content, u) == nil && len(u.GetRequest()) > 0 {
			last[string(u.GetId())] = u
		}
	})

	for _, id := range damaged {
		u, errRefusal := j.refuseAgain(id, last[string(id)])
		if err = errors.Join(err, errRefusal); u != nil {
			last[string(id)] = u
		}
	}
	uses = slices.SortedFunc(maps.Values(last), func(a, b *registrypb.Use) int { return bytes.Compare(a.GetId(), b.GetId()) })

	places := map[string]int{}
	add := func(_ string, content []byte) {
		r := &registrypb.Restore{}
		if proto.Unmarshal(content, r) != nil || len(r.GetUse()) == 0 {
			return
		}
		if i, ok := places[string(r.GetId())]; ok {
			restores[i] = r
		} else {
			places[string(r.GetId())], restores = len(restores), append(restores, r)
		}
	}
	err = errors.Join(err, j.eachFile(RestoreBegan, add), j.eachFile(RestoreEnded, add))
	return uses, restores, err
}

// lateUseValid is how long the registry takes the restores of a request that is registered late: it accepts no time that has passed.
// The end that counts is in the sealed decision.
const lateUseValid = 24 * time.Hour

// registerUse registers a request that was kept, with its decision, and removes its file. It can be repeated after any step.
func (j *Outbox) registerUse(ctx context.Context, f outboxFile) error {
	request := f.command.GetRequestUse()
	decision := request.GetDecision()
	if err := j.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}

	// An attempt with the same ID may have been committed unnoticed. The approval is for this request alone.
	state := j.ledger.State()
	known, err := state.Use(request.GetCentre(), request.GetId())
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return err
	}
	if err == nil && !bytes.Equal(known.GetRequest(), request.GetRequest()) {
		request.Id = otherID(request)
	}

	until := j.ledger.Date().Add(lateUseValid).UnixMilli()
	request.Decision, request.RequestedAtMillis, request.Restores = nil, 0, 0
	request.ExpiresAtMillis = max(request.GetExpiresAtMillis(), until)
	commands := []*registrypb.Command{f.command}
	if decision != nil {
		if decision.Id, decision.DecidedAtMillis = request.GetId(), 0; decision.GetApproved() {
			decision.UntilMillis = max(decision.GetUntilMillis(), until)
		}
		commands = append(commands, &registrypb.Command{Kind: &registrypb.Command_DecideUse{DecideUse: decision}})
	}

	outcomes, err := j.ledger.Propose(ctx, commands...)
	if err != nil {
		return err
	}
	for _, o := range outcomes {
		err = errors.Join(err, OutcomeError(o))
	}
	if err != nil {
		j.log.Error(message.New("logged.event_refused").Text, "event", filepath.Base(f.path), "err", err)
	}

	if err := j.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return err
	}
	return removeRegistered(f)
}

// otherID is the ID of a kept request if the registry has another under its own.
func otherID(u *registrypb.Use) []byte {
	const timeBytes = 6
	sum := sha256.Sum256(u.GetRequest())
	return slices.Concat(u.GetId()[:timeBytes], sum[timeBytes:registry.UseIDBytes])
}

// removeRegistered allows for a purge, which empties the outbox beside the job.
func removeRegistered(f outboxFile) error {
	if err := os.Remove(f.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("event: %w", err)
	}
	return nil
}

// withoutUse registers a restore that was refused under its request, which may have expired while there was no quorum. It has happened
// all the same, and its sealed order names the reader. Any other outcome is returned as it is.
func (j *Outbox) withoutUse(ctx context.Context, c *registrypb.Command, outcome *nodepb.Outcome) (*nodepb.Outcome, error) {
	if outcome.GetReason() == "" || len(c.GetPutRestore().GetUse()) == 0 {
		return outcome, nil
	}

	c.GetPutRestore().Use = nil
	outcomes, err := j.ledger.Propose(ctx, c)
	if err != nil {
		return nil, err
	}
	return outcomes[0], nil
}

// Flush registers all that waits, but for what needs an upgrade.
func (j *Outbox) Flush(ctx context.Context) error {
	for ctx.Err() == nil {
		if n, err := j.Some(ctx); n == 0 || err != nil {
			return err
		}
	}
	return ctx.Err()
}
