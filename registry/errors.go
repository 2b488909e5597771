package registry

import "dengbei/registry/registrypb"

// Refusals of commands. Each has a [Reject] code; a [Result] carries the code, [Result.Err] wraps the error.
var (
	// ErrMalformed is returned for a command that breaks the format: lengths, names, counts, times.
	ErrMalformed = registrypb.ErrMalformed
	// ErrNotFounded is returned for every command before the network was founded.
	ErrNotFounded = registrypb.ErrNotFounded
	// ErrFounded is returned for a second founding.
	ErrFounded = registrypb.ErrFounded
	// ErrInvitation is returned for an enrolment whose token is unknown or was made for another centre or role.
	ErrInvitation = registrypb.ErrInvitation
	// ErrInvitationUsed is returned when a token comes a second time, as an invitation or for an enrolment.
	ErrInvitationUsed = registrypb.ErrInvitationUsed
	// ErrInvitationExpired is returned for an enrolment or invitation past its date.
	ErrInvitationExpired = registrypb.ErrInvitationExpired
	// ErrActiveMember is returned for an enrolment of a code that has an active member which the invitation does not replace.
	ErrActiveMember = registrypb.ErrActiveMember
	// ErrNotMember is returned when a command needs an active member that the network does not have.
	ErrNotMember = registrypb.ErrNotMember
	// ErrUnknownRegistrant is returned for a registrant that is not known or belongs to another authority.
	ErrUnknownRegistrant = registrypb.ErrUnknownRegistrant
	// ErrUnknownRepository is returned for a repository that is not registered or belongs to another centre.
	ErrUnknownRepository = registrypb.ErrUnknownRepository
	// ErrRepositoryExists is returned for other content under a registered repository's ID.
	ErrRepositoryExists = registrypb.ErrRepositoryExists
	// ErrAgreementExists is returned for an agreement whose ID stands for other terms, or for one that has ended.
	ErrAgreementExists = registrypb.ErrAgreementExists
	// ErrNoAgreement is returned for a receipt that no agreement in force covers.
	ErrNoAgreement = registrypb.ErrNoAgreement
	// ErrStaleManifest is returned for a manifest whose parent is not the newest one of its repository.
	ErrStaleManifest = registrypb.ErrStaleManifest
	// ErrManifestExists is returned for a known manifest digest with another summary or repository.
	ErrManifestExists = registrypb.ErrManifestExists
	// ErrUnknownManifest is returned for a receipt over a manifest that is not registered or whose set differs.
	ErrUnknownManifest = registrypb.ErrUnknownManifest
	// ErrCheckpointOrder is returned for a checkpoint that is not larger than the last published one.
	ErrCheckpointOrder = registrypb.ErrCheckpointOrder
	// ErrCheckpointRoot is returned for a checkpoint beyond the log's size or with another root.
	ErrCheckpointRoot = registrypb.ErrCheckpointRoot
	// ErrUnknownRecord is returned for a position or number that is not registered, or not by this authority.
	ErrUnknownRecord = registrypb.ErrUnknownRecord
	// ErrUnknownKey is returned for a statement made with a key that is not the authority's registered one.
	ErrUnknownKey = registrypb.ErrUnknownKey
	// ErrKeyTaken is returned for a member one of whose keys serves another centre or purpose already.
	ErrKeyTaken = registrypb.ErrKeyTaken
	// ErrRegistrantExists is returned for other keys of a registered registrant without the wish to replace them.
	ErrRegistrantExists = registrypb.ErrRegistrantExists
	// ErrSuperseded is returned for acting on a record whose place another one took.
	ErrSuperseded = registrypb.ErrSuperseded
	// ErrCancelled is returned for acting on a cancelled record.
	ErrCancelled = registrypb.ErrCancelled
	// ErrNotPrepared is returned for the decision on a cancellation that nobody prepared, or that another one replaced.
	ErrNotPrepared = registrypb.ErrNotPrepared
	// ErrPreparationExpired is returned for a decision that comes too late.
	ErrPreparationExpired = registrypb.ErrPreparationExpired
	// ErrSameOfficer is returned when who prepared a cancellation decides on it.
	ErrSameOfficer = registrypb.ErrSameOfficer
	// ErrOtherRegistrant is returned for an amendment by neither the record's registrant nor its successor.
	ErrOtherRegistrant = registrypb.ErrOtherRegistrant
	// ErrCAHolder is returned for the demotion, removal or replacement of the member that has the network's CA.
	ErrCAHolder = registrypb.ErrCAHolder
	// ErrLevel is returned for what the build of some centre cannot read.
	ErrLevel = registrypb.ErrLevel
	// ErrFuture is returned for a command whose time has not come.
	ErrFuture = registrypb.ErrFuture

	// ErrDateUnconfirmed is returned for a command that needs the date while that is in doubt.
	ErrDateUnconfirmed = registrypb.ErrDateUnconfirmed
	// ErrNotOrdered is returned for a removal that nobody has prepared, or that another one replaced.
	ErrNotOrdered = registrypb.ErrNotOrdered
	// ErrOrderExpired is returned for the decision on a removal that comes too late.
	ErrOrderExpired = registrypb.ErrOrderExpired
	// ErrOneOfficer is returned when who prepared a removal decides on it.
	ErrOneOfficer = registrypb.ErrOneOfficer
	// ErrSignature is returned for a signature that does not verify with the registered key.
	ErrSignature = registrypb.ErrSignature
	// ErrTimeline is returned for a time-stamp over something else than the timeline has come to be.
	ErrTimeline = registrypb.ErrTimeline
	// ErrNoSM2 is returned for a decision without the SM2 signature that its authority has to add.
	ErrNoSM2 = registrypb.ErrNoSM2
	// ErrStaleUnit is returned for a version of a unit's entry that does not follow on the newest one.
	ErrStaleUnit = registrypb.ErrStaleUnit
	// ErrCreditCode is returned for a credit code that another unit has.
	ErrCreditCode = registrypb.ErrCreditCode
	// ErrDestroyed is returned for asking for the content of a record, or acting on it, once that was destroyed.
	ErrDestroyed = registrypb.ErrDestroyed
	// ErrItemDestroyed is returned for asking for the files of an item that was destroyed without the rest of its record.
	ErrItemDestroyed = registrypb.ErrItemDestroyed
	// ErrBlocked is returned for access to a record that may be classified, or to its submission.
	ErrBlocked = registrypb.ErrBlocked
	// ErrNotBlocked is returned for a step of a purge that lacks the one before.
	ErrNotBlocked = registrypb.ErrNotBlocked
	// ErrHeld is returned for the destruction of a record that somebody holds.
	ErrHeld = registrypb.ErrHeld
	// ErrNotAppraised is returned for what no approved appraisal says, or one that was stopped.
	ErrNotAppraised = registrypb.ErrNotAppraised
	// ErrDisposalWaits is returned for an order before the waiting time is over.
	ErrDisposalWaits = registrypb.ErrDisposalWaits
	// ErrSameAppraiser is returned when who prepared an appraisal approves it.
	ErrSameAppraiser = registrypb.ErrSameAppraiser
	// ErrReported is returned for a second annual report for one year.
	ErrReported = registrypb.ErrReported
	// ErrProtectionNotPrepared is returned for a decision on rules that nobody has prepared, that others replaced, or that comes too late.
	ErrProtectionNotPrepared = registrypb.ErrProtectionNotPrepared
	// ErrProtectionOneOfficer is returned when who prepared other rules decides on them.
	ErrProtectionOneOfficer = registrypb.ErrProtectionOneOfficer
	// ErrUnknownUse is returned for a request for use (利用申请) that nobody made at this centre.
	ErrUnknownUse = registrypb.ErrUnknownUse
	// ErrUseDecided is returned for a second decision on a request for use, unless it withdraws an approval.
	ErrUseDecided = registrypb.ErrUseDecided
	// ErrUseExpired is returned for a request that waited too long for its decision, and for a restore after the end of its approval.
	ErrUseExpired = registrypb.ErrUseExpired
	// ErrUseNotApproved is returned for a restore under a request that waits, was refused, or whose approval was withdrawn.
	ErrUseNotApproved = registrypb.ErrUseNotApproved
	// ErrUseSpent is returned when as many restores have begun under a request as were approved.
	ErrUseSpent = registrypb.ErrUseSpent
	// ErrTransferState is returned for a step that a transfer to the archive, its unit or one of its records is not ready for.
	ErrTransferState = registrypb.ErrTransferState
	// ErrUseOwn is returned when who asks for a restore approves it.
	ErrUseOwn = registrypb.ErrUseOwn
)

