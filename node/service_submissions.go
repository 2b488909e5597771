package node

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/job"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/life"
	"dengbei/registry/registrypb"
)

// submissionsService receives deliveries and answers about them.
type submissionsService struct {
	nodepb.UnimplementedSubmissionsServer
	n *Node
}

// maxDescriptionBytes bounds a description in memory: about a million files. Of those longer than longDescriptionBytes,
// maxLongDescriptions are read at a time, and each registrant has one under way; the others wait.
const (
	maxDescriptionBytes  = 256 << 20
	longDescriptionBytes = 4 << 20
	maxLongDescriptions  = 2
)

// registrantOf returns the registrant that an account's credential stands for.
func registrantOf(s identity.Subject) string { return s.Code + "/" + s.Account }

// Submit receives one delivery. Nothing needs the quorum: a centre that is cut off receives and hands out receipts.
func (s submissionsService) Submit(unattended nodepb.Submissions_SubmitServer) error {
	n := s.n
	unit, err := s.unit(unattended.Context())
	if err != nil {
		return err
	}
	v, err := n.reception.Enter(unattended.Context(), unit)
	if err != nil {
		return err
	}
	defer v.Leave()
	returned := make(chan struct{})
	defer close(returned)
	stream := attend(unattended, patience, returned)
	sub, signature, err := s.receiveAnnouncement(stream, v)
	if err != nil {
		return err
	}
	id, err := s.admit(stream.Context(), sub, signature)
	if err != nil {
		return err
	}
	if v.later {
		return s.announce(stream, v, id, sub, signature)
	}
	receive, committing := n.quarantine.Receive, stream.Context()
	if v.GoesOn() {
		// What is here whole is worth a receipt, whether its sender is still there or asks again.
		receive, committing = n.quarantine.Resume, n.reception.open
	}
	in, reply, err := s.begin(stream.Context(), id, sub, signature, receive)
	if err != nil {
		return err
	}
	if reply != nil {
		return stream.Send(reply)
	}
	defer func() {
		if in.Suspend() {
			n.tidyUnfinished()
		}
	}()
	coming := sub.DiskBytes() - in.HereBytes()
	n.makeRoom(unit, coming)
	if err := v.Expect(coming); err != nil {
		return err
	}
	record, file, offset := in.Wanted()
	if v.GoesOn() {
		wanted := &nodepb.Wanted{Record: uint32(record), File: uint32(file), Offset: uint64(offset)}
		if err := stream.Send(&nodepb.SubmitReply{Wanted: wanted}); err != nil {
			return err
		}
	}
	for ; record < len(sub.Records); record, file = record+1, 0 {
		for ; file < len(sub.Records[record].Files); file++ {
			if err := receiveFile(stream, v, in, record, file, sub.Records[record].Files[file].Path, nil); err != nil {
				return err
			}
			v.Arrived(intake.BlockBytes)
		}
	}
	if _, err := stream.Recv(); !errors.Is(err, io.EOF) {
		if err != nil {
			return err
		}
		return fmt.Errorf("more files than announced: %w", rpc.ErrInvalid)
	}
	if err := in.Commit(committing); err != nil {
		if v.GoesOn() && committing.Err() != nil {
			err = stopping(err)
		}
		return err
	}
	reply, err = s.received(id)
	if err != nil {
		return err
	}
	return stream.Send(reply)
}

// stopping is told to a sender whose delivery could not be confirmed because the node stops: what arrived stays, and it shall come back by
// itself.
func stopping(err error) error {
	return fmt.Errorf("this node is stopping, send again: %w: %w", intake.ErrBusy, err)
}

// received answers a delivery that was committed just now.
func (s submissionsService) received(id digest.Digest) (*nodepb.SubmitReply, error) {
	receipt, err := s.acknowledge(id)
	if err != nil {
		return nil, err
	}
	s.n.desk.noteError(id, nil) // what kept an earlier delivery that this one replaces is past
	s.n.desk.announce()
	view, err := s.view(id)
	return &nodepb.SubmitReply{Id: id.Hex(), Receipt: receipt, Submission: view}, err
}

// begin starts to receive a submission, or answers one that was handed in before.
func (s submissionsService) begin(ctx context.Context, id digest.Digest, sub *intake.Submission, signature []byte,
	receive func(*intake.Submission, []byte, time.Time) (*intake.Incoming, error)) (in *intake.Incoming, reply *nodepb.SubmitReply, err error) {
	for range 2 {
		if reply, err = s.existing(ctx, id, signature); err != nil || reply != nil {
			return nil, reply, err
		}
		if in, err = receive(sub, signature, time.Now().UTC()); !errors.Is(err, intake.ErrExists) {
			return in, nil, err
		}
		// Another stream was quicker.
	}
	return nil, nil, err
}

// unit returns the registrant that a call comes from, which must be one of this centre. Nothing is read before.
func (s submissionsService) unit(ctx context.Context) (string, error) {
	caller := rpc.CallerOf(ctx).Subject
	if err := s.here(caller); err != nil {
		return "", err
	}
	unit := registrantOf(caller)
	return unit, s.mayHandIn(unit)
}

// here refuses people of other centres.
func (s submissionsService) here(caller identity.Subject) error {
	if caller.Code != s.n.cfg.Centre {
		return fmt.Errorf("records of authority %s are handed in at that centre's node, this is %s: %w", caller.Code, s.n.cfg.Centre, rpc.ErrElsewhere)
	}
	return nil
}

