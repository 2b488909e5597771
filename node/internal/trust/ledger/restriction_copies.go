package ledger

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"dengbei/node/internal/host/datadir"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// RestrictionFile is a waiting restriction as other members keep it. Its content is a command, which they would get with a quorum too.
type RestrictionFile struct {
	Name    string
	Content []byte
}

// RestrictionFiles returns the restrictions that wait, oldest first.
func (j *Outbox) RestrictionFiles() (files []RestrictionFile) {
	for _, x := range j.restrictions() {
		files = append(files, RestrictionFile{x.name, x.content})
	}
	return files
}

// IsSettled reports whether this run has seen a restriction registered or void, so that no member need keep it.
func (j *Outbox) IsSettled(name string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.settled[name]
}

// KnowsRestriction reports whether a restriction waits here or is settled.
func (j *Outbox) KnowsRestriction(name string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.knows(name)
}

// knows is called with j.mu held.
func (j *Outbox) knows(name string) bool {
	return j.settled[name] || slices.ContainsFunc(j.kept, func(x keptRestriction) bool { return x.name == name })
}

// settle is called with j.mu held.
func (j *Outbox) settle(name string) {
	if j.settled == nil {
		j.settled = map[string]bool{}
	}
	j.settled[name] = true
}

// TakeBack puts a restriction in force that a server of this centre has left with a member. After an error of the disk it counts for
// this run, and the member still has it.
func (j *Outbox) TakeBack(f RestrictionFile) error {
	x, ok := decodeRestriction(j.centre, f.Name, f.Content)
	if !ok || !x.onlyRestricts() {
		x, ok = decodeRestriction(j.centre, f.Name, nil)
	}
	if !ok || filepath.Base(f.Name) != f.Name || !strings.HasSuffix(f.Name, restrictionSuffix) {
		return fmt.Errorf("restriction %.200q: %w", f.Name, registry.ErrMalformed)
	}
	registered := j.isRegistered(x)

	defer j.wakeJob()
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.knows(x.name) {
		return nil
	}
	if registered {
		j.settle(x.name)
		return nil
	}

	kept := append(slices.Clone(j.kept), x)
	slices.SortStableFunc(kept, func(a, b keptRestriction) int { return strings.Compare(a.name, b.name) })
	j.enforce(kept)
	return datadir.WriteFile(filepath.Join(j.dir, x.name), x.content)
}

// onlyRestricts reports whether a command may be proposed as it came. The server that signed it may have been in other hands, and the
// commands that revoke can also give a unit new keys. Of those only the name counts, as after damage.
func (x keptRestriction) onlyRestricts() bool {
	kind, _ := kindOf(x.Command)
	work := x.Command.GetKeepWork()
	return kind == x.kind && x.isOfRecord() && !work.GetWhole() && len(work.GetItems()) == 0
}

// isRegistered reports whether the replica shows that a restriction has had its effect, which officers may have ended since. If in doubt
// it is registered once more, or found void.
func (j *Outbox) isRegistered(x keptRestriction) bool {
	state := j.ledger.State()
	_, key := kindOf(x.Command)
	if x.kind == RevokedCredential {
		r, err := state.Registrant(x.Subject)
		return err == nil && bytes.Equal(r.GetCredentialSha256(), key)
	}

	rec, err := state.RecordByNumber(x.Subject)
	if err != nil {
		return false
	}
	switch x.kind {
	case Hold:
		return slices.ContainsFunc(rec.GetHolds(), func(h *registrypb.HoldRecord) bool { return bytes.Equal(h.GetId(), key) })
	case Block:
		p, err := state.Purge(rec.GetSeq())
		return err == nil && (bytes.Equal(p.GetBlock().GetId(), key) || p.GetUnblockedAtMillis() > x.Command.GetAtMillis())
	}
	return false
}
