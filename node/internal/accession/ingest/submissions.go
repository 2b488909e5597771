package ingest

import (
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"io"
	"time"

	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/identity"
	"dengbei/node/internal/accession/series"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/intake"
	"dengbei/registry/registrypb"
)

// SubmissionsServer receives deliveries and answers about them.
type SubmissionsServer struct {
	nodepb.UnimplementedSubmissionsServer
	*Service
}

// maxDescriptionBytes bounds a description in memory: about a million files. Of those longer than longDescriptionBytes,
// maxLongDescriptions are read at a time, and each registrant has one under way; the others wait.
const (
	maxDescriptionBytes  = 256 << 20
	longDescriptionBytes = 4 << 20
	maxLongDescriptions  = 2
)

// Submit receives one delivery. Nothing needs the quorum: a centre that is cut off receives and hands out receipts.
func (s SubmissionsServer) Submit(unattended nodepb.Submissions_SubmitServer) error {
	return s.receive(unattended, s.receiveFiles)
}

// receive admits a delivery by its description, and has content receive the rest.
func (s *Service) receive(unattended nodepb.Submissions_SubmitServer, content func(*Attended, *Upload, digest.Digest, *intake.Submission, []byte) error) error {
	unit, err := s.Unit(unattended.Context())
	if err != nil {
		return err
	}
	v, err := s.admission.Enter(unattended.Context(), unit)
	if err != nil {
		return err
	}
	defer v.Leave()
	returned := make(chan struct{})
	defer close(returned)
	stream := Attend(unattended, Patience, returned)
	sub, signature, err := s.ReceiveAnnouncement(stream, v)
	if err != nil {
		return err
	}
	id, err := s.Admit(stream.Context(), sub, signature)
	if err != nil {
		return err
	}
	return content(stream, v, id, sub, signature)
}

func (s SubmissionsServer) receiveFiles(stream *Attended, v *Upload, id digest.Digest, sub *intake.Submission, signature []byte) error {
	if v.later {
		return s.announce(stream, v, id, sub, signature)
	}
	receive, committing := s.quarantine.Receive, stream.Context()
	if v.GoesOn() {
		// What is here whole is worth a receipt, whether its sender is still there or asks again.
		receive, committing = s.quarantine.Resume, s.admission.open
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
			s.tidyUnfinished()
		}
	}()
	coming := sub.DiskBytes() - in.HereBytes()
	s.makeRoom(v.unit, coming)
	if err := v.Expect(coming); err != nil {
		return err
	}
	record, file, offset := in.Wanted()
	if v.GoesOn() {
		wanted := &nodepb.Wanted{Record: uint32(record), File: uint32(file), Offset: uint64(offset), TakesZstd: true, TakesBatches: true}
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
func (s *Service) received(id digest.Digest) (*nodepb.SubmitReply, error) {
	receipt, err := s.acknowledge(id)
	if err != nil {
		return nil, err
	}
	s.pipeline.noteError(id, nil) // what kept an earlier delivery that this one replaces is past
	s.pipeline.announce()
	view, err := s.view(id)
	return &nodepb.SubmitReply{Id: id.Hex(), Receipt: receipt, Submission: view}, err
}

// begin starts to receive a submission, or answers one that was handed in before.
func (s *Service) begin(ctx context.Context, id digest.Digest, sub *intake.Submission, signature []byte,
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

// Unit returns the registrant that a call comes from, which must be one of this centre. Nothing is read before.
func (s *Service) Unit(ctx context.Context) (string, error) {
	caller := rpc.CallerOf(ctx).Subject
	if err := s.here(caller); err != nil {
		return "", err
	}
	unit := call.RegistrantOf(caller)
	return unit, s.mayHandIn(unit)
}

// here refuses people of other centres.
func (s *Service) here(caller identity.Subject) error {
	if caller.Code != s.cfg.Centre {
		return fmt.Errorf("records of authority %s are handed in at that centre's node, this is %s: %w", caller.Code, s.cfg.Centre, rpc.ErrElsewhere)
	}
	return nil
}

// mayHandIn refuses what is for a registrant if the centre takes nothing in, or nothing of that one.
func (s *Service) mayHandIn(unit string) error {
	if own, err := s.ledger.State().MemberByServerID(s.serverID); err == nil && own.GetDrainingSinceMillis() != 0 {
		return message.New("about.centre", "centre", s.cfg.Centre).Wrap(registry.ErrDraining)
	}
	_, err := s.ledger.State().Registrant(unit)
	if errors.Is(err, registry.ErrNotFound) {
		err = fmt.Errorf("registrant %q: %w", unit, registry.ErrUnknownRegistrant)
	}
	if err == nil {
		err = s.ledger.State().MayHandIn(unit, time.Now().UnixMilli())
	}
	return err
}

// minKeptDescription is from where on a description is worth keeping: half a second at 1 Mbit/s.
const minKeptDescription = 64 << 10

// ReceiveAnnouncement reads the description, piece by piece. That of a sender who may go on later is kept.
func (s *Service) ReceiveAnnouncement(stream *Attended, v *Upload) (sub *intake.Submission, signature []byte, err error) {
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
		if err := s.quarantine.KeepDescription(v.unit, sum, description); err != nil {
			s.log.Warn("a description is not kept, and will be sent again", "err", err)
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
			if long = s.quarantine.KeptDescriptionBytes(v.unit, sum) > longDescriptionBytes; long {
				if err := v.Describe(stream.Context()); err != nil {
					return nil, nil, err
				}
			}
			description = s.quarantine.KeptDescription(v.unit, sum)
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
					s.quarantine.DiscardDescription(v.unit, sum))
			}
			sub, err := v.Parse(description)
			v.Described()
			v.later = a.GetFilesLater()
			return sub, a.GetSignature(), err
		}
	}
}

