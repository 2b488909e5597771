package rpc

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"dengbei/chunkstore/digest"
	"dengbei/node/logbook"
	"dengbei/node/officer/account"
	"dengbei/node/officer/review"
	"dengbei/node/status/message"
	"dengbei/registry/intake"
	"dengbei/registry/papers/supervision"
	"dengbei/registry/registrypb"
	"dengbei/registry/tlog"
)

// Errors of the services themselves.
var (
	// ErrNotFound is returned for a number, submission or centre this node does not know.
	ErrNotFound = errors.New("not found")
	// ErrNotPublished is returned while no published checkpoint covers the record.
	ErrNotPublished = errors.New("not under a published checkpoint yet")
	// ErrNoLeader is returned when no leader is known: the quorum is away.
	ErrNoLeader = errors.New("no leader known, the quorum is away")
	// ErrOutcomeUnknown is returned when the reply to a proposal was lost: it may or may not be committed. Repeating is safe.
	ErrOutcomeUnknown = errors.New("outcome unknown, safe to repeat")
	// ErrRolledBack is returned to an officer or a unit for a change at a node whose data directory was rolled back, until it is released.
	ErrRolledBack = errors.New("the node's data directory was rolled back, so it takes no submissions, and officers can only read, suspend and release: see `dengbei node rollback`")
	// ErrRecovering is returned while this centre's repositories are not back yet.
	ErrRecovering = errors.New("this centre is not recovered yet")
	// ErrAway is returned when another centre that is needed does not answer; the text says which and what to do.
	ErrAway = errors.New("another centre does not answer")
	// ErrVolume is returned when a volume of this centre is not mounted or does not answer; the text says which.
	ErrVolume = errors.New("a storage volume is unreachable")
	// ErrUndeleted is returned when files cannot be deleted safely; the text says why.
	ErrUndeleted = errors.New("a deletion cannot proceed")
	// ErrSigner is returned when the device with the authority's key does not sign; the text says why.
	ErrSigner = errors.New("the signing device is unavailable")
	// ErrInvalid is returned for a request that cannot be meant.
	ErrInvalid = errors.New("invalid request")
	// ErrDiverged is returned when two centres' logs disagree: one of them is wrong, and nothing may be signed for it.
	ErrDiverged = errors.New("the logs of two centres disagree")
	// ErrState is returned when the object's state does not allow what is asked.
	ErrState = errors.New("not possible in this state")
	// ErrElsewhere is returned for what only another centre's node can do; the text says which.
	ErrElsewhere = errors.New("ask another node")
	// ErrTooOften is returned to a caller that asks faster than the node answers; the text says when to ask again.
	ErrTooOften = errors.New("asked too often")
	// ErrLost is returned when no verified copy of something can be found.
	ErrLost = errors.New("no verified copy found")
)

const (
	reasonInternal = "INTERNAL"
	domain         = "dengbei"
)

type row struct {
	err    error
	code   codes.Code
	reason string
}

