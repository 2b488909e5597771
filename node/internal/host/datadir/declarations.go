package datadir

import "slices"

// Declarations returns all stores. The first whose patterns fit a file has it, so a store stands before one whose directory it lies in.
//
// After a change, run: go test ./node/internal/host/datadir -update
func Declarations() []Declaration {
	return slices.Concat(scratchStores(), keyStores(), registryStores(), recordStores(), decisionStores(), progressStores(), localStores())
}

// scratchStores lie inside other stores.
func scratchStores() []Declaration {
	return []Declaration{{
		Store: TemporaryFiles, Name: "temporary files", Kind: Cache,
		Files:    []string{"**/.tmp-*", "unpacked-*"},
		Damage:   Damage{Effect: "never read", Unreported: AnyDamage},
		Recovery: MadeAgain, Merger: Ends, Purge: Temporary,
		Holds: Files, Disposal: Temporary,
	}, {
		Store: Locks, Name: "lock files", Kind: Cache,
		Files:    []string{"quarantine/lock", "logbooks/*/lock"},
		Damage:   Damage{Effect: "made again", Fixed: true},
		Recovery: MadeAgain, Merger: Ends, Purge: NoContent,
	}, {
		Store: Probes, Name: "disk probes", Kind: Cache,
		Files:    []string{"raft/probe", "state/probe"},
		Damage:   Damage{Effect: "never read; written every two seconds", Unreported: AnyDamage},
		Recovery: MadeAgain, Merger: Ends, Purge: NoContent,
	}}
}

func keyStores() []Declaration {
	return []Declaration{{
		Store: SigningKeys, Name: "signing keys", Kind: Key,
		Files: []string{"keys/authority*.key", "keys/receipt.key", "keys/cosigner.key", "keys/signing-*/"},
		Damage: Damage{
			Effect: "have the centre [enrolled again and recovered](../operations/recovery.md); for the SM2 key, `dengbei key rotate`",
			Fixed:  true,
		},
		Recovery: Replaced, Merger: Ends, Purge: NoContent,
	}, {
		Store: SealingKeys, Name: "sealing keys", Kind: Key,
		Damage:   Damage{Effect: "move the file aside, start the node, and run `dengbei recover` with the escrow shares", Fixed: true},
		Recovery: FromShares, Merger: TakenOver, Purge: NoContent,
	}, {
		Store: Passwords, Name: "repository passwords", Kind: Key,
		Damage:   Damage{Effect: "move the file aside, start the node, and run `dengbei recover` with the escrow shares", Fixed: true},
		Recovery: FromShares, Merger: TakenOver, Purge: NoContent,
	}, {
		Store: LogKey, Name: "log key", Kind: Key,
		Damage:   Damage{Effect: "it comes back from the network"},
		Recovery: FromNetwork, Merger: Shared, Purge: NoContent,
	}, {
		Store: GossipKey, Name: "gossip key", Kind: Key,
		Damage: Damage{
			Effect:     "it comes back from the network; at the CA's holder, any key becomes the network's",
			Unreported: FlippedBit,
		},
		Recovery: FromNetwork, Merger: Shared, Purge: NoContent,
	}, {
		Store: CA, Name: "CA", Kind: Key,
		Files:    []string{"ca/", "ca.replaced-*/"},
		Damage:   Damage{Effect: "move it aside, and [bring the CA back](../operations/recovery.md#move-the-ca)", Fixed: true},
		Recovery: FromShares, Merger: Ends, Purge: NoContent,
	}, {
		Store: NodeCredential, Name: "node credential", Kind: Key,
		Damage:   Damage{Effect: "have the centre [enrolled again and recovered](../operations/recovery.md)", Fixed: true},
		Recovery: Replaced, Merger: Ends, Purge: NoContent,
	}, {
		Store: Credentials, Name: "officers' credentials", Kind: Key,
		Damage:   Damage{Effect: "the officer cannot sign in with it", Alias: "account sign-in"},
		Recovery: Replaced, Merger: Ends, Purge: NoContent, Gone: "logins",
	}, {
		Store: Enrolment, Name: "enrolment", Kind: Key,
		Files:    []string{"network.pb", "founding.pb"},
		Damage:   Damage{Effect: "have the centre [enrolled again and recovered](../operations/recovery.md)", Fixed: true},
		Recovery: Replaced, Merger: Ends, Purge: NoContent,
	}}
}

