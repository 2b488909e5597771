// Package wiring builds the services of a centre from one set of shared parts, for the node and for the tests of the services. It opens
// no port and starts no job.
package wiring

import (
	"context"

	"google.golang.org/grpc"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/access/verification"
	"dengbei/node/internal/access/viewer"
	"dengbei/node/internal/accession/amendment"
	"dengbei/node/internal/accession/continuity"
	"dengbei/node/internal/accession/conversion"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importer"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/accession/leftover"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/admin/centres"
	"dengbei/node/internal/admin/dossier"
	"dengbei/node/internal/admin/setup"
	"dengbei/node/internal/custody/correction"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/custody/remains"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/custody/whereabouts"
	"dengbei/node/internal/disaster/decisions"
	"dengbei/node/internal/disaster/offline"
	"dengbei/node/internal/disaster/readiness"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/disaster/reinstate"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/disaster/reseal"
	"dengbei/node/internal/disaster/rollback"
	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/internal/holdings/filelist"
	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/holdings/scantext"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/links"
	"dengbei/node/internal/host/oversight"
	"dengbei/node/internal/host/syslog"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/network/corroboration"
	"dengbei/node/internal/network/gossip"
	"dengbei/node/internal/network/integrity"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/network/reach"
	"dengbei/node/internal/network/region"
	"dengbei/node/internal/network/relay"
	"dengbei/node/internal/network/upgrade"
	"dengbei/node/internal/network/witnessing"
	"dengbei/node/internal/people/features"
	"dengbei/node/internal/people/matters"
	"dengbei/node/internal/people/settings"
	"dengbei/node/internal/people/sso"
	"dengbei/node/internal/people/staffing"
	"dengbei/node/internal/people/succession"
	"dengbei/node/internal/people/successor"
	"dengbei/node/internal/people/superior"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/render"
	"dengbei/node/internal/store/guard"
	"dengbei/node/internal/store/loss"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/internal/trust/ledger"
	"dengbei/node/internal/trust/replica"
	"dengbei/node/internal/wiring/base"
	"dengbei/node/logbook"
	"dengbei/node/nodepb"
	"dengbei/node/officer/account"
	"dengbei/node/officer/review"
	"dengbei/node/rpc"
	"dengbei/registry/catalogue"
	"dengbei/registry/intake"
	"dengbei/replication"
)

// Parts are what the caller opens and closes, and the calls that go up to it.
type Parts struct {
	Core *base.Core

	Network *nodepb.EnrolReply
	CA      *cluster.LocalCA
	Cred    *identity.Current
	Trust   *identity.Trust
	Members *cluster.Membership
	Mux     *identity.Mux
	Dialer  *relay.Dialer
	Tunnels *relay.Tunnels
	Peers   *rpc.Peers
	Gossip  *gossip.Gossip

	Accounts   *account.Store
	Reviews    *review.Store
	Losses     *ledger.Losses
	Quarantine *intake.Quarantine
	Logbook    *logbook.Book
	Oversight  *oversight.Oversight
	Rollback   *rollback.Store
	Shares     replacement.Shares // from the set-up form; empty after any other start

	Observer         replication.Observer                         // may be nil
	OpenBucket       volumes.OpenBucket                           // needed only for a volume in an object store
	FreeBytes        func() (int64, error)                        // for new submissions
	Digest           func(kind, id string) string                 // of an object, for the audit log
	Export           func(dir string) (logSize uint64, err error) // writes a registry snapshot
	ReadLogbookCopy  func(ctx context.Context, at, serverID string, after, last uint64, f func([]byte) error) error
	DialPeer         func(serverID string) (grpc.ClientConnInterface, error) // for short calls
	Notifies         func() bool                                             // whether any notification rule is in force
	AlarmsReach      func() bool                                             // whether those that work cover every critical alarm
	UseNotifications func(config.Notifications)
	RestartWith      func(config.Config)
	Restart          func() // with the present configuration

	// Only a node with ports asks its witnesses. For any other these may be nil.
	MayCertify, MayAnnounce func(context.Context) error
	CheckAuditHead          func()
	AskPosition             func(ctx context.Context, serverID string) (*nodepb.PositionReply, error)
}

// Services are the services of a centre and the parts that only they use. The zero value needs a Base.
type Services struct {
	Base *base.Layer

	// Set by OpenStores.
	Cosigner  *checkpoint.Cosigner
	Catalogue *catalogue.Catalogue
	ItemIndex *itemindex.Index
	ScanText  *scantext.Store
	Renderer  *render.Renderer
	Links     *links.Links
	CatchUp   replica.CatchUp

	// Set by BuildPipeline.
	Lists      *itemlist.Lists
	FileLists  *filelist.Lists
	Exclusions *exclusion.Service
	Leftovers  *leftover.Service
	Continuity *continuity.Service
	Amendments *amendment.Service
	Pipeline   *ingest.Pipeline
	asks       *call.Limiter

	// Set by BuildServices, in this order.
	Superior       *superior.Service
	Comparer       *replica.Comparer
	Verdict        replica.Verdict // loaded by the caller, before Raft starts
	Volumes        *volumes.Service
	Corroboration  *corroboration.Service
	Checkpoint     *checkpoint.Service
	Lister         *itemlist.Lister
	Cluster        *cluster.Service
	Regions        *region.Service
	Declared       replacement.Store // loaded by the caller, before Raft starts
	Programs       upgrade.Answers   // asked by the caller, once Raft starts
	Upgrade        *upgrade.Service
	Witnessing     *witnessing.Service
	Replacement    *replacement.Service
	Reach          *reach.Service
	Syslog         *syslog.Sender
	Integrity      *integrity.Checker
	Offsite        *offsite.Service
	Info           *recordinfo.Reader
	Certificates   *certificates.Server
	Records        *records.Service
	Units          *units.Service
	Matters        *matters.Service
	Verifications  *verification.Service
	Successions    *succession.Service
	Search         *search.Service
	Retrieval      *retrieval.Service
	Ingest         *ingest.Service
	Series         ingest.SeriesServer
	Viewer         *viewer.Server
	Conversion     *conversion.Service
	Rescan         *rescan.Service
	Imports        *importer.Service
	Rollbacks      *rollback.Service
	Remains        *remains.Service
	Whereabouts    *whereabouts.Service
	Preservation   *preservation.Service
	Guard          *guard.Service
	Purge          *purge.Service
	Settings       *settings.Server
	Administration settings.Administration
	Statements     settings.Statements
	Decisions      *decisions.Server
	Resealing      *reseal.Service
	Reinstate      *reinstate.Service
	Loss           *loss.Service
	Recovery       *recovery.Service
	Transfers      *transfer.Service
	SingleSignOn   *sso.Server
	Staffing       *staffing.Server
	Successors     *successor.Service
	Openings       *opening.Service
	Corrections    *correction.Service
	Offline        *offline.Service
	Readiness      *readiness.Service
	LowerCentres   *centres.Watch
	Setup          *setup.Service
	Dossiers       *dossier.Server
	Features       features.Cache
}

// noteReceipt writes a receipt into the audit log, whose copies name it after a rollback. The end of the call syncs it.
func (p *Parts) noteReceipt(submission, registrant string) {
	e := logbook.Entry{Action: rollback.ActionReceipt, Outcome: logbook.Done, Actor: registrant, Object: submission}
	if _, err := p.Logbook.Append(e); err != nil {
		p.Core.Log.Warn("a receipt is not in the audit log", "submission", submission, "err", err)
	}
}