// statusTable gives each domain error its code and public reason; the first match wins. Reasons are public: add, never
// rename.
func statusTable() []row {
	return []row{
		{ErrDenied, codes.PermissionDenied, "DENIED"},
		{ErrNotPublished, codes.FailedPrecondition, "NOT_PUBLISHED"},
		{ErrNoLeader, codes.Unavailable, "NO_LEADER"},
		{ErrOutcomeUnknown, codes.Aborted, "OUTCOME_UNKNOWN"},
		{ErrRolledBack, codes.FailedPrecondition, "ROLLED_BACK"},
		{ErrRecovering, codes.FailedPrecondition, "RECOVERING"},
		{ErrAway, codes.Unavailable, "CENTRE_AWAY"},
		{ErrVolume, codes.Unavailable, "VOLUME_UNREACHABLE"},
		{ErrUndeleted, codes.FailedPrecondition, "DELETION_STALLED"},
		{ErrSigner, codes.Unavailable, "SIGNER_UNAVAILABLE"},
		{ErrInvalid, codes.InvalidArgument, "INVALID"},
		{ErrDiverged, codes.DataLoss, "DIVERGED"},
		{ErrState, codes.FailedPrecondition, "STATE"},
		{ErrElsewhere, codes.FailedPrecondition, "ELSEWHERE"},
		{ErrTooOften, codes.ResourceExhausted, "TOO_OFTEN"},
		{ErrLost, codes.DataLoss, "LOST"},
		{ErrNotFound, codes.NotFound, "NOT_FOUND"},

		{account.ErrSignIn, codes.Unauthenticated, "SIGN_IN"},
		{account.ErrLocked, codes.Unauthenticated, "LOCKED"},
		{account.ErrSession, codes.Unauthenticated, "NOT_SIGNED_IN"},
		{account.ErrRevoked, codes.PermissionDenied, "REVOKED"},
		{account.ErrNewPassword, codes.FailedPrecondition, "NEW_PASSWORD"},
		{account.ErrWeak, codes.InvalidArgument, "WEAK_PASSWORD"},
		{account.ErrThrottled, codes.Unauthenticated, "THROTTLED"},
		{account.ErrUnknown, codes.NotFound, "UNKNOWN_ACCOUNT"},
		{account.ErrConflict, codes.PermissionDenied, "DUTY_CONFLICT"},
		{account.ErrFull, codes.ResourceExhausted, "ACCOUNTS_UNWRITABLE"},
		{account.ErrRule, codes.InvalidArgument, "ACCOUNT_RULE"},
		{review.ErrWaits, codes.FailedPrecondition, "REVIEW"},
		{review.ErrOwn, codes.PermissionDenied, "OWN_REVIEW"},
		{review.ErrUnknown, codes.NotFound, "UNKNOWN_REVIEW"},
		{review.ErrState, codes.FailedPrecondition, "REVIEW_STATE"},

		{intake.ErrFull, codes.ResourceExhausted, "QUARANTINE_FULL"},
		{intake.ErrRule, codes.InvalidArgument, "RULE"},
		{intake.ErrSyntax, codes.InvalidArgument, "MALFORMED_DESCRIPTION"},
		{intake.ErrExists, codes.AlreadyExists, "SUBMISSION_EXISTS"},
		{intake.ErrBusy, codes.Unavailable, "SUBMISSION_BUSY"},
		{intake.ErrNotFound, codes.NotFound, "SUBMISSION_NOT_FOUND"},
		{intake.ErrState, codes.FailedPrecondition, "SUBMISSION_STATE"},
		{intake.ErrAborted, codes.Aborted, "SUBMISSION_ABORTED"},
		{intake.ErrDamaged, codes.DataLoss, "QUARANTINE_DAMAGED"},

		{registrypb.ErrRebuilding, codes.Unavailable, "REBUILDING"},
		{registrypb.ErrSignature, codes.PermissionDenied, "SIGNATURE"},
		{registrypb.ErrUnknownRegistrant, codes.PermissionDenied, "UNKNOWN_REGISTRANT"},
		{registrypb.ErrCAHolder, codes.FailedPrecondition, "CA_HOLDER"},
		{registrypb.ErrLevel, codes.FailedPrecondition, "LEVEL"},
		{registrypb.ErrFuture, codes.FailedPrecondition, "FUTURE"},
		{registrypb.ErrDateUnconfirmed, codes.FailedPrecondition, "DATE_UNCONFIRMED"},
		{registrypb.ErrNotOrdered, codes.FailedPrecondition, "NOT_ORDERED"},
		{registrypb.ErrOrderExpired, codes.FailedPrecondition, "ORDER_EXPIRED"},
		{registrypb.ErrOneOfficer, codes.PermissionDenied, "ONE_OFFICER"},
		{registrypb.ErrFewVoters, codes.FailedPrecondition, "FEW_VOTERS"},
		{registrypb.ErrLastCopy, codes.FailedPrecondition, "LAST_COPY"},
		{registrypb.ErrDraining, codes.FailedPrecondition, "DRAINING"},
		{registrypb.ErrUnknownCode, codes.InvalidArgument, "UNKNOWN_CODE"},
		{registrypb.ErrTooLarge, codes.InvalidArgument, "COMMAND_TOO_LARGE"},
		{registrypb.ErrUnknownKind, codes.Unimplemented, "UNKNOWN_KIND"},
		{registrypb.ErrNumber, codes.InvalidArgument, "NUMBER"},
		{registrypb.ErrMalformed, codes.InvalidArgument, "MALFORMED"},
		{registrypb.ErrNotFounded, codes.Unavailable, "NOT_FOUNDED"},
		{registrypb.ErrFounded, codes.AlreadyExists, "FOUNDED"},
		{registrypb.ErrInvitationUsed, codes.PermissionDenied, "INVITATION_USED"},
		{registrypb.ErrInvitationExpired, codes.PermissionDenied, "INVITATION_EXPIRED"},
		{registrypb.ErrInvitation, codes.PermissionDenied, "INVITATION"},
		{registrypb.ErrActiveMember, codes.AlreadyExists, "ACTIVE_MEMBER"},
		{registrypb.ErrNotMember, codes.FailedPrecondition, "NOT_MEMBER"},
		{registrypb.ErrUnknownRepository, codes.NotFound, "UNKNOWN_REPOSITORY"},
		{registrypb.ErrRepositoryExists, codes.AlreadyExists, "REPOSITORY_EXISTS"},
		{registrypb.ErrAgreementExists, codes.AlreadyExists, "AGREEMENT_EXISTS"},
		{registrypb.ErrNoAgreement, codes.FailedPrecondition, "NO_AGREEMENT"},
		{registrypb.ErrStaleManifest, codes.Aborted, "STALE_MANIFEST"},
		{registrypb.ErrManifestExists, codes.AlreadyExists, "MANIFEST_EXISTS"},
		{registrypb.ErrUnknownManifest, codes.NotFound, "UNKNOWN_MANIFEST"},
		{registrypb.ErrCheckpointOrder, codes.FailedPrecondition, "CHECKPOINT_ORDER"},
		{registrypb.ErrCheckpointRoot, codes.DataLoss, "CHECKPOINT_ROOT"},
		{registrypb.ErrUnknownRecord, codes.NotFound, "UNKNOWN_RECORD"},
		{registrypb.ErrUnknownKey, codes.PermissionDenied, "UNKNOWN_KEY"},
		{registrypb.ErrKeyTaken, codes.AlreadyExists, "KEY_TAKEN"},
		{registrypb.ErrRegistrantExists, codes.AlreadyExists, "REGISTRANT_EXISTS"},
		{registrypb.ErrSuperseded, codes.FailedPrecondition, "SUPERSEDED"},
		{registrypb.ErrCancelled, codes.FailedPrecondition, "RECORD_CANCELLED"},
		{registrypb.ErrOtherRegistrant, codes.PermissionDenied, "OTHER_REGISTRANT"},
		{registrypb.ErrNotPrepared, codes.FailedPrecondition, "NOT_PREPARED"},
		{registrypb.ErrPreparationExpired, codes.FailedPrecondition, "PREPARATION_EXPIRED"},
		{registrypb.ErrSameOfficer, codes.PermissionDenied, "SAME_OFFICER"},
		{registrypb.ErrTimeline, codes.Aborted, "TIMELINE"},
		{registrypb.ErrNoSM2, codes.FailedPrecondition, "NO_SM2"},
		{registrypb.ErrStaleUnit, codes.Aborted, "STALE_UNIT"},
		{registrypb.ErrCreditCode, codes.AlreadyExists, "CREDIT_CODE"},
		{registrypb.ErrReported, codes.AlreadyExists, "REPORTED"},
		{registrypb.ErrProtectionNotPrepared, codes.FailedPrecondition, "PROTECTION_NOT_PREPARED"},
		{registrypb.ErrProtectionOneOfficer, codes.PermissionDenied, "PROTECTION_ONE_OFFICER"},
		{registrypb.ErrDestroyed, codes.FailedPrecondition, "RECORD_DESTROYED"},
		{registrypb.ErrItemDestroyed, codes.FailedPrecondition, "ITEM_DESTROYED"},
		{registrypb.ErrHeld, codes.FailedPrecondition, "RECORD_HELD"},
		{registrypb.ErrBlocked, codes.FailedPrecondition, "RECORD_BLOCKED"},
		{registrypb.ErrNotBlocked, codes.FailedPrecondition, "RECORD_NOT_BLOCKED"},
		{registrypb.ErrNotAppraised, codes.FailedPrecondition, "NOT_APPRAISED"},
		{registrypb.ErrDisposalWaits, codes.FailedPrecondition, "DISPOSAL_WAITS"},
		{registrypb.ErrSameAppraiser, codes.PermissionDenied, "SAME_APPRAISER"},
		{registrypb.ErrLogbookHead, codes.FailedPrecondition, "LOGBOOK_HEAD"},
		{registrypb.ErrUnknownUse, codes.NotFound, "UNKNOWN_USE"},
		{registrypb.ErrUseDecided, codes.FailedPrecondition, "USE_DECIDED"},
		{registrypb.ErrUseExpired, codes.FailedPrecondition, "USE_EXPIRED"},
		{registrypb.ErrUseNotApproved, codes.PermissionDenied, "USE_NOT_APPROVED"},
		{registrypb.ErrUseSpent, codes.FailedPrecondition, "USE_SPENT"},
		{registrypb.ErrUseOwn, codes.PermissionDenied, "USE_OWN"},
		{registrypb.ErrTransferState, codes.FailedPrecondition, "TRANSFER_STATE"},
		{registrypb.ErrUnitEnded, codes.FailedPrecondition, "UNIT_ENDED"},
		{registrypb.ErrNotApproved, codes.PermissionDenied, "NOT_APPROVED"},
		{registrypb.ErrUnitState, codes.FailedPrecondition, "UNIT_STATE"},
		{registrypb.ErrNotFound, codes.NotFound, "NOT_REGISTERED"},
		{registrypb.ErrClosed, codes.Unavailable, "STATE_CLOSED"},
		{registrypb.ErrCorrupt, codes.DataLoss, "STATE_CORRUPT"},

		{supervision.ErrStep, codes.InvalidArgument, "STEP"},
		{errStoreFull, codes.ResourceExhausted, "STORE_FULL"},
		{logbook.ErrUnwritable, codes.ResourceExhausted, "LOGBOOK_UNWRITABLE"},
		{digest.ErrMismatch, codes.DataLoss, "DIGEST_MISMATCH"},
		{digest.ErrSyntax, codes.InvalidArgument, "DIGEST_SYNTAX"},
		{tlog.ErrMalformed, codes.InvalidArgument, "MALFORMED_NOTE"},

		{context.Canceled, codes.Canceled, "CANCELLED"},
		{context.DeadlineExceeded, codes.DeadlineExceeded, "DEADLINE"},
	}
}