// registryStores are in the order in which a purge erases them: a Raft snapshot is a copy of the state.
func registryStores() []Declaration {
	return []Declaration{{
		Store: State, Name: "state", Kind: Registry,
		Damage: Damage{
			Effect:  "rebuilt from the Raft snapshot and log, with `healed`. Content that differs from the voters' raises `diverged`",
			InPlace: true, Unreported: AnyDamage, Alias: "/state/",
		},
		Recovery: FromNetwork, Merger: Shared, Purge: Erased,
		Holds: Titles, Disposal: Stays,
	}, {
		Store: DamagedState, Name: "last damaged state", Kind: Cache,
		Damage:   Damage{Effect: "never read", Unreported: AnyDamage},
		Recovery: MadeAgain, Merger: Ends, Purge: Removed,
		Holds: Titles, Disposal: Stays,
	}, {
		Store: NewState, Name: "state being rebuilt", Kind: Cache,
		Damage:   Damage{Effect: "the rebuild starts again", Unreported: AnyDamage},
		Recovery: MadeAgain, Merger: Ends, Purge: Removed,
		Holds: Titles, Disposal: Stays,
	}, {
		Store: ImportedState, Name: "snapshot being imported", Kind: Cache,
		Damage:   Damage{Effect: "the import starts again", Unreported: AnyDamage},
		Recovery: MadeAgain, Merger: Ends, Purge: Removed,
		Holds: Titles, Disposal: Stays,
	}, {
		Store: Verdict, Name: "[contradicted state](../operations/diverged.md)", Kind: Local,
		Damage:   Damage{Effect: "the node does not start, and names the remedy"},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: Applied, Name: "[applied position](../design/one-history.md#a-replica-never-goes-back)", Kind: Local,
		Damage:   Damage{Effect: "after a crash, the node shows no records until it has a leader", Unreported: AnyDamage},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: RaftSnapshots, Name: "Raft snapshots", Kind: Registry,
		Damage:   Damage{Effect: "the scrub replaces a damaged one; one that arrives damaged is fetched again", Fixed: true},
		Recovery: FromNetwork, Merger: Shared, Purge: Erased,
		Holds: Titles, Disposal: Stays,
	}, {
		Store: Raft, Name: "Raft log", Kind: Registry,
		Damage: Damage{
			Effect:  "an entry that the snapshot covers is replaced by it; any other stops the node, which names the file and the remedy",
			InPlace: true, Unreported: AnyDamage, Alias: "/raft",
		},
		Recovery: FromNetwork, Merger: Shared, Purge: Erased,
		Holds: Titles, Disposal: Stays,
	}}
}