// mayHandIn refuses what is for a registrant if the centre takes nothing in, or nothing of that one.
func (s submissionsService) mayHandIn(unit string) error {
	n := s.n
	if own, err := n.ledger.state().MemberByServerID(n.serverID); err == nil && own.GetDrainingSinceMillis() != 0 {
		return fmt.Errorf("centre %s: %w", n.cfg.Centre, registry.ErrDraining)
	}
	_, err := n.ledger.state().Registrant(unit)
	if errors.Is(err, registry.ErrNotFound) {
		err = fmt.Errorf("registrant %q: %w", unit, registry.ErrUnknownRegistrant)
	}
	if err == nil {
		err = n.ledger.state().MayHandIn(unit, time.Now().UnixMilli())
	}
	return err
}

// minKeptDescription is from where on a description is worth keeping: half a second at 1 Mbit/s.
const minKeptDescription = 64 << 10

// receiveAnnouncement reads the description, piece by piece. That of a sender who may go on later is kept.
func (s submissionsService) receiveAnnouncement(stream *attended, v *visit) (sub *intake.Submission, signature []byte, err error) {
	var description []byte
	var sum digest.Digest
	before := 0 // bytes of it that were here
	long, until := false, time.Now().Add(descriptionTime)
	defer func() {
		if sum.IsZero() || len(description) <= max(before, minKeptDescription) {
			return
		}
		if free, err := v.free(); err != nil || free < v.reserve+int64(len(description)) {
			return // it is sent again
		}
		if err := s.n.quarantine.KeepDescription(v.unit, sum, description); err != nil {
			s.n.log.Warn("a description is not kept, and will be sent again", "err", err)
		}
	}()
	for {
		m, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			err = fmt.Errorf("the delivery ends before its description does: %w", rpc.ErrInvalid)
		}
		if err != nil {
			return nil, nil, err
		}
		a := m.GetAnnouncement()
		if a == nil {
			return nil, nil, fmt.Errorf("a delivery begins with its description: %w", rpc.ErrInvalid)
		}
		if len(a.GetDigest()) > 0 {
			if sum, err = digest.FromBytes(digest.SHA256, a.GetDigest()); err != nil || v.GoesOn() {
				return nil, nil, fmt.Errorf("one SHA-256 of the description comes first, and alone: %w", rpc.ErrInvalid)
			}
			if err := v.GoOn(stream, sum); err != nil {
				return nil, nil, err
			}
			if long = s.n.quarantine.KeptDescriptionBytes(v.unit, sum) > longDescriptionBytes; long {
				if err := v.Describe(stream.Context()); err != nil {
					return nil, nil, err
				}
			}
			description = s.n.quarantine.KeptDescription(v.unit, sum)
			before, until = len(description), time.Now().Add(descriptionTime) // it may have waited long for an earlier stream
			if err := stream.Send(&nodepb.SubmitReply{Wanted: &nodepb.Wanted{Description: uint64(before)}}); err != nil {
				return nil, nil, err
			}
			continue
		}
		description = append(description, a.GetSubmission()...)
		if len(description) > maxDescriptionBytes {
			return nil, nil, fmt.Errorf("description of more than %d bytes: split the delivery: %w", maxDescriptionBytes, rpc.ErrInvalid)
		}
		if time.Now().After(until) {
			return nil, nil, fmt.Errorf("the description did not come within %s, split the delivery: %w", descriptionTime, context.DeadlineExceeded)
		}
		if !long && len(description) > longDescriptionBytes {
			if err := v.Describe(stream.Context()); err != nil {
				return nil, nil, err
			}
			long, until = true, time.Now().Add(descriptionTime)
		}
		if !a.GetMore() {
			if !sum.IsZero() && digest.Of(description) != sum {
				description = nil
				return nil, nil, errors.Join(fmt.Errorf("the description is not the one that was announced, send it again: %w", intake.ErrBusy),
					s.n.quarantine.DiscardDescription(v.unit, sum))
			}
			sub, err := v.Parse(description)
			v.Described()
			v.later = a.GetFilesLater()
			return sub, a.GetSignature(), err
		}
	}
}

// admit checks who hands in, for whom and with whose signature, before a byte is taken.
func (s submissionsService) admit(ctx context.Context, sub *intake.Submission, signature []byte) (digest.Digest, error) {
	n := s.n
	caller := rpc.CallerOf(ctx).Subject
	id, err := intake.ID(sub)
	if err != nil {
		return id, err
	}
	if sub.Registrant != registrantOf(caller) {
		return id, fmt.Errorf("the description is for registrant %q, the credential is of %q: %w", sub.Registrant, registrantOf(caller), rpc.ErrDenied)
	}
	if sub.Authority != n.cfg.Centre {
		return id, fmt.Errorf("records of authority %s are handed in at that centre's node, this is %s: %w", sub.Authority, n.cfg.Centre, rpc.ErrElsewhere)
	}
	if sub.Class != "" && !registry.ValidClass(sub.Class) {
		return id, &intake.RuleError{Rule: intake.RuleForm, Item: "class", What: fmt.Sprintf("%.80q names no protection class", sub.Class),
			Way: "give a class of the centre, such as " + defaultClass}
	}
	registrant, err := n.ledger.state().Registrant(sub.Registrant)
	if errors.Is(err, registry.ErrNotFound) {
		return id, fmt.Errorf("registrant %q: %w", sub.Registrant, registry.ErrUnknownRegistrant)
	}
	if err != nil {
		return id, err
	}
	if !signedBy(registrant, id, signature) {
		return id, fmt.Errorf("submission %s by %s: %w", id.Hex(), sub.Registrant, registry.ErrSignature)
	}
	if err := mayAmend(n.ledger.state(), sub, id, registrant); err != nil {
		return id, err
	}
	if err := mayReport(n.ledger.state(), sub, id); err != nil {
		return id, err
	}
	sealedCase, err := sealCase(n.ledger.state(), sub)
	if err != nil {
		return id, err
	}
	recipients, err := readers(n.ledger.state(), n.cfg.Centre)
	if err != nil {
		return id, err
	}
	if len(recipients) == 0 {
		return id, nil // a replica that does not know its own members yet; the registration will tell
	}
	name, err := n.keys.nameOf(n.ledger.state(), registrant)
	if err != nil {
		return id, err
	}
	fit, err := fitting(sub, name, recipients, sealedCase)
	if err != nil {
		return id, err
	}
	if fit < len(sub.Records) {
		return id, &intake.RuleError{Rule: intake.RuleCount, Item: "records", What: fmt.Sprintf("%d records are more than one registration holds", len(sub.Records)),
			Way: fmt.Sprintf("hand in at most %d of them as one submission", fit)}
	}
	return id, nil
}

