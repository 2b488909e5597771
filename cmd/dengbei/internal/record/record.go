package record

import (
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/internal/submission"
	"dengbei/cmd/dengbei/term"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/certificate"
	"dengbei/registry/life"
)

func recordCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "record", Short: "registered records, and the officer's decisions"}
	cmd.AddCommand(recordListCommand(a), recordShowCommand(a), recordFindCommand(a), recordStatisticsCommand(a), recordExportCommand(a),
		recordEvidenceCommand(a), recordCaseCommand(a), recordInspectCommand(a), recordFormatsCommand(a), recordSeriesCommand(a),
		recordConfirmVersionCommand(a), recordReloadFailedCommand(a),
		recordConvertCommand(a), recordConversionsCommand(a), recordStopConversionCommand(a),
		recordStatesCommand(a), transferCommand(a), recordCancelCommand(a), recordApproveCancellationCommand(a),
		recordPurgeCommand(a), recordApprovePurgeCommand(a), recordUnblockCommand(a), recordPurgeReportCommand(a),
		decideCommand(a, "accept", "accept a submission (受理): it is registered and backed up"),
		decideCommand(a, "return", "return a submission for correction (补正)"),
		decideCommand(a, "refuse", "refuse a submission (不予受理): its bytes enter no repository"))
	return cmd
}

type recordView struct {
	Number     string     `json:"number"`
	Seq        uint64     `json:"seq"`
	Authority  string     `json:"authority"`
	Registrant string     `json:"registrant"`
	Submission string     `json:"submission"`
	Ordinal    uint32     `json:"ordinal"`
	Title      string     `json:"title,omitempty"`
	Registered string     `json:"registered_at"`
	Received   string     `json:"received_at"`
	Class      string     `json:"class"`
	Files      total      `json:"files"`
	Bytes      total      `json:"bytes"`
	Repository string     `json:"repository"`
	Snapshot   string     `json:"snapshot"`
	Path       string     `json:"path"`
	Published  bool       `json:"published"`
	Copies     []copyView `json:"copies"`
	Carriers   []string   `json:"carrier_sets,omitempty"`
	State      string     `json:"state"` // registered, certified, superseded, cancelled or destroyed
	Amends     string     `json:"amends,omitempty"`
	Converts   string     `json:"converts,omitempty"`    // number of the record whose content it has in other formats
	Conversion []string   `json:"conversions,omitempty"` // numbers of those that have its content so
	Differs    bool       `json:"conversion_differs,omitempty"`
	Lost       bool       `json:"lost,omitempty"`

	Provisional bool `json:"provisional,omitempty"` // no second centre has the number yet

	Ended     string        `json:"ended_at,omitempty"`
	Successor string        `json:"superseded_by,omitempty"`
	Versions  []versionView `json:"versions,omitempty"` // oldest first, this one among them

	AssignedTo  string `json:"assigned_to,omitempty"`    // who keeps it in the place of its ended unit
	Transfer    string `json:"transfer,omitempty"`       // ID of the transfer to the archive that it is or was in
	Transferred string `json:"transferred_at,omitempty"` // since when the archive has custody
	ImportPlan  string `json:"import_plan,omitempty"`    // digest of the plan under which the archive has imported it

	Destroyed string `json:"destroyed_at,omitempty"` // its content

	DestroyedItems int `json:"destroyed_items,omitempty"` // without the rest of it

	Suspect string `json:"suspect,omitempty"` // why this version does not count for the retention rule

	Caveats []certificate.Caveat `json:"caveats,omitempty"` // what a dump in it may lack

	Expired   bool   `json:"expired,omitempty"`    // that went by the retention rule of its series
	KeepUntil string `json:"keep_until,omitempty"` // end of the term that an appraisal gave it, or permanent
	Held      bool   `json:"held,omitempty"`       // nothing of it is destroyed
	Blocked   string `json:"blocked_at,omitempty"` // as it may be classified
	Purged    string `json:"purged_at,omitempty"`

	Cancellation *cancellationView `json:"cancellation,omitempty"`
	Events       []eventView       `json:"events,omitempty"` // oldest first
}