// recordStores are the records and what is derived from them.
func recordStores() []Declaration {
	return []Declaration{{
		Store: Repositories, Name: "own repositories", Kind: Records,
		Files:    []string{"repositories/*/config", "repositories/*/*/"},
		Damage:   Damage{Effect: "found on reading and by the scrub; repaired from other centres", Fixed: true},
		Recovery: FromNetwork, Merger: TakenOver, Purge: ByOrder,
		Holds: Files, Disposal: ByOrder,
	}, {
		Store: Held, Name: "held copies", Kind: Records,
		Files:    []string{"held/*/config", "held/*/*/"},
		Damage:   Damage{Effect: "found on reading and by the scrub; repaired from other centres", Fixed: true},
		Recovery: FromNetwork, Merger: Ends, Purge: ByOrder,
		Holds: Files, Disposal: ByOrder,
	}, {
		Store: RepositoryNotes, Name: "notes in repositories", Kind: Cache,
		Files:    []string{"repositories/*/README.txt*", "repositories/*/node-repository.json*", "held/*/README.txt*", "held/*/node-repository.json*"},
		Damage:   Damage{Effect: "written again"},
		Recovery: MadeAgain, Merger: Rebuilt, Purge: NoContent,
	}, {
		Store: Documents, Name: "manifests and reports", Kind: Records,
		Damage:   Damage{Effect: "found on reading and by the scrub; repaired from other centres", Fixed: true},
		Recovery: FromNetwork, Merger: TakenOver, Purge: ByOrder,
		Holds: Titles, Disposal: Stays,
	}, {
		Store: ConfigurationDigest, Name: "configuration digest", Kind: Local,
		Damage:   Damage{Effect: "the audit log notes a changed configuration"},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: AuditLogs, Name: "audit logs", Kind: Records,
		Files:    []string{"logbooks/*/*.jsonl*", "logbooks/*/cut-*"}, // a cut is the torn end that a crash has left
		Damage:   Damage{Effect: "the scrub follows each hash chain, and the head is compared with the registry", InPlace: true},
		Recovery: FromNetwork, Merger: Ends, Purge: Stays,
		Holds: Remarks, Disposal: Stays,
	}, {
		Store: RecognisedText, Name: "[recognised text](../formats/recognised-text.md)", Kind: Costly,
		Damage: Damage{
			Effect:  "a damaged page is fetched from the record's repository when it is needed, or else read again",
			InPlace: true, Unreported: AnyDamage,
		},
		Recovery: FromNetwork, Merger: TakenOver, Purge: Erased,
		Holds: Words, Disposal: Erased,
	}, {
		Store: Catalogue, Name: "catalogue", Kind: Cache,
		Files: []string{"catalogue.db*"},
		Damage: Damage{
			Effect:  "set aside and refilled, with `healed`; meanwhile no answer says \"not registered\"",
			InPlace: true, Unreported: AnyDamage,
		},
		Recovery: MadeAgain, Merger: Rebuilt, Purge: Erased,
		Holds: Titles, Disposal: Stays,
	}, {
		Store: ItemIndex, Name: "[item index](search.md#the-index)", Kind: Cache,
		Damage: Damage{
			Effect:  "deleted and refilled, with `healed`; meanwhile searches say that they are incomplete",
			InPlace: true, Unreported: AnyDamage,
		},
		Recovery: MadeAgain, Merger: Rebuilt, Purge: Awaited,
		Holds: Words, Disposal: Awaited,
	}, {
		Store: ImportIndex, Name: "index of imported items", Kind: Cache,
		Damage:   Damage{Effect: "deleted and refilled", InPlace: true, Unreported: AnyDamage},
		Recovery: MadeAgain, Merger: Rebuilt, Purge: Followed,
		Holds: Digests, Disposal: Followed,
	}, {
		Store: OldCatalogues, Name: "[what old catalogues state](../formats/items.md#lists-of-early-releases) beside their lists", Kind: Cache,
		Damage: Damage{
			Effect:     "worked out again; if the catalogue is gone by then, its items count as restricted and not due",
			Unreported: AnyDamage,
		},
		Recovery: MadeAgain, Merger: Rebuilt, Purge: Erased,
		Holds: Titles, Disposal: Stays,
	}, {
		Store: Sets, Name: "sets of files in manifests", Kind: Cache,
		Damage:   Damage{Effect: "checked when read, and made again", Unreported: AnyDamage},
		Recovery: MadeAgain, Merger: Rebuilt, Purge: NoContent,
	}, {
		Store: Tables, Name: "index tables", Kind: Cache,
		Files:    []string{"tables/", "disposal/tables/"},
		Damage:   Damage{Effect: "checked when read, and made again", Unreported: AnyDamage},
		Recovery: MadeAgain, Merger: Rebuilt, Purge: NoContent,
	}, {
		Store: Summaries, Name: "summaries of submissions", Kind: Cache,
		Damage:   Damage{Effect: "checked when read, and made again", Unreported: AnyDamage},
		Recovery: MadeAgain, Merger: Ends, Purge: Erased,
		Holds: Remarks, Disposal: Stays,
	}, {
		Store: Backlog, Name: "records that await their transfer", Kind: Cache,
		Damage:   Damage{Effect: "checked when read, and made again", Unreported: AnyDamage},
		Recovery: MadeAgain, Merger: Rebuilt, Purge: NoContent,
	}, {
		Store: ReportedWaits, Name: "what holders wait for", Kind: Cache,
		Damage:   Damage{Effect: "the holders are asked again", Unreported: Deletion},
		Recovery: MadeAgain, Merger: Ends, Purge: NoContent,
	}, {
		Store: Witnessed, Name: "witnesses' signatures", Kind: Cache,
		Damage:   Damage{Effect: "the witnesses are asked again", Unreported: AnyDamage},
		Recovery: MadeAgain, Merger: Ends, Purge: NoContent,
	}, {
		Store: Reserve, Name: "reserved space", Kind: Cache,
		Damage:   Damage{Effect: "harmless", Unreported: Content},
		Recovery: MadeAgain, Merger: Ends, Purge: NoContent,
	}}
}

