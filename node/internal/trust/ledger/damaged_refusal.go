package ledger

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// refusedUse returns the ID of the request that a file refuses or withdraws, or nil for any other file. It goes by the name alone.
func refusedUse(name string) []byte {
	name, isUse := strings.CutSuffix(name, useSuffix)
	prefix, text, _ := strings.Cut(name, "-")
	order, errOrder := strconv.ParseInt(prefix, 10, 64)
	id, errID := hex.DecodeString(text)
	if !isUse || errOrder != nil || errID != nil || order <= int64(UseApproved) {
		return nil
	}
	return id
}

// isSoundRefusal reports whether the content of such a file is what the registry would take for the refusal of that request.
func (j *Outbox) isSoundRefusal(id, content []byte) bool {
	u := &registrypb.Use{}
	if proto.Unmarshal(content, u) != nil || StageOf(u) != UseRefused || len(u.GetRequest()) == 0 {
		return false
	}

	d := u.GetDecision()
	isComplete := len(d.GetDecidedBy()) == sha256.Size && len(d.GetSealed()) > 0
	if !isComplete || !bytes.Equal(u.GetId(), id) || u.GetCentre() != j.centre || d.GetCentre() != j.centre {
		return false
	}

	state := j.ledger.State()
	if known, err := state.Use(j.centre, id); err != nil || bytes.Equal(known.GetRequest(), u.GetRequest()) {
		return true
	}

	// A request with a flipped bit would be refused under another ID, and leave the registered one approved.
	_, err := state.Use(j.centre, otherID(u))
	return err == nil
}

// refuseAgain takes the place of a refusal whose file is damaged, so that the approval stays withdrawn. kept is the request as an earlier
// file has it, or nil. The result is nil if neither that nor the registry has anything left to refuse.
func (j *Outbox) refuseAgain(id []byte, kept *registrypb.Use) (_ *registrypb.Use, err error) {
	u := kept
	if u == nil {
		u, err = j.ledger.State().Use(j.centre, id)
	}
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	if err != nil || StageOf(u) == UseRefused {
		return nil, nil
	}

	sealed, err := j.seal(keyring.Hidden{Fields: map[string]string{EventBy: SystemActor, EventNote: message.New("note.refusal_damaged").Text}})
	if err != nil {
		return nil, err
	}
	by := sha256.Sum256([]byte(SystemActor))
	u = proto.CloneOf(u)
	u.Decision = &registrypb.DecideUse{Id: id, Centre: u.GetCentre(), DecidedBy: by[:], Sealed: sealed}
	return u, nil
}

// replaceDamagedRefusal keeps a new refusal before a damaged one is put aside. It reports whether a file is such a one. The files of the
// request's earlier stages sort before it, so the registry has them by now.
func (j *Outbox) replaceDamagedRefusal(ctx context.Context, name string, content []byte) (damaged bool, _ error) {
	id := refusedUse(name)
	if id == nil || j.isSoundRefusal(id, content) {
		return false, nil
	}

	if err := j.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return true, err
	}
	u, err := j.refuseAgain(id, nil)
	if u == nil {
		return true, err
	}
	return true, j.KeepUse(u)
}