var statusRows = statusTable()

// ToStatus gives err its gRPC code and reason. An error that the table does not know becomes INTERNAL without its text.
func ToStatus(err error) error {
	_, out := toStatus(err)
	return out
}

// toStatus also returns the reason, empty for an error that had a status already.
func toStatus(err error) (reason string, out error) {
	if err == nil {
		return "", nil
	}
	var remote *Error
	if errors.As(err, &remote) && remote.Reason != "" {
		return remote.Reason, withReason(remote.Code, remote.Reason, message.Of(err))
	}
	for _, r := range statusRows {
		if errors.Is(err, r.err) {
			return r.reason, withReason(r.code, r.reason, message.Of(err))
		}
	}
	if s, ok := status.FromError(err); ok && s.Code() != codes.Unknown {
		return "", err
	}
	return reasonInternal, withReason(codes.Internal, reasonInternal, &message.Message{Text: "internal error, see the node's log"})
}

// Refused reports whether err says that the caller may not, or is not known to be who may.
func Refused(err error) bool {
	code := status.Code(ToStatus(err))
	return code == codes.PermissionDenied || code == codes.Unauthenticated
}

// ReasonOf returns the public reason of a domain error.
func ReasonOf(err error) string {
	reason, _ := toStatus(err)
	return reason
}

