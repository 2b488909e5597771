package node

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"dengbei/node/identity"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/oversight"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/internal/trust/approval"
	"dengbei/node/internal/trust/vouch"
	"dengbei/node/internal/wiring"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// openLogbook opens the logbook, in which everything stands that happens from now on.
func (n *Node) openLogbook(onClose func(func() error)) (err error) {
	if n.logbook, err = logbook.Open(datadir.AuditLogs.Path(n.cfg, n.serverID), n.serverID); err != nil {
		return err
	}
	onClose(n.logbook.Close) // before the first write: a start that finds the disk full is repeated
	n.oversight = oversight.New(oversight.Config{
		Book: n.logbook, Write: n.writeEntry, Digest: n.digestOf, Refusals: n.cfg.Logbook.AlarmRefusals, Reads: n.cfg.Logbook.AlarmReads, Logger: n.log,
		Alarm: func(what string, err error) {
			kind := alarm.Logbook
			if errors.Is(err, oversight.ErrStranger) {
				kind = alarm.Strangers
			}
			n.incidents.Raise(kind, message.In(what, err), err)
		},
	})
	n.voucher = vouch.New(vouch.Config{
		Dir: datadir.AuditLogs.Path(n.cfg), Book: n.logbook, Registered: n.registeredLogbook, Register: n.registerLogbook, Kept: (&keptLogbooks{n: n}).Ends,
		Changed: func() <-chan struct{} { return n.ledger.State().Changed() }, Fetch: n.fetchLogbook,
		Room:       func() error { return volumes.KeepFree(datadir.AuditLogs.Path(n.cfg), n.cfg.ReserveBytes/2) },
		Alarm:      func(what string, err error) { n.incidents.Raise(alarm.Logbook, message.In(what, err), err) },
		RolledBack: n.detectRollback, Logger: n.log,
	})
	if cut := n.logbook.Cut(); cut > 0 {
		n.log.Warn("the logbook was not written to its end; what was left is put aside", "dir", n.logbook.Dir(), "bytes", cut)
		err = n.oversight.Note(logbook.Entry{Action: oversight.ActionRepair, Outcome: logbook.Done, Reason: "CUT", Object: fmt.Sprint(cut, " bytes")})
	}
	start := logbook.Entry{Action: oversight.ActionStart, Outcome: logbook.Done, Object: fmt.Sprint("level ", cluster.BuildLevel(n.cfg))}
	return errors.Join(err, n.noteConfiguration(), n.oversight.Note(start))
}

// noteConfiguration says in the logbook if the configuration is another one than at the last start.
func (n *Node) noteConfiguration() error {
	b, err := json.Marshal(n.cfg)
	if err != nil {
		return fmt.Errorf("configuration: %w", err)
	}
	now, path := sha256.Sum256(b), datadir.ConfigurationDigest.Path(n.cfg)
	before, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("configuration of the last start: %w", err)
	}
	after := hex.EncodeToString(now[:])
	if string(before) == after {
		return nil
	}
	changed := logbook.Entry{Action: oversight.ActionConfiguration, Outcome: logbook.Done, Before: string(before), After: after}
	if err := n.oversight.Note(changed); err != nil {
		return err
	}
	return datadir.WriteFile(path, []byte(after))
}

