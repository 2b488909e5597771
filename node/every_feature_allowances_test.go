package node

import (
	"regexp"
	"slices"

	"google.golang.org/protobuf/proto"

	"dengbei/node/internal/host/datadir"
	"dengbei/node/nodepb"
)

// volatile is what changes by itself, or by being asked for.
func volatile() []allowance {
	return []allowance{
		// Each call adds to the audit log and the metrics. The registry takes the log's head.
		{names: "Logbooks/Read Logbook.entries Logbook.head Logbook.published LowerLogbooks/Read Operation/Metrics Dossier.file"},
		{leaves: those(func(row *nodepb.DossierRow) bool { return row.GetId() == "log" })},
		{names: "Record.applied_index MembersReply.applied_index StatusReply.applied_index StatusReply.state_chain"},

		// Measurements of the disk and of this process.
		{names: "Volume.free_bytes Volume.used_bytes SafetyReply.free_bytes OfflineFolder.free_bytes ImportStatus.free_bytes"},
		{names: "OfflineSets/Run"}, // the progress of a run; OfflineSets/Show has its result
		{names: "StatusReply.jobs MemberHealth.last_contact_millis RestorePlan.seconds FullTextStatus.seconds_per_page ImportStatus.measured"},

		// Samples of how fast the members keep up. A busy machine changes them, and a restart takes new ones.
		{names: "MemberHealth.behind MemberHealth.healthy MemberHealth.since_millis HealthReply.healthy HealthReply.failure_tolerance"},
		{names: "SafetyReply.lag_seconds Day.lag_seconds"},

		// Samples of how the lower centres are, which are taken every minute.
		{names: "LowerCentre.alarms LowerCentre.last_answer LowerCentre.condition LowerCentre.last_contact_millis"},
		{names: "LowerCentre.unanswered_since_millis LowerCentre.units_cut_off StatusReply.lower_centres Centres/History"},

		// When a paper was printed, and when this process first saw a condition.
		{names: "Alarm.since_millis PurgeReport.file"}, // that paper is signed anew; PurgeReport.purge has its facts
		{texts: regexp.MustCompile(`"as_of":"[^"]*"|套 · [0-9: -]*`)},
	}
}

// those returns a test for messages of one type.
func those[M proto.Message](test func(M) bool) func(proto.Message) bool {
	return func(m proto.Message) bool {
		typed, ok := m.(M)
		return ok && test(typed)
	}
}

// knownDifferences are real, and docs/known-faults.md or docs/limits.md names them.
func knownDifferences() []allowance {
	// A catalogue that is filled again cannot read the files of the blocked, the two purged and the destroyed record, nor the size of
	// the first three. It says that it has not looked through them.
	const closedRecords, plainText = 4, "x-fmt/111"

	return []allowance{
		{names: "SearchedCentre.failure"},
		{leaves: those(func(s *nodepb.SearchedCentre) bool {
			if s.GetUnread() <= closedRecords {
				s.Unread = 0
			}
			return false
		})},
		{leaves: those(func(r *nodepb.FormatsReply) bool {
			for _, f := range r.GetFormats() {
				if f.GetId() == plainText {
					f.Records, r.Unread = f.GetRecords()+r.GetUnread(), 0
				}
			}
			return false
		})},
		{names: "Tally.files Tally.size_bytes HoldingsTotal.size_bytes"},

		// A plan that is made again has a new date, and divides the items as they are registered, not as was foreseen.
		{names: "ImportStatus.planned_at_millis ImportGroup.records ImportGroup.count"},
	}
}