// Admit checks who hands in, for whom and with whose signature, before a byte is taken.
func (s *Service) Admit(ctx context.Context, sub *intake.Submission, signature []byte) (digest.Digest, error) {
	caller := rpc.CallerOf(ctx).Subject
	id, err := intake.ID(sub)
	if err != nil {
		return id, err
	}
	if sub.Registrant != call.RegistrantOf(caller) {
		return id, fmt.Errorf("the description is for registrant %q, the credential is of %q: %w", sub.Registrant, call.RegistrantOf(caller), rpc.ErrDenied)
	}
	if sub.Authority != s.cfg.Centre {
		return id, fmt.Errorf("records of authority %s are handed in at that centre's node, this is %s: %w", sub.Authority, s.cfg.Centre, rpc.ErrElsewhere)
	}
	if recordinfo.IsConversion(sub.Batch) || isOwn(sub) {
		return id, &intake.RuleError{Rule: intake.RuleForm, Item: "batch", What: "is kept for the centre's own conversions and imports", Way: "give another name"}
	}
	if err := checkSender(ctx, sub); err != nil {
		return id, err
	}
	if sub.Class != "" && !registry.ValidClass(sub.Class) {
		return id, &intake.RuleError{Rule: intake.RuleForm, Item: "class", What: fmt.Sprintf("%.80q names no protection class", sub.Class),
			Way: "give a class of the centre, such as " + storage.DefaultClass}
	}
	registrant, err := s.ledger.State().Registrant(sub.Registrant)
	if errors.Is(err, registry.ErrNotFound) {
		return id, fmt.Errorf("registrant %q: %w", sub.Registrant, registry.ErrUnknownRegistrant)
	}
	if err != nil {
		return id, err
	}
	if !signedBy(registrant, id, signature) {
		return id, fmt.Errorf("submission %s by %s: %w", id.Hex(), sub.Registrant, registry.ErrSignature)
	}
	if err := s.NotBlocked(id); err != nil {
		return id, errors.Join(err, s.quarantine.EraseDescriptions(sub.Registrant))
	}
	if err := mayAmend(s.ledger.State(), sub, id, registrant); err != nil {
		return id, err
	}
	if err := s.mayCorrect(sub, id); err != nil {
		return id, err
	}
	if sub.Series != "" {
		if err := series.Admit(s.ledger.State(), sub.Registrant, sub.Series); err != nil {
			return id, err
		}
	}
	if err := recordinfo.MayReport(s.ledger.State(), sub, id); err != nil {
		return id, err
	}
	sealedCase, err := recordinfo.SealCase(s.ledger.State(), sub)
	if err != nil {
		return id, err
	}
	recipients, err := keyring.Readers(s.ledger.State(), s.cfg.Centre)
	if err != nil {
		return id, err
	}
	if len(recipients) == 0 {
		return id, nil // a replica that does not know its own members yet; the registration will tell
	}
	name, err := s.keys.NameOf(s.ledger.State(), registrant)
	if err != nil {
		return id, err
	}
	fit, err := fitting(sub, name, s.cfg.Current().AuthorityName, recipients, sealedCase)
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
		if old, err := state.MayAmend(by, sub.Records[i].Amends); err != nil {
			if old.GetPurgedAtMillis() != 0 {
				err = message.New("amendment.of_purged").Wrap(err)
			}
			return fmt.Errorf("record %d amends %s: %w", i, sub.Records[i].Amends, err)
		}
	}
	return nil
}