// maxDetailBytes bounds a status with codes: gRPC clients in other languages accept 8 KiB of metadata.
const maxDetailBytes = 3 << 10

func withReason(code codes.Code, reason string, m *message.Message) error {
	s := status.New(code, m.Text)
	d, err := s.WithDetails(&errdetails.ErrorInfo{Reason: reason, Domain: domain})
	if err != nil {
		return s.Err()
	}
	for _, part := range PartsOf(m) {
		if more, err := d.WithDetails(part); err == nil && proto.Size(more.Proto()) <= maxDetailBytes {
			d = more
		}
	}
	return d.Err()
}

// Is lets an error of another node match the sentinel of its reason.
func (e *Error) Is(target error) bool {
	for _, r := range statusRows {
		if r.reason == e.Reason {
			return r.err == target
		}
	}
	return false
}

// Reasons returns an error for each public reason, as a client gets it.
func Reasons() (all []*Error) {
	for _, r := range statusRows {
		if !slices.ContainsFunc(all, func(e *Error) bool { return e.Reason == r.reason }) {
			all = append(all, &Error{Code: r.code, Reason: r.reason, Message: r.err.Error()})
		}
	}
	return all
}

// ByReason returns the sentinel of a public reason, or an error with the reason's name.
func ByReason(reason string) error {
	for _, r := range statusRows {
		if r.reason == reason {
			return r.err
		}
	}
	return fmt.Errorf("reason %s", reason)
}