// lostWithTheMachine is what a recovery changes. A part counts only while the declarations call its store replaced or gone.
func (c *usedCentre) lostWithTheMachine(lostID string) (all []allowance) {
	ownIDs := regexp.MustCompile(regexp.QuoteMeta(lostID) + `\b|` + regexp.QuoteMeta(c.node().serverID) + `\b`)
	replaced := map[datadir.Store][]allowance{
		datadir.Enrolment: {
			{texts: ownIDs},
			{names: "MeReply.serial Member.serial Member.enrolled_at_millis Appointed.serial"},
			{names: "CentreGuard.suspended"},                  // the lost server was revoked
			{names: "Member.longitude_e6 Member.latitude_e6"}, // as enrolled; distances follow the location that has come back
			{names: "Logbooks/List OfflinePlan.size_bytes"},   // there are two audit logs now, and more to write
			{leaves: those(func(m *nodepb.MemberStatus) bool { return m.GetMember().GetRevokedAtMillis() != 0 })},
			{leaves: those(func(p *nodepb.PurgeCentre) bool { return ownIDs.MatchString(p.GetCentre()) })},
			{names: "ReinstatementReply.recovered ReinstatementReply.profile_found ReinstatementReply.audit_logs ReinstatementReply.gone"},
		},
		datadir.NodeCredential: {{names: "Member.credential_sha256"}},
		datadir.SigningKeys: {
			{names: "Member.authority_vkey Member.cosigner_vkey Member.receipt_key Member.sealing_recipient"},
			// No shares open the new sealing key before the next split.
			{names: "Submission.originals_may_go Submission.awaits_shares ImportStatus.originals_may_go ImportStatus.awaits_shares"},

			// The trust policy names the new keys, and is one more entry of the log.
			{names: "PolicyReply.policy PolicyHistoryReply.data ItemProofReply.policy"},
			{texts: regexp.MustCompile(`\n[A-Za-z0-9+/]{86}==\n$`)}, // the signature of a file that is signed when it is asked for
			{names: "StatusReply.log_size StatusReply.log_root StatusReply.published_size RecordStatus.log_size"},
			{names: "ListRecordsReply.watermark StatisticsReply.watermark"},
		},
	}
	gone := map[string][]allowance{
		"logins":  {{names: "Account.key Account.added_at_millis"}},
		"reviews": {{names: "Reviews/List"}, {leaves: reminders("review")}},
		"shares": {
			{names: "SplitStatus.made_at_millis"},
			{leaves: those(func(row *nodepb.DossierRow) bool { return row.GetId() == "escrow" })},
			{texts: regexp.MustCompile(`"split":\d+|"made_at":"[^"]*"`)},

			// The new shares do not open the earlier offline set.
			{names: "CopyStanding.obstacle OfflineSet.escrowed SplitStatus.earlier_sets"},
			{leaves: reminders("recoverability")},
			{leaves: those(func(n *nodepb.RecoveryNote) bool { return n.GetTopic() == "media" })},
			{texts: regexp.MustCompile(`能打开的离线备份 \d+ 套|can be opened: \d+`)},
		},
		"checks": {{names: "Holder.drilled_at_millis Holder.drill_seconds"}},
		"server": {{names: "Setting.line EditableSettings.revision EndpointSettings.revision"}},
		"submissions": {
			{names: "ReinstatementReply.receipts StatusReply.waiting_submissions QueueStatus.waiting QueueStatus.oldest_millis QueueStatus.registered"},
			{names: "Submission.snapshot"}, // the quarantine had the one from before an item was destroyed
			{leaves: reminders("decision", "receipt")},

			// The safety page and the recovery sheet had said that the waiting one would not come back.
			{leaves: those(withoutQuarantine)},
			{texts: regexp.MustCompile(`only some of the records|the centre and all its records|只能恢复一部分档案|本中心和全部档案都能恢复`)},
			{texts: regexp.MustCompile(`("Submissions that wait [^"]*",)?"Some or all of|("有 1 份移交件还在等待登记[^"]*",)?"本中心的紧急告警`)},

			// The submissions of registered records come back.
			{leaves: those(func(m withID) bool { return m.GetId() == c.undecided })},
		},
	}

	// Costly text comes back, but that of the withheld item is in no backup.
	all = append(all, allowance{leaves: those(func(s *nodepb.FullTextStatus) bool {
		if s.GetWaitingPages() == 1 {
			s.WaitingPages = 0
		}
		return false
	})})

	for _, d := range datadir.Declarations() {
		if d.Recovery == datadir.Replaced {
			all = append(all, replaced[d.Store]...)
		}
	}
	for _, name := range datadir.GoneAfterRecovery() {
		all = append(all, gone[name]...)
	}
	return all
}

// withoutQuarantine makes an answer what it would be with an empty quarantine, at a centre whose alarms reach nobody.
func withoutQuarantine(r *nodepb.Recoverability) bool {
	r.Problems = slices.DeleteFunc(r.Problems, func(n *nodepb.RecoveryNote) bool { return n.GetTopic() == "submissions" })
	if r.GetState() == "partial" && len(r.GetProblems()) == 1 && r.GetProblems()[0].GetTopic() == "recipients" {
		r.State = "unwatched"
	}
	r.Answer = nil // the state as a sentence
	return false
}

type withID interface {
	proto.Message
	GetId() string
}

func reminders(kinds ...string) func(proto.Message) bool {
	return those(func(item *nodepb.DueItem) bool { return slices.Contains(kinds, item.GetKind()) })
}