func decisionStores() []Declaration {
	return []Declaration{{
		Store: Configuration, Name: "configuration, if set-up has put it here", Kind: Decision,
		Damage:   Damage{Effect: "the node does not start with one that it cannot read"},
		Recovery: Proposed, Merger: Ends, Purge: NoContent, Gone: "secrets",
	}, {
		Store: Accounts, Name: "accounts and their limits", Kind: Decision,
		Damage: Damage{
			Effect: "written again from memory, with `healed`. If the node was off it does not start: move the file aside, and add the officers again",
		},
		Recovery: Proposed, Merger: Ends, Purge: NoContent, Gone: "logins",
	}, {
		Store: Policy, Name: "auto-approval policy", Kind: Decision,
		Damage:   Damage{Effect: "it decides nothing, with an alarm", Unreported: Deletion},
		Recovery: Proposed, Merger: Ends, Purge: NoContent,
	}, {
		Store: Appointments, Name: "[appointments at the superior](rules/superior.md), and reports of lower centres", Kind: Decision,
		Damage:   Damage{Effect: "nobody is appointed, and an alarm asks to appoint again", Unreported: Deletion},
		Recovery: Proposed, Merger: Ends, Purge: NoContent,
	}, {
		Store: Volumes, Name: "volumes, and where repositories lie", Kind: Decision,
		Damage:   Damage{Effect: "the node does not start, and names the remedy"},
		Recovery: Proposed, Merger: Ends, Purge: NoContent,
	}, {
		Store: ImportStates, Name: "[imports](../design/import.md) and their approvals", Kind: Decision,
		Damage:   Damage{Effect: "the import ends, with an alarm", Unreported: Deletion},
		Recovery: FromProfile, Merger: Ends, Purge: Stays,
		Holds: Remarks, Disposal: Stays,
	}, {
		Store: ConversionRun, Name: "last conversion run", Kind: Decision,
		Damage:   Damage{Effect: "the run ends, with an alarm", Unreported: Deletion},
		Recovery: FromProfile, Merger: Ends, Purge: NoContent,
	}, {
		Store: ScanSettings, Name: "pause, hours and units of OCR", Kind: Decision,
		Damage:   Damage{Effect: "OCR is paused, with an alarm; at a start, hours and units come from the profile", Unreported: Deletion},
		Recovery: FromProfile, Merger: Ends, Purge: NoContent,
	}, {
		Store: PausedLinks, Name: "paused links", Kind: Decision,
		Damage:   Damage{Effect: "all links are paused, with an alarm", Unreported: Deletion},
		Recovery: FromProfile, Merger: Ends, Purge: NoContent,
	}, {
		Store: DriveWaits, Name: "[waits for drives](../operations/seeding.md)", Kind: Decision,
		Damage:   Damage{Effect: "an alarm; the waits come from the profile, and without one the holder fetches", Unreported: Deletion},
		Recovery: FromProfile, Merger: Ends, Purge: NoContent,
	}, {
		Store: DecisionGaps, Name: "times whose [decisions may be lost](../design/recovery.md#decisions-without-a-quorum)", Kind: Decision,
		Damage:   Damage{Effect: "an alarm; the centre gives out nothing until two officers confirm again", Unreported: Deletion},
		Recovery: FromProfile, Merger: Ends, Purge: NoContent,
	}, {
		Store: Proposals, Name: "open proposals and lost receipts after a recovery", Kind: Decision,
		Damage:   Damage{Effect: "an alarm; they come from the profile and the audit log again", Unreported: Deletion},
		Recovery: FromProfile, Merger: Ends, Purge: NoContent,
	}}
}