// digestOf returns the SHA-256 of something that a call may change, as this node knows it.
func (n *Node) digestOf(kind, id string) string {
	var m proto.Message
	var err error
	switch state := n.ledger.State(); kind {
	case oversight.Member:
		m, err = state.Member(id)
	case oversight.Agreement:
		m, err = state.Agreement(id)
	case oversight.Unit:
		m, err = state.Unit(id)
	case oversight.Record:
		m, err = state.RecordByNumber(id)
	case oversight.Submission:
		return n.digestOfSubmission(id)
	case oversight.Account:
		return digestOfValue(n.accounts.Get(id))
	case oversight.Review:
		r, err := n.reviews.Get(id, time.Now())
		return digestOfValue(r, err == nil)
	case oversight.Policy:
		b, err := os.ReadFile(approval.Path(n.cfg))
		return digestOfValue(json.RawMessage(b), err == nil)
	default:
		return ""
	}
	if err != nil {
		return "" // most likely there is none yet
	}
	b, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	if err != nil {
		return ""
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

func (n *Node) digestOfSubmission(id string) string {
	sub, err := call.ParseID(id)
	if err != nil {
		return ""
	}
	s, err := n.quarantine.Load(sub)
	return digestOfValue(s, err == nil)
}

func digestOfValue(v any, there bool) string {
	b, err := json.Marshal(v)
	if err != nil || !there {
		return ""
	}
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// registeredLogbook is for [vouch.Config].
func (n *Node) registeredLogbook(ctx context.Context) (logbook.Position, error) {
	if err := n.ledger.Await(ctx, nodepb.ReadLevel_LINEARIZABLE); err != nil {
		return logbook.Position{}, err
	}
	h, err := n.ledger.State().LogbookHead(n.serverID)
	if errors.Is(err, registry.ErrNotFound) {
		return logbook.Position{}, nil
	}
	if err != nil {
		return logbook.Position{}, err
	}
	return positionOf(h), nil
}

func positionOf(h *registrypb.LogbookHead) logbook.Position {
	p := logbook.Position{Entries: h.GetEntries()}
	copy(p.Chain[:], h.GetChain())
	return p
}

func (n *Node) registerLogbook(ctx context.Context, end logbook.Position) error {
	code, serial, err := registry.ParseServerID(n.serverID)
	if err != nil {
		return err
	}
	if err := n.rollback.Announce(end); err != nil { // the head matters more
		n.log.Warn("damage to the audit log would now be taken for a rollback", "err", err)
	}
	_, err = n.ledger.ProposeOne(ctx, &registrypb.Command{Kind: &registrypb.Command_PutLogbookHead{PutLogbookHead: &registrypb.LogbookHead{
		Code: code, Serial: serial, Entries: end.Entries, Chain: end.Chain[:],
	}}})
	return err
}

// keptLogbooks are the logbooks of which this node has to keep a copy. Which they are is found out when members change.
type keptLogbooks struct {
	n      *Node
	state  *registry.State
	roster uint64
	ids    []string
}

// Ends is for [vouch.Config]. It is called by one goroutine.
func (k *keptLogbooks) Ends() (map[string]logbook.Position, error) {
	state := k.n.ledger.State()
	if roster := state.Roster(); k.state != state || k.roster != roster {
		members, err := wiring.MemberIDs(state)
		if err != nil {
			return nil, err
		}
		k.state, k.roster, k.ids = state, roster, nil
		for _, id := range members {
			if slices.Contains(vouch.Holders(id, members), k.n.serverID) {
				k.ids = append(k.ids, id)
			}
		}
	}
	kept := map[string]logbook.Position{}
	for _, id := range slices.Concat(k.ids, k.n.services.Superior.Audited()) {
		h, err := state.LogbookHead(id)
		if errors.Is(err, registry.ErrNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		kept[id] = positionOf(h)
	}
	return kept, nil
}

func (n *Node) fetchLogbook(ctx context.Context, serverID string, after, last uint64, f func([]byte) error) error {
	return n.readLogbookAt(ctx, serverID, serverID, after, last, f)
}

// readLogbookAt reads the logbook of serverID, or a copy of it, at a centre.
func (n *Node) readLogbookAt(ctx context.Context, at, serverID string, after, last uint64, f func([]byte) error) error {
	conn, err := n.peers.Conn(at)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := nodepb.NewLogbooksClient(conn).Read(ctx, &nodepb.ReadLogbookRequest{ServerId: serverID, After: after, Last: last})
	if err != nil {
		return err
	}
	for {
		r, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = f(r.GetLines())
		}
		if err != nil {
			return err
		}
	}
}

// logbooksService hands logbooks out.
type logbooksService struct {
	nodepb.UnimplementedLogbooksServer
	n *Node
}

// List tells an auditor of the logbooks of his centre that are here, also of those of earlier enrolments.
func (s logbooksService) List(ctx context.Context, req *nodepb.ListLogbooksRequest) (*nodepb.ListLogbooksReply, error) {
	members, err := wiring.MemberIDs(s.n.ledger.State())
	if err != nil {
		return nil, err
	}
	return s.n.listLogbooks(func(id string) bool {
		code, _, err := registry.ParseServerID(id)
		return err == nil && code == rpc.CallerOf(ctx).Subject.Code
	}, members, req.GetAbout())
}

// listLogbooks describes the wanted logbooks that are here, with those of the members that hold a copy.
func (n *Node) listLogbooks(wanted func(serverID string) bool, members []string, about string) (*nodepb.ListLogbooksReply, error) {
	entries, err := os.ReadDir(datadir.AuditLogs.Path(n.cfg))
	if err != nil {
		return nil, fmt.Errorf("logbooks: %w", err)
	}
	state, reply := n.ledger.State(), &nodepb.ListLogbooksReply{}
	for _, e := range entries {
		if !wanted(e.Name()) {
			continue
		}
		l := &nodepb.Logbook{ServerId: e.Name()}
		end, err := logbook.Last(datadir.AuditLogs.Path(n.cfg, e.Name()))
		if err != nil {
			return nil, err
		}
		l.Entries = end.Entries
		if l.Head, err = state.LogbookHead(l.GetServerId()); err != nil && !errors.Is(err, registry.ErrNotFound) {
			return nil, err
		}
		if l.Published, err = state.PublishedLogbookHeads(l.GetServerId()); err != nil {
			return nil, err
		}
		for _, id := range vouch.Holders(l.GetServerId(), members) {
			address, err := n.members.Resolve(id)
			if err != nil {
				return nil, err
			}
			l.Holders, l.Addresses = append(l.Holders, id), append(l.Addresses, address)
			if m, _ := n.members.Member(id); m.GetOutgoingOnly() { // it was just resolved
				l.OutgoingOnly = append(l.OutgoingOnly, id)
			}
		}
		reply.Logbooks = append(reply.Logbooks, l)
	}
	slices.SortFunc(reply.Logbooks, func(a, b *nodepb.Logbook) int { // the serial has no leading zeros
		return cmp.Or(cmp.Compare(len(a.GetServerId()), len(b.GetServerId())), cmp.Compare(a.GetServerId(), b.GetServerId()))
	})
	return reply, n.addTrail(reply, about)
}

// Read sends a logbook: to an auditor one of his own centre, to a centre this node's own, of which it keeps a copy, or the copy of its own.
func (s logbooksService) Read(req *nodepb.ReadLogbookRequest, stream grpc.ServerStreamingServer[nodepb.ReadLogbookReply]) error {
	n, caller := s.n, rpc.CallerOf(stream.Context()).Subject
	id := req.GetServerId()
	if id == "" {
		id = n.serverID
	}
	code, _, err := registry.ParseServerID(id)
	if err != nil {
		return err
	}
	if caller.Has(identity.Centre) {
		members, err := wiring.MemberIDs(n.ledger.State())
		if err != nil {
			return err
		}
		holder := id == n.serverID && (slices.Contains(vouch.Holders(id, members), caller.ServerID()) || n.services.Superior.AuditedAt(caller.Code))
		if !holder && code != caller.Code {
			return fmt.Errorf("%s keeps no copy of the logbook of %s: %w", caller, id, rpc.ErrDenied)
		}
	} else if caller.Code != code {
		return fmt.Errorf("%s reads the logbooks of centre %s, this is one of %s: %w", caller, caller.Code, code, rpc.ErrDenied)
	}
	return n.sendLogbook(id, req, stream)
}

func (n *Node) sendLogbook(id string, req *nodepb.ReadLogbookRequest, stream grpc.ServerStreamingServer[nodepb.ReadLogbookReply]) error {
	dir, after, last := datadir.AuditLogs.Path(n.cfg, id), req.GetAfter(), uint64(math.MaxUint64)
	if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("logbook of %s: %w", id, rpc.ErrNotFound)
	}
	if id == n.serverID {
		if err := n.logbook.Sync(n.logbook.End().Entries); err != nil {
			return err
		}
		last = n.logbook.Synced().Entries
	}
	if req.GetLast() > 0 {
		last = min(last, req.GetLast())
	}
	if req.GetSinceMillis() > 0 {
		before, err := logbook.Before(dir, time.UnixMilli(req.GetSinceMillis()))
		if err != nil {
			return err
		}
		after = max(after, before)
	}
	return logbook.Read(dir, after, last, func(lines []byte) error { return stream.Send(&nodepb.ReadLogbookReply{Lines: lines}) })
}