// total is a number that may be undisclosed, which is null in JSON.
type total struct {
	n           uint64
	undisclosed bool
}

// MarshalJSON implements [json.Marshaler].
func (t total) MarshalJSON() ([]byte, error) {
	if t.undisclosed {
		return []byte("null"), nil
	}
	return json.Marshal(t.n)
}

func (t total) String() string {
	if t.undisclosed {
		return "not disclosed"
	}
	return strconv.FormatUint(t.n, 10)
}

type versionView struct {
	Number     string `json:"number"`
	Registered string `json:"registered_at"`
	State      string `json:"state"`
}

type copyView struct {
	Centre   string `json:"centre"`
	ServerID string `json:"server_id"`
	Owner    bool   `json:"owner"`
	Verified string `json:"verified_at,omitempty"`
	Site     string `json:"site,omitempty"`
}

func recordOf(r *nodepb.Record) recordView {
	x := r.GetRecord()
	v := recordView{
		Number: x.GetNumber(), Seq: x.GetSeq(), Authority: x.GetAuthority(), Registrant: x.GetRegistrant(), Submission: hex.EncodeToString(x.GetSubmission()),
		Ordinal: x.GetOrdinal(), Title: r.GetTitle(), Registered: term.Instant(x.GetRegisteredAtMillis()), Received: term.Instant(x.GetReceivedAtMillis()),
		Class: x.GetClass(), Files: total{r.GetFiles(), r.GetUndisclosed()}, Bytes: total{r.GetSizeBytes(), r.GetUndisclosed()}, Repository: x.GetRepository(), Snapshot: x.GetSnapshot(),
		Path: x.GetContent().GetPath(), Published: r.GetPublished(), Copies: []copyView{}, Carriers: r.GetCarrierSets(),
		State: r.GetState(), Amends: x.GetContent().GetAmendment().GetNumber(), Ended: term.Instant(x.GetEnded().GetAtMillis()), Successor: x.GetEnded().GetSuccessor(),
		Converts: r.GetConverts(), Conversion: r.GetConversions(), Differs: r.GetConversionDiffers(),
		Cancellation: cancellationOf(r.GetCancellation()), Provisional: r.GetProvisional(),
	}
	v.Destroyed, v.Held, v.KeepUntil = term.Instant(x.GetDestroyedAtMillis()), r.GetHeld(), keptUntil(x.GetKeepUntilMillis())
	v.DestroyedItems = len(registry.DestroyedItems(x))
	v.Expired, v.Suspect, v.Lost = x.GetExpired(), r.GetSuspect(), r.GetLost()
	v.Caveats = rpc.CaveatsOf(r.GetCaveats())
	v.AssignedTo = registry.LastAssignment(x).GetTo()
	v.Blocked, v.Purged = term.Instant(x.GetBlockedAtMillis()), term.Instant(x.GetPurgedAtMillis())
	v.Transfer, v.Transferred = hex.EncodeToString(x.GetTransfer()), term.Instant(x.GetTransferredAtMillis())
	v.ImportPlan = hex.EncodeToString(x.GetImport().GetPlan())
	for _, o := range r.GetVersions() {
		v.Versions = append(v.Versions, versionView{o.GetNumber(), term.Instant(o.GetRegisteredAtMillis()), o.GetState()})
	}
	for _, e := range r.GetEvents() {
		premis, outcome := life.Event(e.GetKind()).PREMIS()
		v.Events = append(v.Events, eventView{e.GetKind(), premis, outcome, term.Instant(e.GetAtMillis()), e.GetCentre(), e.GetRepository(), e.GetBy(), e.GetNote(),
			e.GetCount(), term.Instant(e.GetLastAtMillis())})
	}
	for _, c := range r.GetCopies() {
		v.Copies = append(v.Copies, copyView{c.GetCentre(), c.GetServerId(), c.GetOwner(), term.Instant(c.GetVerifiedAtMillis()), c.GetDomain().GetSite()})
	}
	return v
}