// mayAmend refuses a submission that names records whose place it cannot take. One that took it already comes again.
func mayAmend(state *registry.State, sub *intake.Submission, id digest.Digest, by *registrypb.Registrant) error {
	for i := range sub.Records {
		if number := sub.Records[i].Converts; number != "" {
			if _, err := state.MayConvert(by, number); err != nil {
				return fmt.Errorf("record %d has the content of %s in other formats: %w", i, number, err)
			}
		}
		if sub.Records[i].Amends == "" {
			continue
		}
		if _, err := state.Outcome(sub.Authority, id.Bytes()); !errors.Is(err, registry.ErrNotFound) {
			return err
		}
		if _, err := state.MayAmend(by, sub.Records[i].Amends); err != nil {
			return fmt.Errorf("record %d amends %s: %w", i, sub.Records[i].Amends, err)
		}
	}
	return nil
}

// signedBy reports whether a registrant has signed a submission with the key that it has now.
func signedBy(r *registrypb.Registrant, id digest.Digest, signature []byte) bool {
	return len(r.GetPublicKey()) == ed25519.PublicKeySize && ed25519.Verify(r.GetPublicKey(), registry.SubmissionStatement(id.Bytes()), signature)
}

// existing returns the answer for a submission that was handed in before, here or before this centre was lost. It is nil if
// the bytes are to be taken: they are new, or what is here of them is of no use.
func (s submissionsService) existing(ctx context.Context, id digest.Digest, signature []byte) (*nodepb.SubmitReply, error) {
	n := s.n
	state, err := n.quarantine.Load(id)
	switch {
	case errors.Is(err, intake.ErrDamaged):
		return nil, nil
	case isNotExist(err):
		view, err := s.registeredView(id)
		if errors.Is(err, rpc.ErrNotFound) || err == nil && n.losses.Has(view.GetNumbers()...) {
			return nil, nil
		}
		return &nodepb.SubmitReply{Id: id.Hex(), Existing: true, Submission: view}, err
	case err != nil:
		return nil, err
	}
	if state.Freed && n.losses.Has(state.Numbers...) {
		return nil, nil
	}
	if state.Freed && state.Phase == intake.Registered {
		if gone, err := n.forgotten(id); gone || err != nil {
			return nil, err
		}
	}
	if state.Phase != intake.Registered {
		// The unit may have another key than when it handed in first, and only the present one counts.
		if err := n.quarantine.PutSignature(id, signature); err != nil {
			return nil, err
		}
	}
	if state.Phase == intake.Returned || state.Phase == intake.Refused {
		whole, err := s.again(ctx, id)
		if err != nil || !whole {
			return nil, err
		}
	}
	return s.firstAnswer(id, state)
}

// firstAnswer is that for a submission that is in the quarantine. There is no receipt for one that lacks files.
func (s submissionsService) firstAnswer(id digest.Digest, state intake.State) (*nodepb.SubmitReply, error) {
	var receipt *nodepb.Receipt
	var err error
	if state.Phase == intake.Announced {
		view, err := s.view(id)
		return &nodepb.SubmitReply{Id: id.Hex(), Existing: true, Submission: view}, err
	}
	if len(state.Receipt) == 0 {
		receipt, err = s.acknowledge(id)
	} else {
		receipt = &nodepb.Receipt{}
		err = proto.Unmarshal(state.Receipt, receipt)
	}
	if err != nil {
		return nil, err
	}
	view, err := s.view(id)
	return &nodepb.SubmitReply{Id: id.Hex(), Existing: true, Receipt: receipt, Submission: view}, err
}

// again puts a submission that was returned or refused before the desk once more: a refusal never blocks a re-send. It
// reports false if the bytes that are here are no longer those that were received.
func (s submissionsService) again(ctx context.Context, id digest.Digest) (whole bool, err error) {
	err = s.n.quarantine.Verify(ctx, id)
	if errors.Is(err, intake.ErrRule) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, s.n.desk.setState(id, func(st *intake.State) error {
		if st.Phase != intake.Returned && st.Phase != intake.Refused {
			return nil
		}
		st.Phase, st.Reasons, st.Inspection, st.DecidedBy = intake.Received, nil, "", ""
		return nil
	})
}

// receiveFile takes a file, of which first came already, if it is not nil.
func receiveFile(stream *attended, v *visit, in *intake.Incoming, record, file int, path string, first *nodepb.FileData) error {
	r := &fileReader{stream: stream, visit: v, record: uint32(record), file: uint32(file), rest: first.GetData(), last: first.GetLast()}
	if err := in.Put(stream.Context(), record, path, r); err != nil {
		if r.err != nil && !errors.Is(r.err, io.EOF) {
			return fmt.Errorf("file %q: %w", path, r.err)
		}
		return err
	}
	return r.drain()
}

// fileReader reads one file out of the stream of messages.
type fileReader struct {
	stream       *attended
	visit        *visit
	record, file uint32
	rest         []byte
	last         bool
	err          error
}

