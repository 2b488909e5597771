package ledger

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/internal/host/call"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry/life"
)

// awaited names the other voters, for a message. It is empty if this node leads or votes alone.
func (l *Ledger) awaited() string {
	servers, err := l.raft.Servers()
	if err != nil || l.raft.IsLeader() {
		return ""
	}

	var codes []string
	for _, s := range servers {
		if code, _, _ := strings.Cut(s.ID, "-"); s.Voter && s.ID != l.self {
			codes = append(codes, code)
		}
	}
	slices.Sort(codes)
	return strings.Join(codes, " or ")
}

// withAwaited has an error for want of a quorum say for which centres the work waits.
func (l *Ledger) withAwaited(err error) error {
	if !errors.Is(err, rpc.ErrNoLeader) {
		return err
	}
	if centres := l.awaited(); centres != "" {
		return message.New("network.waits_for", "centres", centres).Wrap(err)
	}
	return err
}

func (x keptRestriction) describe() *message.Message {
	switch x.kind {
	case Block:
		return message.New("unregistered.block", "record", x.Subject)
	case ClassifiedItems:
		return message.New("unregistered.items", "record", x.Subject)
	case Hold:
		return message.New("unregistered.hold", "record", x.Subject)
	case RevokedBrowser:
		return message.New("unregistered.browser", "name", x.Subject)
	}
	return message.New("unregistered.credential", "name", x.Subject)
}

// Due lists the decisions that count at this node and are not registered yet.
func (j *Outbox) Due() (items []*nodepb.DueItem, _ error) {
	add := func(item *nodepb.DueItem, what error) {
		if centres := j.ledger.awaited(); centres != "" {
			what = fmt.Errorf("%w; %w", what, message.New("unregistered.waits", "centres", centres))
		}
		item.Kind = "unregistered"
		items = append(items, call.Remind(item, what))
	}

	for _, x := range j.restrictions() {
		item := &nodepb.DueItem{Subject: x.Subject, SinceMillis: x.Command.GetAtMillis()}
		if x.isOfRecord() {
			item.Target = x.Subject
		}
		if x.refusal == nil {
			add(item, x.describe())
			continue
		}
		item.Kind = "refused_restriction"
		items = append(items, call.Remind(item, fmt.Errorf("%w; %w", x.describe(), message.New("unregistered.refused").Wrap(x.refusal))))
	}
	if !j.Waits() { // other files pass through the outbox with a quorum too
		return items, nil
	}

	uses, _, errUses := j.PendingUses()
	if len(uses) > 0 {
		add(&nodepb.DueItem{Subject: j.centre}, message.New("unregistered.uses", "n", strconv.Itoa(len(uses))))
	}
	stops, err := fs.Glob(os.DirFS(j.dir), "[0-9]*."+string(life.OpeningDecided)+"-*")
	if len(stops) > 0 {
		add(&nodepb.DueItem{Subject: j.centre}, message.New("unregistered.openings", "n", strconv.Itoa(len(stops))))
	}
	return items, errors.Join(errUses, err)
}