func progressStores() []Declaration {
	return []Declaration{{
		Store: ImportPlans, Name: "plans of imports, which forget an item when it is registered", Kind: Progress,
		Damage:   Damage{Effect: "the import is planned again from its source", InPlace: true, Unreported: AnyDamage},
		Recovery: MadeAgain, Merger: Ends, Purge: Erased,
		Holds: Titles, Disposal: Erased,
	}, {
		Store: Listed, Name: "listing of items", Kind: Progress,
		Damage:   Damage{Effect: "the job starts again", Unreported: Deletion},
		Recovery: MadeAgain, Merger: Rebuilt, Purge: NoContent,
	}, {
		Store: Rechecked, Name: "comparison of earlier conversions", Kind: Progress,
		Damage:   Damage{Effect: "the job starts again", Unreported: Deletion},
		Recovery: MadeAgain, Merger: Ends, Purge: NoContent,
	}, {
		Store: Openings, Name: "search for due openings", Kind: Progress,
		Damage:   Damage{Effect: "the job starts again", Unreported: Deletion},
		Recovery: MadeAgain, Merger: Rebuilt, Purge: NoContent,
	}, {
		Store: PublicCatalogue, Name: "items in the last public catalogue", Kind: Progress,
		Damage:   Damage{Effect: "no task asks for a new catalogue until the next export", Unreported: Deletion},
		Recovery: MadeAgain, Merger: Ends, Purge: NoContent,
	}, {
		Store: PrintedUses, Name: "requests whose copies were printed", Kind: Progress,
		Damage:   Damage{Effect: "their reminders come back", Unreported: Deletion},
		Recovery: MadeAgain, Merger: Ends, Purge: NoContent,
	}, {
		Store: Unused, Name: "search for unused files", Kind: Progress,
		Damage:   Damage{Effect: "the job starts again", Unreported: Deletion},
		Recovery: MadeAgain, Merger: Rebuilt, Purge: NoContent,
	}, {
		Store: RemovalPlans, Name: "plans of deletions", Kind: Progress,
		Damage:   Damage{Effect: "the job starts again", Unreported: Deletion},
		Recovery: MadeAgain, Merger: Rebuilt, Purge: Stays,
		Holds: Titles, Disposal: Stays,
	}, {
		Store: Purged, Name: "erasure of purged records", Kind: Progress,
		Damage:   Damage{Effect: "the job starts again", Unreported: Deletion},
		Recovery: MadeAgain, Merger: Ends, Purge: NoContent,
	}, {
		Store: Takeovers, Name: "takeover of closed centres", Kind: Progress,
		Damage:   Damage{Effect: "the job starts again", Unreported: Deletion},
		Recovery: MadeAgain, Merger: Ends, Purge: NoContent,
	}, {
		Store: Resealed, Name: "refill after resealing", Kind: Progress,
		Damage:   Damage{Effect: "the job starts again", Unreported: Deletion},
		Recovery: MadeAgain, Merger: Ends, Purge: NoContent,
	}, {
		Store: GuardProgress, Name: "review of others' deletion orders", Kind: Progress,
		Damage:   Damage{Effect: "the job starts again", Unreported: Deletion},
		Recovery: MadeAgain, Merger: Ends, Purge: NoContent,
	}, {
		Store: Syslog, Name: "sending of the audit log", Kind: Progress,
		Damage:   Damage{Effect: "the whole log is sent to the collector again", Unreported: Deletion},
		Recovery: MadeAgain, Merger: Ends, Purge: NoContent,
	}, {
		Store: ConversionWork, Name: "files being converted", Kind: Progress,
		Damage:   Damage{Effect: "the job starts again", Unreported: AnyDamage},
		Recovery: MadeAgain, Merger: Ends, Purge: Temporary,
		Holds: Files, Disposal: Temporary,
	}, {
		Store: ViewerWork, Name: "Office files being converted for the viewer, without the render service", Kind: Progress,
		Damage:   Damage{Effect: "the file is converted again", Unreported: AnyDamage},
		Recovery: MadeAgain, Merger: Ends, Purge: Temporary,
		Holds: Files, Disposal: Temporary,
	}, {
		Store: DrillWork, Name: "files of a running drill", Kind: Progress,
		Damage:   Damage{Effect: "the job starts again", Unreported: AnyDamage},
		Recovery: MadeAgain, Merger: Ends, Purge: Temporary,
		Holds: Files, Disposal: Temporary,
	}, {
		Store: Spool, Name: "files on their way into a bucket", Kind: Progress,
		Damage:   Damage{Effect: "the job starts again", Unreported: AnyDamage},
		Recovery: MadeAgain, Merger: Ends, Purge: Temporary,
		Holds: Files, Disposal: Temporary,
	}}
}