// Refusals of [State.Admit] and of values, which no log ever holds.
var (
	// ErrTooLarge is returned for a command above [MaxCommandBytes], and for a submission whose case does not fit: see [CaseFits].
	ErrTooLarge = registrypb.ErrTooLarge
	// ErrFewVoters is returned for the demotion or removal of a voter whose cosignature is needed.
	ErrFewVoters = registrypb.ErrFewVoters
	// ErrLastCopy is returned for the removal of a centre that has what no other centre is known to have.
	ErrLastCopy = registrypb.ErrLastCopy
	// ErrDraining is returned for what a centre is to take on while it prepares to be away or to leave.
	ErrDraining = registrypb.ErrDraining
	// ErrUnknownCode is returned for a code that is not in the table of divisions.
	ErrUnknownCode = registrypb.ErrUnknownCode
	// ErrLogbookHead is returned for a head of a logbook that ends before one that is registered.
	ErrLogbookHead = registrypb.ErrLogbookHead
	// ErrUnitEnded is returned for a submission of a unit that is no more.
	ErrUnitEnded = registrypb.ErrUnitEnded
	// ErrNotApproved is returned for a submission of a voluntary unit whose application is not approved.
	ErrNotApproved = registrypb.ErrNotApproved
	// ErrUnitState is returned for a change that does not follow on a unit's present entry.
	ErrUnitState = registrypb.ErrUnitState
	// ErrUnknownKind is returned for a command that this build does not know.
	ErrUnknownKind = registrypb.ErrUnknownKind
	// ErrNumber is returned for text that is no registration number.
	ErrNumber = registrypb.ErrNumber
)

// Errors of reading and of the directory.
var (
	// ErrNotFound is returned when the state holds no such item.
	ErrNotFound = registrypb.ErrNotFound
	// ErrRebuilding is returned in place of an answer while the state or the catalogue is rebuilt, as after damage.
	ErrRebuilding = registrypb.ErrRebuilding

	// ErrClosed is returned by readers of a state that was closed or replaced by a restored one.
	ErrClosed = registrypb.ErrClosed
	// ErrCorrupt is returned for a directory, value or snapshot that cannot be read.
	ErrCorrupt = registrypb.ErrCorrupt
)