// signedBy reports whether a registrant has signed a submission with a key that it has now.
func signedBy(r *registrypb.Registrant, id digest.Digest, signature []byte) bool {
	return registry.SignedBy(r, registry.SubmissionStatement(id.Bytes()), signature)
}

// existing returns the answer for a submission that was handed in before, here or before this centre was lost. It is nil if
// the bytes are to be taken: they are new, or what is here of them is of no use.
func (s *Service) existing(ctx context.Context, id digest.Digest, signature []byte) (*nodepb.SubmitReply, error) {
	state, err := s.quarantine.Load(id)
	switch {
	case errors.Is(err, intake.ErrDamaged):
		return nil, nil
	case storage.IsNotExist(err):
		view, err := s.RegisteredView(id)
		if errors.Is(err, rpc.ErrNotFound) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		if stored, err := s.isStored(ctx, id); !stored {
			return nil, err
		}
		return &nodepb.SubmitReply{Id: id.Hex(), Existing: true, Submission: view}, nil
	case err != nil:
		return nil, err
	}
	if state.Freed && s.losses.Has(state.Numbers...) {
		return nil, nil
	}
	if state.Freed && state.Phase == intake.Registered {
		if gone, err := s.forgotten(id); gone || err != nil {
			return nil, err
		}
		if stored, err := s.isStored(ctx, id); !stored {
			return nil, err
		}
	}
	if state.Phase != intake.Registered {
		// The unit may have another key than when it handed in first, and only the present one counts.
		if err := s.quarantine.PutSignature(id, signature); err != nil {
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
func (s *Service) firstAnswer(id digest.Digest, state intake.State) (*nodepb.SubmitReply, error) {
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

// again puts a submission that was returned or refused before the pipeline once more: a refusal never blocks a re-send. It
// reports false if the bytes that are here are no longer those that were received.
func (s *Service) again(ctx context.Context, id digest.Digest) (whole bool, err error) {
	err = s.pipeline.quarantine.Verify(ctx, id)
	if errors.Is(err, intake.ErrRule) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, s.pipeline.SetState(id, func(st *intake.State) error {
		if st.Phase != intake.Returned && st.Phase != intake.Refused {
			return nil
		}
		st.EarlierReasons = st.ReasonsToKeep()
		st.Phase, st.Reasons, st.Inspection, st.DecidedBy = intake.Received, nil, "", ""
		return nil
	})
}

// receiveFile takes a file, of which first came already, if it is not nil.
func receiveFile(stream *Attended, v *Upload, in *intake.Incoming, record, file int, path string, first *nodepb.FileData) error {
	r := &fileReader{stream: stream, upload: v, record: uint32(record), file: uint32(file)}
	if first != nil {
		if err := r.take(first); err != nil {
			return fmt.Errorf("file %q: %w", path, err)
		}
	}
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
	stream       *Attended
	upload       *Upload
	record, file uint32
	rest         []byte
	plain        []byte // room for what comes compressed
	last         bool
	err          error
}

// take makes d the next bytes to be read.
func (r *fileReader) take(d *nodepb.FileData) (err error) {
	data := d.GetData()
	if d.GetPlainBytes() > 0 {
		if r.plain, err = decompress(r.plain, data, d.GetPlainBytes()); err != nil {
			return err
		}
		data = r.plain
	}
	r.rest, r.last = data, d.GetLast()
	return nil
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
		r.err = r.take(d)
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	r.upload.Arrived(n)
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
func (s *Service) acknowledge(id digest.Digest) (*nodepb.Receipt, error) {
	state, err := s.quarantine.Load(id)
	if err != nil {
		return nil, err
	}
	_, serial, err := registry.ParseServerID(s.serverID)
	if err != nil {
		return nil, err
	}
	r := &nodepb.Receipt{
		Submission: id.Hex(), Centre: s.cfg.Centre, CentreSerial: serial, Registrant: state.Registrant,
		Files: uint64(state.Files), SizeBytes: uint64(state.SizeBytes), ReceivedAtMillis: state.ReceivedAt.UnixMilli(),
	}
	now, err := s.keys.Signing()
	if err != nil {
		return nil, err
	}
	r.Signature = ed25519.Sign(now.Receipt, receiptText(r))
	b, err := proto.Marshal(r)
	if err != nil {
		return nil, fmt.Errorf("receipt of %s: %w", id.Hex(), err)
	}
	err = s.quarantine.SetState(id, func(st *intake.State) error {
		st.Receipt = b
		return nil
	})
	// The bytes are safe, so the receipt is due on a full disk too; it follows from the state, and is made again, the same,
	// when it is asked for.
	if err != nil && !errors.Is(err, intake.ErrFull) {
		return nil, fmt.Errorf("receipt of %s: %w", id.Hex(), err)
	}
	if s.noteReceipt != nil {
		s.noteReceipt(id.Hex(), state.Registrant)
	}
	return r, nil
}

// Decide takes the decision of an officer of this centre's authority.
func (s SubmissionsServer) Decide(ctx context.Context, req *nodepb.DecideRequest) (*nodepb.Submission, error) {
	caller := rpc.CallerOf(ctx).Subject
	if caller.Code != s.cfg.Centre {
		return nil, fmt.Errorf("officer %s decides at centre %s, not at %s: %w", caller, caller.Code, s.cfg.Centre, rpc.ErrDenied)
	}
	id, err := call.ParseID(req.GetId())
	if err != nil {
		return nil, err
	}
	before, err := s.shown(ctx, id)
	if err != nil {
		return nil, err
	}
	if before.GetErasable() && req.GetVerdict() == "refuse" {
		return s.eraseRefused(id, before, caller, req.GetReasons())
	}
	terms := Terms{s.info.OfficerName(ctx), req.GetAcknowledgement(), req.GetRequireAcknowledgement(), req.GetSameItems()}
	if err := s.pipeline.DecideOn(terms, id, req.GetVerdict(), caller, req.GetReasons()); err != nil {
		return nil, err
	}
	return s.view(id)
}

// Confirm takes the word of an officer of this centre for an item of the inspection, or for some of its secrecy questions.
func (s SubmissionsServer) Confirm(ctx context.Context, req *nodepb.ConfirmRequest) (*nodepb.Submission, error) {
	caller := rpc.CallerOf(ctx).Subject
	if caller.Code != s.cfg.Centre {
		return nil, fmt.Errorf("officer %s confirms at centre %s, not at %s: %w", caller, caller.Code, s.cfg.Centre, rpc.ErrDenied)
	}
	id, err := call.ParseID(req.GetId())
	if err != nil {
		return nil, err
	}
	if _, err := s.shown(ctx, id); err != nil {
		return nil, err
	}
	if err := s.pipeline.confirm(id, req, caller); err != nil {
		return nil, err
	}
	return s.view(id)
}