func (r *fileReader) Read(b []byte) (int, error) {
	for len(r.rest) == 0 {
		if r.last {
			r.err = io.EOF
		}
		if r.err != nil {
			return 0, r.err
		}
		m, err := r.stream.Recv()
		if errors.Is(err, io.EOF) {
			err = fmt.Errorf("the delivery ends in the middle, send it again: %w: %w", rpc.ErrInvalid, io.ErrUnexpectedEOF)
		}
		if err != nil {
			r.err = err
			return 0, err
		}
		d := m.GetFile()
		if d == nil || d.GetRecord() != r.record || d.GetFile() != r.file {
			r.err = fmt.Errorf("files come in the order of the description, want file %d of record %d: %w", r.file, r.record, rpc.ErrInvalid)
			return 0, r.err
		}
		r.rest, r.last = d.GetData(), d.GetLast()
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	r.visit.Arrived(n)
	return n, nil
}

// drain takes the empty end message that may follow the last byte.
func (r *fileReader) drain() error {
	var b [1]byte
	n, err := r.Read(b[:])
	if n > 0 {
		return fmt.Errorf("file %d of record %d is longer than announced: %w", r.file, r.record, rpc.ErrInvalid)
	}
	if !errors.Is(err, io.EOF) {
		return err
	}
	return nil
}

// receiptText is what the centre signs when it has received a delivery (接收回执).
func receiptText(r *nodepb.Receipt) []byte {
	return fmt.Appendf(nil, "dengbei/acknowledgement/v1\nsubmission %s\ncentre %s-%d\nregistrant %s\nfiles %d\nbytes %d\nreceived %s\n",
		r.GetSubmission(), r.GetCentre(), r.GetCentreSerial(), r.GetRegistrant(), r.GetFiles(), r.GetSizeBytes(),
		registry.FormatTime(r.GetReceivedAtMillis()))
}

// acknowledge signs the receipt of a committed submission and keeps it, so that a repeated delivery gets the same.
func (s submissionsService) acknowledge(id digest.Digest) (*nodepb.Receipt, error) {
	n := s.n
	state, err := n.quarantine.Load(id)
	if err != nil {
		return nil, err
	}
	_, serial, err := registry.ParseServerID(n.serverID)
	if err != nil {
		return nil, err
	}
	r := &nodepb.Receipt{
		Submission: id.Hex(), Centre: n.cfg.Centre, CentreSerial: serial, Registrant: state.Registrant,
		Files: uint64(state.Files), SizeBytes: uint64(state.SizeBytes), ReceivedAtMillis: state.ReceivedAt.UnixMilli(),
	}
	now, err := n.keys.Signing()
	if err != nil {
		return nil, err
	}
	r.Signature = ed25519.Sign(now.Receipt, receiptText(r))
	b, err := proto.Marshal(r)
	if err != nil {
		return nil, fmt.Errorf("receipt of %s: %w", id.Hex(), err)
	}
	err = n.quarantine.SetState(id, func(st *intake.State) error {
		st.Receipt = b
		return nil
	})
	// The bytes are safe, so the receipt is due on a full disk too; it follows from the state, and is made again, the same,
	// when it is asked for.
	if err != nil && !errors.Is(err, intake.ErrFull) {
		return nil, fmt.Errorf("receipt of %s: %w", id.Hex(), err)
	}
	return r, nil
}

// view describes a submission from the quarantine, or from the registry if this node has it no longer.
func (s submissionsService) view(id digest.Digest) (*nodepb.Submission, error) {
	n := s.n
	st, err := n.quarantine.Load(id)
	if isNotExist(err) {
		return s.registeredView(id)
	}
	trouble := n.desk.LastError(id)
	if sum, ok := n.quarantine.Summary(id); ok && errors.Is(err, intake.ErrDamaged) {
		st.Summary, trouble, err = sum, fmt.Sprintf("%v; hand the same content in again", err), nil
	}
	if err != nil {
		return nil, err
	}
	v := &nodepb.Submission{
		Id: id.Hex(), Registrant: st.Registrant, Centre: n.cfg.Centre, State: phaseName(st.Phase), Records: uint64(st.Records),
		Files: uint64(st.Files), SizeBytes: uint64(st.SizeBytes), ReceivedAtMillis: st.ReceivedAt.UnixMilli(),
		Inspection: st.Inspection, DecidedBy: st.DecidedBy, Numbers: st.Numbers, LastError: trouble, Batch: st.Batch,
	}
	if !st.Corrects.IsZero() {
		v.Corrects = st.Corrects.Hex()
	}
	for _, r := range st.Reasons {
		v.Reasons = append(v.Reasons, reasonText(r))
	}
	if st.Snapshot != nil {
		v.Repository, v.Snapshot = st.Snapshot.Repository, st.Snapshot.Snapshot
		for i := range st.Records {
			v.Paths = append(v.Paths, bagPath(id, i)[1:])
		}
	}
	if st.Phase == intake.Announced {
		lack := n.quarantine.Lack(id)
		v.Outstanding = &nodepb.Outstanding{Files: uint64(lack.Files), SizeBytes: uint64(lack.SizeBytes), UntilMillis: n.returnedAt(id).UnixMilli()}
	}
	v.Title = n.titles.of(id, func() string { return n.quarantine.Title(id) })
	if st.Phase != intake.Registered {
		return v, nil
	}
	return v, s.promises(v, id)
}

// titles remembers the titles of submissions, which are asked for with every change and stand in long descriptions.
type titles struct {
	mu   sync.Mutex // guards byID, held for an instant
	byID map[digest.Digest]string
}

const maxTitles = 4096

func (t *titles) of(id digest.Digest, read func() string) string {
	t.mu.Lock()
	title, ok := t.byID[id]
	t.mu.Unlock()
	if ok {
		return title
	}
	title = read()
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byID == nil || len(t.byID) >= maxTitles {
		t.byID = map[digest.Digest]string{}
	}
	t.byID[id] = title
	return title
}

func reasonText(r intake.Reason) string {
	out := r.Text
	if r.Item != "" {
		out = r.Item + ": " + out
	}
	if r.Path != "" {
		out += fmt.Sprintf(" (%q)", r.Path)
	}
	if r.Way != "" {
		out += "; " + r.Way
	}
	return out
}

// phaseName is how a state is called in answers.
func phaseName(p intake.Phase) string { return strings.ToLower(string(p)) }

// promises fills in how far the promises S2 and S3 hold for a registered submission.
func (s submissionsService) promises(v *nodepb.Submission, id digest.Digest) error {
	state := s.n.ledger.state()
	records, err := recordsOf(state, s.n.cfg.Centre, id)
	if errors.Is(err, registry.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	if s.n.losses.Has(v.GetNumbers()...) {
		v.LastError = wayBack
	}
	v.Published = true
	for i, rec := range records {
		copies, err := state.OffsiteCopies(rec)
		if err != nil {
			return err
		}
		if n := uint32(len(copies)); i == 0 || n < v.GetOffsiteCopies() {
			v.OffsiteCopies = n
		}
		if rec.GetStatementSignature() == "" || !state.Published(rec.GetSeq()) {
			v.Published = false
		}
	}
	return nil
}

// registeredView describes a submission that only the registry knows: after this centre was lost and came back.
func (s submissionsService) registeredView(id digest.Digest) (*nodepb.Submission, error) {
	records, err := recordsOf(s.n.ledger.state(), s.n.cfg.Centre, id)
	if errors.Is(err, registry.ErrNotFound) {
		return nil, fmt.Errorf("submission %s: %w", id.Hex(), rpc.ErrNotFound)
	}
	if err != nil {
		return nil, err
	}
	v := &nodepb.Submission{Id: id.Hex(), State: phaseName(intake.Registered), Records: uint64(len(records))}
	for _, rec := range records {
		v.Registrant, v.Centre, v.ReceivedAtMillis = rec.GetRegistrant(), rec.GetAuthority(), rec.GetReceivedAtMillis()
		v.Repository, v.Snapshot = rec.GetRepository(), rec.GetSnapshot()
		v.Numbers = append(v.Numbers, rec.GetNumber())
		v.Paths = append(v.Paths, rec.GetContent().GetPath())
		title, files, size := titleOf(s.n.keys, rec)
		if v.GetTitle() == "" {
			v.Title = title
		}
		v.Files, v.SizeBytes = v.GetFiles()+files, v.GetSizeBytes()+size
		if hidden, err := s.n.keys.openHidden(rec.GetContent().GetSealed()); err == nil {
			v.Batch = hidden.Fields[hiddenBatch]
		}
	}
	return v, s.promises(v, id)
}

// mayRead keeps officers to their centre and those below it, and a registrant to its own submissions.
func mayRead(caller identity.Subject, v *nodepb.Submission) error {
	if caller.Code != v.GetCentre() && !registry.Supervises(caller.Code, v.GetCentre()) {
		return fmt.Errorf("%s has no right to what centre %s received: %w", caller, v.GetCentre(), rpc.ErrDenied)
	}
	if caller.Has(identity.Registrant) && v.GetRegistrant() != registrantOf(caller) {
		return fmt.Errorf("submission %s: %w", v.GetId(), rpc.ErrNotFound)
	}
	return nil
}

// shown returns a submission that the caller may know of.
func (s submissionsService) shown(ctx context.Context, id digest.Digest) (*nodepb.Submission, error) {
	v, err := s.view(id)
	if err == nil {
		err = mayRead(rpc.CallerOf(ctx).Subject, v)
	}
	if err == nil && !s.n.submissionWithin(ctx, id, v.GetRegistrant()) {
		err = fmt.Errorf("submission %s is outside the limits of this account: %w", id.Hex(), rpc.ErrDenied)
	}
	if err != nil {
		return nil, err
	}
	return v, nil
}

func parseID(s string) (digest.Digest, error) {
	d, err := digest.Parse(s)
	if err != nil {
		return d, fmt.Errorf("submission ID %q: %w: %w", s, rpc.ErrInvalid, err)
	}
	return d, nil
}

// List returns this centre's submissions, oldest first, a page at a time.
func (s submissionsService) List(ctx context.Context, req *nodepb.ListSubmissionsRequest) (*nodepb.ListSubmissionsReply, error) {
	caller := rpc.CallerOf(ctx).Subject
	if err := mayRead(caller, &nodepb.Submission{Centre: s.n.cfg.Centre, Registrant: registrantOf(caller)}); err != nil {
		return nil, err
	}
	if req.GetLimit() > mostListed {
		return nil, fmt.Errorf("at most %d submissions in one answer, ask for the next page: %w", mostListed, rpc.ErrInvalid)
	}
	filter := intake.Filter{Registrant: req.GetRegistrant(), IDPrefix: req.GetIdPrefix(), Batch: req.GetBatch()}
	if caller.Has(identity.Registrant) {
		filter.Registrant = registrantOf(caller)
	}
	if phase := intake.Phase(strings.ToUpper(req.GetState())); slices.Contains(intake.Phases(), phase) {
		filter.Phases = []intake.Phase{phase}
	} else if phase != "" {
		return nil, fmt.Errorf("state %q: want one of %s: %w", req.GetState(), strings.ToLower(fmt.Sprint(intake.Phases())), rpc.ErrInvalid)
	}
	var err error
	if filter.After, err = parsePlace(req.GetAfter()); err != nil {
		return nil, err
	}
	place, units := (*intake.Summary).Place, newTurns(s.n.ledger)
	limit := int(cmp.Or(req.GetLimit(), usualListed))
	var all []intake.Summary
	if after := filter.After; len(filter.Phases) == 1 && slices.Contains(waitingPhases(), filter.Phases[0]) {
		place, filter.After = units.Place, intake.Place{}
		all = slices.DeleteFunc(s.n.quarantine.List(filter), func(x intake.Summary) bool { return place(&x).Compare(after) <= 0 })
		slices.SortFunc(all, func(a, b intake.Summary) int { return place(&a).Compare(place(&b)) })
	} else {
		if filter.NewestFirst = req.GetNewestFirst(); rpc.CallerOf(ctx).Limits.None() {
			filter.Limit = limit + 1
		}
		all = s.n.quarantine.List(filter)
	}
	reply := &nodepb.ListSubmissionsReply{}
	for i, room := 0, mostListBytes; i < len(all); i++ {
		if !s.n.submissionWithin(ctx, all[i].ID, all[i].Registrant) {
			continue
		}
		v, err := s.view(all[i].ID)
		if err != nil {
			return nil, err
		}
		v.Paths, v.Scope = nil, string(units.Scope(all[i].Registrant))
		reply.Submissions = append(reply.Submissions, v)
		if room -= proto.Size(v); i+1 < len(all) && (room <= 0 || len(reply.GetSubmissions()) == limit) {
			reply.NextAfter = formatPlace(place(&all[i]))
			break
		}
	}
	return reply, nil
}

// waitingPhases returns the phases in which submissions wait for something to be done with them.
func waitingPhases() []intake.Phase {
	return []intake.Phase{intake.Received, intake.Inspected, intake.Accepted, intake.Snapshotted}
}

// formatPlace and parsePlace are how callers hold a place in the list of submissions.
func formatPlace(p intake.Place) string {
	return p.ReceivedAt.Format(time.RFC3339Nano) + "/" + p.ID.Hex()
}

func parsePlace(s string) (p intake.Place, err error) {
	if s == "" {
		return p, nil
	}
	at, id, _ := strings.Cut(s, "/")
	if p.ReceivedAt, err = time.Parse(time.RFC3339Nano, at); err == nil {
		p.ID, err = parseID(id)
	}
	if err != nil {
		return p, fmt.Errorf("after %q: want next_after of the page before: %w: %w", s, rpc.ErrInvalid, err)
	}
	return p, nil
}

// Show returns one submission.
func (s submissionsService) Show(ctx context.Context, req *nodepb.ShowSubmissionRequest) (*nodepb.Submission, error) {
	id, err := parseID(req.GetId())
	if err != nil {
		return nil, err
	}
	v, err := s.shown(ctx, id)
	if err != nil {
		return nil, err
	}
	if v.GetOutstanding() != nil {
		gaps, err := s.n.quarantine.Lacking(ctx, id)
		if err != nil {
			return nil, err
		}
		v.Outstanding.First, _ = lackingFiles(gaps)
	}
	if !req.GetPackages() {
		return v, nil
	}
	v.Packages, v.Note, err = s.packages(ctx, id)
	return v, err
}

// packages returns what was declared of the packages of a submission; nothing if only the registry knows it, since this centre was recovered.
func (s submissionsService) packages(ctx context.Context, id digest.Digest) (out []*nodepb.SubmittedPackage, note string, err error) {
	err = s.n.quarantine.Recall(ctx, id, func(sub *intake.Submission) error {
		note = sub.Note
		for i := range sub.Records {
			r := &sub.Records[i]
			sha, sm := intake.PackageDigests(r.Files)
			p := &nodepb.SubmittedPackage{Title: r.Title, Files: uint64(len(r.Files)), Sha256: sha.Hex(), Sm3: sm.Hex(),
				Opening: r.Opening, Secrecy: r.Secrecy, Amends: r.Amends}
			for j := range r.Files {
				p.SizeBytes += uint64(r.Files[j].SizeBytes)
			}
			for _, e := range r.Metadata {
				p.Metadata = append(p.Metadata, &nodepb.MetadataElement{Name: e.Name, Value: e.Value})
			}
			out = append(out, p)
		}
		return nil
	})
	if isNotExist(err) {
		return nil, "", nil
	}
	return out, note, err
}

// reportPiece is how much of an inspection report one message carries.
const reportPiece = 1 << 20

// Report sends the inspection report as it was made.
func (s submissionsService) Report(req *nodepb.ShowSubmissionRequest, stream nodepb.Submissions_ReportServer) error {
	v, err := s.Show(stream.Context(), req)
	if err != nil {
		return err
	}
	id, err := parseID(v.GetId())
	if err != nil {
		return err
	}
	b, err := s.n.quarantine.Report(id)
	if isNotExist(err) {
		b, err = s.registeredReport(stream.Context(), id)
	}
	if err != nil {
		return err
	}
	for piece := range slices.Chunk(b, reportPiece) {
		if err := stream.Send(&nodepb.ReportReply{Report: piece}); err != nil {
			return err
		}
	}
	return nil
}

func (s submissionsService) registeredReport(ctx context.Context, id digest.Digest) ([]byte, error) {
	records, err := recordsOf(s.n.ledger.state(), s.n.cfg.Centre, id)
	if err != nil {
		return nil, fmt.Errorf("report of submission %s: %w", id.Hex(), rpc.ErrNotFound)
	}
	return s.n.files.report(ctx, records[0])
}

// Decide takes the decision of an officer of this centre's authority.
func (s submissionsService) Decide(ctx context.Context, req *nodepb.DecideRequest) (*nodepb.Submission, error) {
	caller := rpc.CallerOf(ctx).Subject
	if caller.Code != s.n.cfg.Centre {
		return nil, fmt.Errorf("officer %s decides at centre %s, not at %s: %w", caller, caller.Code, s.n.cfg.Centre, rpc.ErrDenied)
	}
	id, err := parseID(req.GetId())
	if err != nil {
		return nil, err
	}
	if _, err := s.shown(ctx, id); err != nil {
		return nil, err
	}
	if err := s.n.desk.Decide(id, req.GetVerdict(), caller, req.GetReasons()); err != nil {
		return nil, err
	}
	return s.view(id)
}

// Confirm takes the word of an officer of this centre for an item of the inspection.
func (s submissionsService) Confirm(ctx context.Context, req *nodepb.ConfirmRequest) (*nodepb.Submission, error) {
	caller := rpc.CallerOf(ctx).Subject
	if caller.Code != s.n.cfg.Centre {
		return nil, fmt.Errorf("officer %s confirms at centre %s, not at %s: %w", caller, caller.Code, s.n.cfg.Centre, rpc.ErrDenied)
	}
	id, err := parseID(req.GetId())
	if err != nil {
		return nil, err
	}
	if _, err := s.shown(ctx, id); err != nil {
		return nil, err
	}
	if err := s.n.desk.Confirm(id, req.GetItem(), req.GetResult(), caller, req.GetReason()); err != nil {
		return nil, err
	}
	return s.view(id)
}

// Watch streams the submission whenever it got on, until it has reached what the caller waits for.
func (s submissionsService) Watch(req *nodepb.WatchSubmissionRequest, stream nodepb.Submissions_WatchServer) error {
	id, err := parseID(req.GetId())
	if err != nil {
		return err
	}
	until, err := reached(req)
	if err != nil {
		return err
	}
	var last *nodepb.Submission
	for {
		moved, applied := s.n.desk.Changed(), s.n.ledger.state().Changed()
		v, err := s.shown(stream.Context(), id)
		if err != nil {
			return err
		}
		if last == nil || !proto.Equal(last, v) {
			if err := stream.Send(v); err != nil {
				return err
			}
			last = v
		}
		if until(v) {
			return nil
		}
		select {
		case <-stream.Context().Done():
			return stream.Context().Err()
		case <-moved:
		case <-applied:
		}
		job.Sleep(stream.Context(), 100*time.Millisecond) // many changes, one look
	}
}

// reached returns when a watcher is served; a returned or refused submission gets no further.
func reached(req *nodepb.WatchSubmissionRequest) (func(*nodepb.Submission) bool, error) {
	closed := func(v *nodepb.Submission) bool { return v.GetState() == "returned" || v.GetState() == "refused" }
	registered := func(v *nodepb.Submission) bool { return v.GetState() == "registered" }
	inspected := func(v *nodepb.Submission) bool { return v.GetState() != "announced" && v.GetState() != "received" }
	switch req.GetUntil() {
	case "registered", "":
		return func(v *nodepb.Submission) bool { return closed(v) || registered(v) }, nil
	case "decided":
		return func(v *nodepb.Submission) bool { return inspected(v) && v.GetState() != "inspected" }, nil
	case "inspected":
		return inspected, nil
	case "published":
		return func(v *nodepb.Submission) bool { return closed(v) || registered(v) && v.GetPublished() }, nil
	case "offsite":
		want := max(req.GetOffsiteCopies(), 1)
		return func(v *nodepb.Submission) bool {
			return closed(v) || registered(v) && v.GetPublished() && v.GetOffsiteCopies() >= want
		}, nil
	default:
		return nil, fmt.Errorf("wait until %q: want inspected, decided, registered, published or offsite: %w", req.GetUntil(), rpc.ErrInvalid)
	}
}

// recordsOf returns what was registered of a submission: by the centre, or else by the first other one.
func recordsOf(state *registry.State, centre string, id digest.Digest) ([]*registrypb.Record, error) {
	codes, err := state.AuthoritiesOf(id.Bytes())
	if err != nil {
		return nil, err
	}
	if len(codes) == 0 {
		return nil, fmt.Errorf("submission %s: %w", id.Hex(), registry.ErrNotFound)
	}
	if !slices.Contains(codes, centre) {
		centre = codes[0]
	}
	return state.RecordsBySubmission(centre, id.Bytes())
}

// recordsService answers about registered records.
type recordsService struct {
	nodepb.UnimplementedRecordsServer
	n *Node
}

// find returns the record of a number, or the first of a submission ID.
func (s recordsService) find(ctx context.Context, req *nodepb.ShowRecordRequest) (*registrypb.Record, error) {
	if err := s.n.ledger.Await(ctx, req.GetLevel()); err != nil {
		return nil, err
	}
	state := s.n.ledger.state()
	rec, err := state.RecordByNumber(req.GetNumber())
	if errors.Is(err, registry.ErrNumber) {
		if id, parseErr := digest.Parse(req.GetNumber()); parseErr == nil {
			var records []*registrypb.Record
			if records, err = recordsOf(state, s.n.cfg.Centre, id); err == nil {
				rec = records[0]
			}
		}
	}
	if err != nil {
		return nil, err
	}
	if caller := rpc.CallerOf(ctx).Subject; caller.Has(identity.Registrant) && rec.GetRegistrant() != registrantOf(caller) {
		return nil, fmt.Errorf("record %s: %w", req.GetNumber(), rpc.ErrNotFound)
	}
	if !s.n.recordWithin(ctx, rec) {
		return nil, fmt.Errorf("record %s is outside the limits of this account: %w", req.GetNumber(), rpc.ErrDenied)
	}
	return rec, nil
}

// opener returns what opens the hidden fields of a record for a caller: this node's keys for its own people, for those of
// the centres above the record's, and for the registrant itself; nothing for others, who learn what their own centre
// could tell them.
func (n *Node) opener(caller identity.Subject, rec *registrypb.Record) *keys {
	own := caller.Has(identity.Registrant) && rec.GetRegistrant() == registrantOf(caller)
	if own || n.mayKnow(caller, rec.GetAuthority()) {
		return n.keys
	}
	return nil
}

// mayKnow reports whether a caller is an officer who may know what this node can open of an authority's records.
func (n *Node) mayKnow(caller identity.Subject, authority string) bool {
	return !caller.Has(identity.Registrant) && (caller.Code == n.cfg.Centre || caller.Code == authority || registry.Supervises(caller.Code, authority))
}

// Show returns a record with its copies.
func (s recordsService) Show(ctx context.Context, req *nodepb.ShowRecordRequest) (*nodepb.Record, error) {
	rec, err := s.find(ctx, req)
	if err != nil {
		return nil, err
	}
	hidden := s.hidden(ctx, rec)
	v, err := s.viewWith(ctx, rec, hidden)
	if err != nil {
		return nil, err
	}
	if rec.GetAuthority() == s.n.cfg.Centre {
		if v.CarrierSets, err = s.n.carrierSets(rec); err != nil {
			return nil, err
		}
	}
	if err := s.conversions(ctx, rec, hidden, v); err != nil {
		return nil, err
	}
	if v.Versions, err = versions(s.n.ledger.state(), rec); err != nil || req.GetEvents() == 0 {
		return v, err
	}
	events, err := s.n.ledger.state().Events(rec, int(min(req.GetEvents(), maxEvents)))
	caller := rpc.CallerOf(ctx).Subject
	for _, e := range events {
		k := s.n.opener(caller, rec)
		if caller.Has(identity.Registrant) && e.GetKind() == string(life.Verified) && e.GetRepository() == "" {
			k = nil // a court may not want the registrant to know that it asks, and why
		}
		v.Events = append(v.Events, eventOf(k, e))
	}
	return v, err
}

// maxVersions bounds how far a chain of amendments is followed in either direction.
const maxVersions = 100

// versions returns the chain of amendments that a record stands in, oldest first, or nothing if it stands alone.
func versions(state *registry.State, rec *registrypb.Record) ([]*nodepb.Version, error) {
	var out []*nodepb.Version
	add := func(r *registrypb.Record) {
		out = append(out, &nodepb.Version{Number: r.GetNumber(), RegisteredAtMillis: r.GetRegisteredAtMillis(), State: phaseName(registry.StateOf(r))})
	}
	var err error
	for r := rec; len(out) < maxVersions && r.GetContent().GetAmendment() != nil; {
		if r, err = state.RecordBySeq(r.GetContent().GetAmendment().GetSeq()); err != nil {
			return nil, err
		}
		add(r)
	}
	slices.Reverse(out)
	add(rec)
	for r := rec; len(out) < 2*maxVersions && r.GetEnded().GetSuccessor() != ""; {
		if r, err = state.RecordByNumber(r.GetEnded().GetSuccessor()); err != nil {
			return nil, err
		}
		add(r)
	}
	if len(out) == 1 {
		return nil, nil
	}
	return out, nil
}

// hidden returns the hidden fields of a record, nil if the caller may not know them or this node cannot open them. Opening takes as long
// as all the rest of showing a record.
func (s recordsService) hidden(ctx context.Context, rec *registrypb.Record) *hiddenValues {
	h, err := s.n.opener(rpc.CallerOf(ctx).Subject, rec).openHidden(rec.GetContent().GetSealed())
	if err != nil {
		return nil
	}
	return &h
}

func (s recordsService) view(ctx context.Context, rec *registrypb.Record) (*nodepb.Record, error) {
	return s.viewWith(ctx, rec, s.hidden(ctx, rec))
}

func (s recordsService) viewWith(ctx context.Context, rec *registrypb.Record, hidden *hiddenValues) (*nodepb.Record, error) {
	state := s.n.ledger.state()
	v := &nodepb.Record{Record: rec, AppliedIndex: state.Applied(), Title: rec.GetContent().GetTitle()}
	if hidden != nil {
		v.Title, v.Files, v.SizeBytes = hidden.title()
	}
	v.Undisclosed = v.GetFiles() == 0 // a record has a file
	if owner, err := state.Member(rec.GetAuthority()); err == nil {
		v.Copies = append(v.Copies, &nodepb.Copy{
			Centre: owner.GetCode(), ServerId: registry.MemberID(owner), Owner: true, VerifiedAtMillis: rec.GetRegisteredAtMillis(), Domain: owner.GetDomain(),
		})
	}
	copies, err := state.OffsiteCopies(rec)
	if err != nil {
		return nil, err
	}
	for _, c := range copies {
		x := &nodepb.Copy{Centre: c.GetHolder(), ServerId: registry.ServerID(c.GetHolder(), c.GetHolderSerial()), VerifiedAtMillis: c.GetVerifiedAtMillis()}
		if m, err := state.Member(c.GetHolder()); err == nil {
			x.Domain = m.GetDomain()
		}
		v.Copies = append(v.Copies, x)
	}
	v.Published = state.Published(rec.GetSeq())
	v.State = phaseName(stateReached(rec, v.GetPublished()))
	v.Cancellation = cancellationOf(s.n.opener(rpc.CallerOf(ctx).Subject, rec), rec)
	return v, nil
}

// Certificate renders a record's certificate.
func (s recordsService) Certificate(ctx context.Context, req *nodepb.ShowRecordRequest) (*nodepb.CertificateReply, error) {
	rec, err := s.find(ctx, req)
	if err != nil {
		return nil, err
	}
	b, _, err := certificateOf(s.n.ledger.state(), s.n.opener(rpc.CallerOf(ctx).Subject, rec), rec)
	if err != nil {
		return nil, err
	}
	reply := &nodepb.CertificateReply{Certificate: b, Number: rec.GetNumber(), Status: s.standing(rec, true)}
	if rec.GetAuthority() == s.n.cfg.Centre {
		reply.Title = s.n.cfg.CertificateTitle
	}
	return reply, nil
}