func localStores() []Declaration {
	return []Declaration{{
		Store: NotificationSecrets, Name: "mail and robot passwords", Kind: Local,
		Damage:   Damage{Effect: "not checked; enter them again", Unreported: AnyDamage},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "secrets",
	}, {
		Store: WebCertificate, Name: "web certificate with its key", Kind: Local,
		Files:    []string{"web-installed.pem", "web.crt", "web.key"},
		Damage:   Damage{Effect: "install it again; until then a start fails unless `web_certificate` and `web_key` are removed"},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "secrets",
	}, {
		Store: Quarantine, Name: "submissions", Kind: Local,
		Damage: Damage{
			Effect:  "an alarm names the submission, which its unit submits again. A damaged signature looks like a new key of the unit, and gets a warning in the log",
			InPlace: true,
		},
		Recovery: Gone, Merger: Ends, Purge: Erased, Gone: "submissions",
		Holds: Files, Disposal: Erased,
	}, {
		Store: Outbox, Name: "events, requests and restrictions that wait for the registry", Kind: Local,
		Damage:   Damage{Effect: "the file is put aside, with an alarm; a restriction or a withdrawal stays in force", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: Stays, Gone: "events",
		Holds: Remarks, Disposal: Stays,
	}, {
		Store: Reviews, Name: "requests for a second officer's approval", Kind: Local,
		Damage:   Damage{Effect: "it is ignored, with an alarm", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: Erased, Gone: "reviews",
		Holds: Remarks, Disposal: Stays,
	}, {
		Store: Alarms, Name: "alarms", Kind: Local,
		Damage:   Damage{Effect: "an alarm names the file; the node's log has the others", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: Erased, Gone: "alarms",
		Holds: Titles, Disposal: Stays,
	}, {
		Store: Notified, Name: "notifications sent", Kind: Local,
		Damage:   Damage{Effect: "they may be sent again, and each recipient is tested", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "alarms",
	}, {
		Store: Shares, Name: "who holds [shares](../operations/network.md#escrow-the-keys); no share", Kind: Local,
		Damage:   Damage{Effect: "an alarm asks for a new split", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "shares",
	}, {
		Store: Acknowledged, Name: "[acknowledged shortfall](../operations/shortfalls.md)", Kind: Local,
		Damage:   Damage{Effect: "an alarm; the shortfall warns again", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "acknowledgement",
	}, {
		Store: Escrowed, Name: "list of escrowed keys", Kind: Local,
		Damage:   Damage{Effect: "an alarm asks for a new split", Alias: "is not in escrow"},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "shares",
	}, {
		Store: OrderRequests, Name: "requests to the guardian", Kind: Local,
		Damage:   Damage{Effect: "an alarm; the owners ask again", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "requests",
	}, {
		Store: SurplusCopies, Name: "surplus copies being deleted", Kind: Local,
		Damage:   Damage{Effect: "an alarm; what is left of such a copy stays", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: OrderNotes, Name: "notes of own deletion orders", Kind: Local,
		Damage:   Damage{Effect: "an alarm; an unfinished order counts as forged, and is undone", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "orders",
	}, {
		Store: DamagedFiles, Name: "damaged files that are not repaired", Kind: Local,
		Damage:   Damage{Effect: "an alarm; the scrub finds them again", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "checks",
	}, {
		Store: Scrubbed, Name: "dates of scrubs", Kind: Local,
		Damage:   Damage{Effect: "a warning in the log; the check starts again", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "checks",
	}, {
		Store: Audited, Name: "results of audits", Kind: Local,
		Damage:   Damage{Effect: "a warning in the log; the check starts again", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "checks",
	}, {
		Store: Drilled, Name: "results of drills", Kind: Local,
		Damage:   Damage{Effect: "a warning in the log; the check starts again", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: Stays, Gone: "checks",
		Holds: Titles, Disposal: Stays,
	}, {
		Store: DrillRound, Name: "drill of this round", Kind: Local,
		Damage:   Damage{Effect: "a warning in the log; the check starts again", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "checks",
	}, {
		Store: History, Name: "daily figures and rates", Kind: Local,
		Damage:   Damage{Effect: "a warning in the log; the history starts again", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "checks",
	}, {
		Store: LowerCentres, Name: "last state and daily history of the [lower centres](../operations/lower-centres.md)", Kind: Local,
		Damage:   Damage{Effect: "an alarm when it is read; the centres are asked again, and a lost day counts as not measured", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "checks",
	}, {
		Store: Lost, Name: "records found missing here", Kind: Local,
		Damage:   Damage{Effect: "only its presence counts", Unreported: AnyDamage},
		Recovery: Gone, Merger: Ends, Purge: Erased, Gone: "checks",
		Holds: Digests, Disposal: Erased,
	}, {
		Store: RepositoryMarks, Name: "marks of closed and recovering repositories", Kind: Local,
		Files:    []string{"keys/repository-*.password.closed", "keys/repository-*.password.recovering"},
		Damage:   Damage{Effect: "only its presence counts", Unreported: AnyDamage},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "checks",
	}, {
		Store: Cosigned, Name: "last signed checkpoint", Kind: Local,
		Damage:   Damage{Effect: "the node does not start"},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: Witness, Name: "last checkpoints witnessed for others", Kind: Local,
		Damage:   Damage{Effect: "the node does not start"},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: AnnouncedHead, Name: "announced head of the audit log", Kind: Local,
		Damage:   Damage{Effect: "the audit log alone shows a rollback"},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: Rollback, Name: "restriction after a [rollback](../operations/recovery.md), and those that were released", Kind: Local,
		Files:    []string{"rollback.json", "rollback-*.json"},
		Damage:   Damage{Effect: "the node stays restricted, with an alarm"},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: PutBack, Name: "proof that this server was [put back](../design/one-history.md#only-proof-stops-a-server)", Kind: Local,
		Damage:   Damage{Effect: "the server stays stopped, with an alarm"},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: Positions, Name: "heartbeats, and other servers' signed positions, loss notices and waiting restrictions", Kind: Local,
		Damage:   Damage{Effect: "they are collected again, with an alarm"},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: Replacement, Name: "commitment to [another centre's recovery](../design/recovery.md#what-is-on-disk)", Kind: Local,
		Damage:   Damage{Effect: "the node does not start"},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: RecoveryTask, Name: "[recovery that has begun](../design/recovery.md#the-job); no share", Kind: Local,
		Damage:   Damage{Effect: "an alarm; the recovery needs the shares again", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: DeclaredLost, Name: "notice that this server was replaced", Kind: Local,
		Damage:   Damage{Effect: "only its presence counts", Unreported: AnyDamage},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: PeerAddresses, Name: "where centres that moved answered last", Kind: Local,
		Damage:   Damage{Effect: "harmless: an address is tested before use", Unreported: AnyDamage},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: Setup, Name: "unfinished set-up", Kind: Local,
		Files:    []string{"setup.json", "setup-plan.json", "setup-token.json"},
		Damage:   Damage{Effect: "the node names the file and the remedy"},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: OfflineMedium, Name: "mark of an unfinished offline medium", Kind: Local,
		Damage:   Damage{Effect: "the medium is written again", Unreported: AnyDamage},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: OfflineWork, Name: "registry export for an unfinished offline set", Kind: Local,
		Damage:   Damage{Effect: "the medium is written again", Unreported: AnyDamage},
		Recovery: Gone, Merger: Ends, Purge: Temporary, Gone: "server",
		Holds: Titles, Disposal: Temporary,
	}, {
		Store: Move, Name: "mark of a [move to another machine](../handbook/en/move.md)", Kind: Local,
		Damage:   Damage{Effect: "the node still does not start, and the move can only be cancelled"},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: Format, Name: "[format number](../compatibility.md#the-format-of-the-data-directory)", Kind: Local,
		Damage:   Damage{Effect: "the next start repeats all steps and writes it again, with `healed`", Unreported: Deletion},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}, {
		Store: Running, Name: "mark of a running node", Kind: Local,
		Damage:   Damage{Effect: "only its presence counts", Unreported: AnyDamage},
		Recovery: Gone, Merger: Ends, Purge: NoContent, Gone: "server",
	}}
}