// offsite counts the copies that are not the owner's.
func (v recordView) offsite() int {
	n := 0
	for _, c := range v.Copies {
		if !c.Owner {
			n++
		}
	}
	return n
}

func recordShowCommand(a *cli.App) *cobra.Command {
	var level string
	var events bool
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   "show NUMBER",
		Short: "show a record and where its copies are",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			l, err := cli.ReadLevel(level)
			if err != nil {
				return err
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				v, err := showRecord(cmd.Context(), c.Records, args[0], l, events)
				if err != nil {
					return fmt.Errorf("show record %s: %w", args[0], err)
				}
				return a.Print(v, v.text)
			})
		},
	})
	cmd.Flags().BoolVar(&events, "events", false, "also what happened to it since: restored, verified, checked")
	cli.AddLevelFlag(cmd, &level)
	return cmd
}

// eventView is something that happened to a record. Kinds are public: add, never rename.
type eventView struct {
	Kind       string `json:"kind"`
	PREMIS     string `json:"premis_type,omitempty"` // event type of PREMIS 3.0
	Outcome    string `json:"outcome,omitempty"`     // success or failure
	At         string `json:"at"`
	Centre     string `json:"centre"`
	Repository string `json:"repository,omitempty"` // it happened to all of it
	By         string `json:"by,omitempty"`
	Note       string `json:"note,omitempty"`
	Count      uint64 `json:"count,omitempty"` // of routine passes from At to LastAt
	LastAt     string `json:"last_at,omitempty"`
}

func (v recordView) text(w io.Writer) {
	fmt.Fprintf(w, "number (登记号)\t%s\n", cli.MarkNumber(v.Number, v.Provisional))
	if v.Expired {
		fmt.Fprintf(w, "state\tits content expired (已到期) on %s by the unit's retention rule; number, certificate and history stay\n", v.Destroyed)
	} else {
		fmt.Fprintf(w, "state\t%s\n", standing(v.State, v.Ended, v.Successor))
	}
	if v.Purged != "" {
		fmt.Fprintf(w, "purged (涉密清除)\t%s\n", v.Purged)
	} else if v.Blocked != "" {
		fmt.Fprintf(w, "blocked (涉密封存)\tsince %s; see `dengbei record purge-report`\n", v.Blocked)
	}
	if v.Lost {
		fmt.Fprintln(w, "lost (已丢失)\tno centre has a whole copy; it comes back when its unit submits the same files again")
	}
	if v.AssignedTo != "" {
		fmt.Fprintf(w, "assigned to (划转给)\t%s\n", term.Safe(v.AssignedTo))
	}
	if texts, err := certificate.LoadTexts("en"); err == nil && len(v.Caveats) > 0 {
		fmt.Fprintf(w, "caveat\t%s\n", term.Safe(texts.Caveats(v.Caveats)))
	}
	if v.Suspect != "" {
		fmt.Fprintf(w, "suspect\t%s\n", term.Safe(v.Suspect))
	}
	if v.Title != "" || v.Differs {
		fmt.Fprintf(w, "title\t%s\n", term.Safe(rpc.MarkTitle(v.Title, v.Differs)))
	}
	fmt.Fprintf(w, "registrant\t%s\nregistered\t%s by authority %s, position %d of the log, published: %v\n", term.Safe(v.Registrant), v.Registered, v.Authority, v.Seq, v.Published)
	payload := v.Files.String()
	if !v.Files.undisclosed {
		payload += " files, " + term.ByteCount(v.Bytes.n)
	}
	fmt.Fprintf(w, "payload\t%s\nbackup\trepository %s, snapshot %s, %s\n", payload, v.Repository, v.Snapshot, term.Safe(v.Path))
	for _, c := range v.Copies {
		what := "off-site copy"
		if c.Owner {
			what = "owner"
		}
		fmt.Fprintf(w, "%s\t%s %s verified %s\n", what, c.ServerID, term.Safe(c.Site), c.Verified)
	}
	if len(v.Carriers) > 0 {
		fmt.Fprintf(w, "on carriers\tset %s\n", strings.Join(v.Carriers, ", set "))
	}
	if v.KeepUntil != "" {
		fmt.Fprintf(w, "kept until (保管期限)\t%s, by an appraisal\n", v.KeepUntil)
	}
	if v.DestroyedItems > 0 {
		fmt.Fprintf(w, "items destroyed by order\t%d\n", v.DestroyedItems)
	}
	if v.ImportPlan != "" {
		fmt.Fprintf(w, "imported (存量导入)\tby the archive under plan %s; the centre has signed, and no unit\n", v.ImportPlan)
		fmt.Fprintf(w, "custody (馆藏)\tthe archive's since %s\n", v.Transferred)
	} else if v.Transferred != "" {
		fmt.Fprintf(w, "custody (已进馆)\tthe archive's since %s, by transfer %s\n", v.Transferred, v.Transfer)
	} else if v.Transfer != "" {
		fmt.Fprintf(w, "custody\tthe unit's until transfer %s is complete\n", v.Transfer)
	}
	if v.Held {
		fmt.Fprintln(w, "held (暂缓销毁)\tnothing of it is destroyed")
	}
	if v.Converts != "" {
		fmt.Fprintf(w, "converted from\t%s\n", term.Safe(v.Converts))
	}
	if len(v.Conversion) > 0 {
		fmt.Fprintf(w, "converted to\t%s\n", strings.Join(v.Conversion, ", "))
	}
	if v.Cancellation != nil {
		v.Cancellation.text(w)
	}
	for i, o := range v.Versions {
		fmt.Fprintf(w, "version %d\t%s registered %s, %s\n", i+1, o.Number, o.Registered, o.State)
	}
	for _, e := range v.Events {
		what := e.Kind
		if e.Repository != "" {
			what += " with repository " + e.Repository
		}
		fmt.Fprintf(w, "%s\t%s by %s: %s\n", e.At, what, term.Safe(e.By), term.Safe(e.Note))
	}
}

// decideCommand is an officer's verdict on a submission.
func decideCommand(a *cli.App, verdict, short string) *cobra.Command {
	var reasons []string
	var sameItems bool
	cmd := a.WithTargetFlags(&cobra.Command{
		Use:   verdict + " ID",
		Short: short,
		Long:  short + `. ID is the submission's, 64 hex digits. Only the registrar of the deciding authority may.`,
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if verdict != "accept" && len(reasons) == 0 {
				return term.Usage(message.New("usage.command_reason", "command", "record "+verdict, "why", "the registrant is told why"))
			}
			return a.WithNode(cmd.Context(), cli.AsRegistrar, func(c *rpc.Client) error {
				id, err := submission.ResolveID(cmd.Context(), c.Submissions, args[0])
				if err != nil {
					return err
				}
				if verdict == "accept" && !a.JSON {
					submission.NoteAmendment(cmd.Context(), a, c, id)
				}
				s, err := c.Submissions.Decide(cmd.Context(), &nodepb.DecideRequest{Id: id, Verdict: verdict, Reasons: reasons, SameItems: sameItems})
				if err != nil {
					return fmt.Errorf("%s submission %s: %w", verdict, args[0], err)
				}
				v := submission.ViewOf(s)
				return a.Print(v, func(w io.Writer) {
					if len(v.Reasons) > 0 {
						v.State += ": " + term.Safe(strings.Join(v.Reasons, "; "))
					}
					fmt.Fprintf(w, "submission %s is %s\n", v.ID, v.State)
				})
			})
		},
	})
	cmd.Flags().StringArrayVar(&reasons, "reason", nil, "`REASON` as the registrant reads it; may be repeated")
	if verdict == "accept" {
		cmd.Flags().BoolVar(&sameItems, "same-items", false, "confirm that each item which the report only guesses is a new version of the one that it names")
	}
	return cmd
}
