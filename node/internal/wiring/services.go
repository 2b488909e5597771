package wiring

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"dengbei/chunkstore/digest"
	"dengbei/node/config"
	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/access/verification"
	"dengbei/node/internal/access/viewer"
	"dengbei/node/internal/accession/amendment"
	"dengbei/node/internal/accession/continuity"
	"dengbei/node/internal/accession/conversion"
	"dengbei/node/internal/accession/exclusion"
	"dengbei/node/internal/accession/importer"
	"dengbei/node/internal/accession/importplan"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/accession/leftover"
	"dengbei/node/internal/accession/remainder"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/accession/series"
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
	"dengbei/node/internal/holdings/inspection"
	"dengbei/node/internal/holdings/itemindex"
	"dengbei/node/internal/holdings/itemlist"
	"dengbei/node/internal/holdings/recordinfo"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/holdings/scantext"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/host/call"
	"dengbei/node/internal/host/datadir"
	"dengbei/node/internal/host/incident"
	"dengbei/node/internal/host/syslog"
	"dengbei/node/internal/host/weburl"
	"dengbei/node/internal/network/checkpoint"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/network/corroboration"
	"dengbei/node/internal/network/integrity"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/network/reach"
	"dengbei/node/internal/network/region"
	"dengbei/node/internal/network/upgrade"
	"dengbei/node/internal/network/witnessing"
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
	"dengbei/node/internal/trust/keyring"
	"dengbei/node/internal/trust/replica"
	"dengbei/node/nodepb"
	"dengbei/node/status/alarm"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/item"
	"dengbei/registry/registrypb"
	"dengbei/replication"
	"dengbei/replication/carrier"
)

// OpenStores opens the files that only services use. The registry's state and the ledger must be open.
func (s *Services) OpenStores(p *Parts, onClose func(func() error)) (err error) {
	c := p.Core
	if err := inspection.Check(c.Config.Inspection); err != nil {
		return fmt.Errorf("%w: inspection: %w", config.ErrInvalid, err)
	}
	if _, _, err := inspection.OfKept(c.Config); err != nil {
		return fmt.Errorf("%w: preservation: %w", config.ErrInvalid, err)
	}
	if s.Cosigner, err = checkpoint.OpenCosigner(checkpoint.PromisePath(c.Config), c.Keys.Cosigner, c.FSM.State); err != nil {
		return err
	}
	looked := func(rec *registrypb.Record) (catalogue.Look, bool) {
		return preservation.LastLook(c.Config.Centre, c.Ledger.State(), c.Keys, c.Log, rec)
	}
	opts := records.CatalogueOptions(c.FSM.State, c.Config.Centre, c.Keys, looked, preservation.HasUnreadTerms)
	opts.Size = func() uint64 { return c.FSM.State().Size() }
	opts.Damaged = func(err error) {
		c.Incidents.Raise(alarm.Healed, message.New("catalogue.rebuilt"), err)
	}
	if s.Catalogue, err = catalogue.Open(datadir.Catalogue.Path(c.Config), opts); err != nil {
		return err
	}
	onClose(s.Catalogue.Close)
	s.ScanText = scantext.NewStore(datadir.RecognisedText.Path(c.Config))
	s.ItemIndex = itemindex.Open(datadir.ItemIndex.Path(c.Config), search.IndexOptions(c.Config, c.Ledger, func(err error) {
		c.Incidents.Raise(alarm.Healed, message.New("catalogue.item_index_rebuilt"), err)
	}))
	onClose(s.ItemIndex.Close)
	viewing, err := filepath.Abs(datadir.ViewerWork.Path(c.Config))
	if err != nil {
		return err
	}
	v := c.Config.Viewer
	s.Renderer = render.New(render.Config{
		Timeout: v.Timeout, MemoryBytes: v.MemoryBytes, CacheDir: v.CacheDir, FontDir: v.FontDir, OCR: v.Tesseract, LibreOffice: v.LibreOffice,
		OCRWorkers: v.OCRWorkers, WorkDir: viewing,
	})
	onClose(s.Renderer.Close)
	if s.Links != nil {
		return nil
	}
	return s.OpenLinks(c.Config, c.FSM.State, c.Incidents)
}

// OpenLinks is the part of [Services.OpenStores] that Raft needs before it starts.
func (s *Services) OpenLinks(cfg config.Config, state func() *registry.State, incidents *incident.Reporter) (err error) {
	s.Links, err = offsite.OpenLinks(cfg, state(), incidents)
	s.CatchUp = replica.CatchUp{Dir: datadir.Raft.Path(cfg), Links: s.Links, State: state}
	return err
}

// Build builds everything that is only in memory, after [Services.OpenStores].
func (s *Services) Build(ctx context.Context, p *Parts, onClose func(func() error)) error {
	if err := s.BuildParts(p); err != nil {
		return err
	}
	if err := s.Base.VolumeSet.Load(ctx, p.Network.GetOrigin(), p.OpenBucket, p.Core.Log); err != nil {
		return err
	}
	p.Quarantine.Guard(s.Pipeline.Gate())
	return s.BuildServices(p, onClose)
}

// BuildParts builds the parts that several services share.
func (s *Services) BuildParts(p *Parts) error {
	err := s.Base.BuildRepositories(p.Core, replication.Config{
		BytesPerSecond: p.Core.Config.PullBytesPerSecond, RetryMin: 500 * time.Millisecond, RetryMax: 30 * time.Second,
		Observer: p.Observer, Awaited: func(repository string, sequence uint64) bool { return s.Offsite.Awaited(repository, sequence) },
		Flow: func(ctx context.Context, serverID string, bytes int) error {
			s.Base.Repos.Urgent.Moved(bytes)
			return offsite.FetchFlow(ctx, s.Links, serverID, bytes)
		},
	})
	if err != nil {
		return err
	}
	if p.Oversight != nil {
		s.Base.Outbox.AuditLog = p.Oversight.Note
	}
	s.BuildPipeline(p)
	return nil
}

// BuildPipeline builds those of the shared parts that lie above the repositories.
func (s *Services) BuildPipeline(p *Parts) {
	c, l := p.Core, s.Base
	s.Lists = itemlist.New(c.Config, c.Ledger, c.Keys, l.Repos)
	s.FileLists = filelist.New(c.Config.Centre, s.Catalogue, c.Ledger, l.Repos, s.Lists, p.Quarantine, c.Log)
	s.Exclusions = exclusion.New(exclusion.Config{
		Centre: c.Config.Centre, Keys: c.Keys, Ledger: c.Ledger, Repositories: l.Repos, Catalogue: s.Catalogue, Files: s.FileLists,
		Lists: s.Lists, Quarantine: p.Quarantine,
		ImportedItems: func(ctx context.Context, rec *registrypb.Record) ([]exclusion.Tag, bool, error) {
			return s.Imports.ImportedItems(ctx, rec)
		},
	})
	s.Leftovers = leftover.New(leftover.Config{
		Centre: c.Config.Centre, ServerID: c.ServerID, Keys: c.Keys, Ledger: c.Ledger, Repositories: l.Repos, Lists: s.Lists,
		Exclusions: s.Exclusions, Quarantine: p.Quarantine,
	})
	s.Continuity = continuity.New(continuity.Config{
		Centre: c.Config.Centre, Log: c.Log, Keys: c.Keys, Ledger: c.Ledger, Losses: p.Losses, Repositories: l.Repos, Catalogue: s.Catalogue,
		Lists: s.Lists, Files: s.FileLists, Quarantine: p.Quarantine, Restricted: p.Rollback.Restricted, SourceOf: importer.SourceOf,
		ImportedBefore: func(ctx context.Context, items []*item.Item) ([]uint64, error) {
			return s.Imports.EarlierRecords(ctx, items)
		},
		SaidSame:            func() map[string][]importplan.Key { return s.Imports.SaidSame() },
		CancelledWithImport: func(rec *registrypb.Record) bool { return s.Records.IsCancelledWithImport(rec) },
	})
	s.Amendments = amendment.New(amendment.Config{
		Centre: c.Config.Centre, Keys: c.Keys, Ledger: c.Ledger, Outbox: l.Outbox, Continuity: s.Continuity, Leftovers: s.Leftovers,
		Quarantine: p.Quarantine, Issuer: func(unit string) (string, error) { return s.Units.Issuer(unit) },
	})
	s.Pipeline = ingest.NewPipeline(ingest.PipelineConfig{
		Node: c.Config, Log: c.Log, Incidents: c.Incidents, Keys: c.Keys, Ledger: c.Ledger, Outbox: l.Outbox, Losses: p.Losses,
		Repositories: l.Repos, Documents: c.Docs, Files: s.FileLists, Quarantine: p.Quarantine, Restricted: p.Rollback.Restricted,
		Exclusions: s.Exclusions, Amendments: s.Amendments, Waits: s.inspectionWaits, OCR: s.Renderer.ReadHeads, Audit: p.Oversight.Note,
		Continuity: s.Continuity, Lists: s.Lists, UseNewKeys: func(ctx context.Context) error { return s.Recovery.UseNewKeys(ctx) },
		Leftovers: s.Leftovers,
	})
	s.asks = call.NewLimiter(verification.AsksAtOnce, verification.AsksPerSec)
}

// BuildServices builds the services from the bottom up: each knows only those before it.
func (s *Services) BuildServices(p *Parts, onClose func(func() error)) (err error) {
	c, l := p.Core, s.Base
	if s.Superior, err = superior.Open(s.SuperiorConfig(p)); err != nil {
		return err
	}
	s.Comparer = replica.NewComparer(replica.Config{
		ServerID: c.ServerID, Every: c.Config.CompareEvery, Level: cluster.BuildLevel(c.Config), Raft: c.Raft, State: c.Ledger.State,
		Peers: p.Peers, Verdict: &s.Verdict, Incidents: c.Incidents, Log: c.Log,
	})
	l.BuildStorage(c, s.Pipeline)
	s.Volumes = volumes.NewService(l.VolumeSet, l.Storage)
	s.Loss = loss.New(loss.Config{
		Node: c.Config, ServerID: c.ServerID, Log: c.Log, Keys: c.Keys, Ledger: c.Ledger, Losses: p.Losses, Documents: c.Docs,
		Repositories: l.Repos, Holdings: l.Holdings, Storage: l.Storage,
	})
	s.Corroboration = corroboration.New(corroboration.Config{
		Centre: c.Config.Centre, ServerID: c.ServerID, Log: c.Log, State: c.Ledger.State, Ask: p.AskPosition,
	})
	s.Checkpoint, err = checkpoint.Open(checkpoint.Config{
		Node: c.Config, Log: c.Log, Incidents: c.Incidents, ServerID: c.ServerID, Network: p.Network, Keys: c.Keys, Peers: p.Peers,
		Raft: c.Raft, Ledger: c.Ledger, Cosigner: s.Cosigner, Repositories: l.Repos, MayCertify: p.MayCertify, Corroborated: s.Corroboration.Covered,
	})
	if err != nil {
		return err
	}
	onClose(s.Checkpoint.Close)
	s.Lister = itemlist.NewLister(s.Lists, c.Keys, l.Storage, s.Checkpoint.Signer, c.Log)
	s.Cluster = cluster.New(cluster.Config{
		Node: c.Config, Log: c.Log, Incidents: c.Incidents, ServerID: c.ServerID, Network: p.Network, Keys: c.Keys, CA: p.CA,
		Credential: p.Cred, Trust: p.Trust, Accounts: p.Accounts, Members: p.Members, Mux: p.Mux, Peers: p.Peers, Gossip: p.Gossip,
		Raft: c.Raft, Ledger: c.Ledger, Cosigner: s.Cosigner,
		LastUse: func(old *keyring.SigningKeys) error { return s.Witnessing.SignLastPosition(old) }, IsDeclared: s.Declared.IsDeclared,
	})
	s.Upgrade = upgrade.New(upgrade.Config{
		Log: c.Log, ServerID: c.ServerID, Answers: &s.Programs, Members: p.Members, Mux: p.Mux, Peers: p.Peers, Ledger: c.Ledger,
	})
	s.Witnessing, err = witnessing.Open(witnessing.Config{
		Node: c.Config, Log: c.Log, Incidents: c.Incidents, ServerID: c.ServerID, Origin: p.Network.GetOrigin(), Keys: c.Keys, CA: p.CA,
		Trust: p.Trust, Members: p.Members, Peers: p.Peers, Raft: c.Raft, Ledger: c.Ledger, Cosigner: s.Cosigner, Cluster: s.Cluster,
		Commitment: s.Declared.Commitment, CheckAuditHead: p.CheckAuditHead, Diverged: s.Verdict.Diverged, Outbox: s.Base.Outbox,
		Upgrade: s.Upgrade,
	})
	if err != nil {
		return err
	}
	onClose(s.Witnessing.Close)
	s.Replacement = replacement.New(replacement.Config{
		Node: c.Config, ServerID: c.ServerID, Store: &s.Declared, CA: p.CA, Credential: p.Cred, Mux: p.Mux, Peers: p.Peers, Raft: c.Raft,
		Ledger: c.Ledger, Cluster: s.Cluster, Diverged: s.Verdict.Diverged, Restart: p.Restart,
	})
	s.Reach, s.Syslog = reach.New(s.ReachConfig(p)), syslog.New(c.Config, p.Logbook)
	s.Integrity = integrity.New(integrity.Config{
		Node: c.Config, Incidents: c.Incidents, ServerID: c.ServerID, Network: p.Network, Keys: c.Keys, CA: p.CA, Accounts: p.Accounts,
		Log: c.Log, Raft: c.Raft, Ledger: c.Ledger, Repositories: l.Repos,
	})
	s.Offsite, err = offsite.New(offsite.Config{
		Node: c.Config, Log: c.Log, Incidents: c.Incidents, ServerID: c.ServerID, Network: p.Network, Keys: c.Keys, Raft: c.Raft,
		Ledger: c.Ledger, Outbox: l.Outbox, Repositories: l.Repos, Holdings: l.Holdings, Replicator: l.Replicator, Links: s.Links,
		Catalogue: s.Catalogue, Storage: l.Storage, Cluster: s.Cluster, PutBack: s.Witnessing.HasOtherHistory,
		Outdated: func(ctx context.Context, all *carrier.Inventory) (offsite.Outdated, error) {
			return s.Whereabouts.Outdated(ctx, all)
		},
	})
	if err != nil {
		return err
	}
	s.Info = recordinfo.New(recordinfo.Config{
		RecordsOfFonds: func(ctx context.Context, numbers []string) (func(uint64) bool, error) {
			return s.ItemIndex.RecordsOfFonds(ctx, numbers)
		},
		Delivered: func(ctx context.Context, id digest.Digest, visit func(int, *item.Item)) error {
			if st, err := p.Quarantine.Load(id); err != nil || st.Freed || !ingest.Readable(&nodepb.Submission{Inspection: st.Inspection}) {
				return err
			}
			return s.Ingest.EachItem(ctx, id, visit)
		},
		Node: c.Config, Keys: c.Keys, Accounts: p.Accounts, Ledger: c.Ledger, Repositories: l.Repos, Quarantine: p.Quarantine,
		Items: s.Lists,
	})
	s.Regions = region.New(region.Config{Centre: c.Config.Centre, Serial: p.Network.GetMember().GetSerial(), Ledger: c.Ledger, Cluster: s.Cluster})
	s.Certificates = &certificates.Server{Node: c.Config, Keys: c.Keys, Ledger: c.Ledger, Info: s.Info, Corroboration: s.Corroboration}
	s.Records = records.New(records.Config{
		Node: c.Config, Keys: c.Keys, Peers: p.Peers, Ledger: c.Ledger, Repositories: l.Repos, Catalogue: s.Catalogue, Files: s.FileLists,
		Lists: s.Lists, Offsite: s.Offsite, Info: s.Info, Losses: p.Losses, Provisional: s.Corroboration.Provisional,
	})
	s.Units = units.New(units.Config{
		Node: c.Config, ServerID: c.ServerID, Keys: c.Keys, Accounts: p.Accounts, Ledger: c.Ledger, Catalogue: s.Catalogue, Asks: s.asks,
		Quarantine: p.Quarantine, Cluster: s.Cluster, Info: s.Info, PresentAccount: s.presentAccount,
	})
	s.Matters = matters.New(matters.Config{
		Node: c.Config, Keys: c.Keys, Peers: p.Peers, Ledger: c.Ledger, Units: s.Units,
	})
	s.Verifications = verification.New(verification.Config{
		Node: c.Config, Incidents: c.Incidents, Keys: c.Keys, Ledger: c.Ledger, Outbox: l.Outbox, Repositories: l.Repos,
		Catalogue: s.Catalogue, Files: s.FileLists, Lists: s.Lists, Asks: s.asks, Info: s.Info, Records: s.Records, Losses: p.Losses,
		AwaitCorroborated: s.Corroboration.Await, Contradicted: func() { s.Witnessing.HeedOtherPaper() },
	})
	s.Successions = succession.New(succession.Config{
		Node: c.Config, Keys: c.Keys, Ledger: c.Ledger, Catalogue: s.Catalogue, Records: s.Records,
	})
	s.Search = search.New(s.SearchConfig(p))
	s.Retrieval = retrieval.New(retrieval.Config{
		Node: c.Config, Log: c.Log, Keys: c.Keys, Ledger: c.Ledger, Outbox: l.Outbox, Losses: p.Losses, Repositories: l.Repos,
		Holdings: l.Holdings, Catalogue: s.Catalogue, Asks: s.asks, Offsite: s.Offsite, Records: s.Records, Certificates: s.Certificates,
		Units: s.Units, Lists: s.Lists, Peers: p.Peers, Accounts: p.Accounts, Search: s.Search,
		Opened: func(ctx context.Context, rec *registrypb.Record) (map[int]bool, error) {
			return s.Openings.Opened(ctx, rec)
		},
		Reviews: func(ctx context.Context, rec *registrypb.Record) (map[int]bool, error) {
			return s.Openings.Reviews(ctx, rec)
		},
		Released: func(ctx context.Context, rec *registrypb.Record) (map[int]bool, error) {
			return s.Openings.Released(ctx, rec)
		},
		Reviewed: func(ctx context.Context, e *itemlist.Entry) (bool, error) { return s.Openings.Reviewed(ctx, e) },
	})
	s.Ingest = ingest.New(ingest.Config{
		Node: c.Config, Log: c.Log, Incidents: c.Incidents, ServerID: c.ServerID, Keys: c.Keys, Ledger: c.Ledger, Losses: p.Losses,
		Repositories: l.Repos, Quarantine: p.Quarantine, Pipeline: s.Pipeline, Info: s.Info, FreeBytes: p.FreeBytes,
		NoteReceipt: p.noteReceipt, Corroborated: s.Corroboration.Covered,
		SharesOpen: func(repository string) bool { return s.Recovery.SharesOpen(repository) },
	})
	s.Series = s.Ingest.SeriesServer(series.Server{Ledger: c.Ledger, Info: s.Info, Quarantine: p.Quarantine, Describe: s.Records.RecordPage})
	s.Viewer = viewer.New(viewer.Config{
		Node: c.Config, Quarantine: p.Quarantine, Repositories: l.Repos, Renderer: s.Renderer, Records: s.Records,
		Retrieval: s.Retrieval, Search: s.Search, Ingest: s.Ingest, Lists: s.Lists, Audit: p.Oversight.Note,
	})
	s.Conversion, err = conversion.Open(conversion.Config{
		Node: c.Config, Log: c.Log, Ledger: c.Ledger, Repositories: l.Repos, Catalogue: s.Catalogue, Lists: s.Lists, Records: s.Records,
		Renderer: s.Renderer, Quarantine: p.Quarantine, Pipeline: s.Pipeline, Ingest: s.Ingest, Audit: p.Oversight.Note,
		Outbox: l.Outbox, Keys: c.Keys, Incidents: c.Incidents,
	})
	if err != nil {
		return err
	}
	s.Rescan = rescan.New(rescan.Config{
		Node: c.Config, Keys: c.Keys, Ledger: c.Ledger, Lists: s.Lists, Search: s.Search, Units: s.Units, Quarantine: p.Quarantine,
		Pipeline: s.Pipeline, Ingest: s.Ingest,
	})
	s.Imports, err = importer.Open(importer.Config{
		Node: c.Config, Log: c.Log, Incidents: c.Incidents, Keys: c.Keys, Accounts: p.Accounts, Ledger: c.Ledger, Losses: p.Losses,
		Repositories: l.Repos, Lists: s.Lists, Records: s.Records, Search: s.Search, Units: s.Units, Ingest: s.Ingest, Viewer: s.Viewer,
		Exclusions: s.Exclusions, FreeBytes: p.FreeBytes, RoomBytes: l.VolumeSet.RoomForOwn, Audit: p.Oversight.Note,
		Scans: s.Rescan, Correct: s.CorrectImported,
		Restricted: func() bool { return p.Rollback.Restricted() || s.inspectionWaits() != nil },
	})
	if err != nil {
		return err
	}
	onClose(s.Imports.Close)
	s.Rollbacks = rollback.New(rollback.Config{
		Centre: c.Config.Centre, ServerID: c.ServerID, Log: c.Log, Alarms: c.Alarms, Store: p.Rollback, Accounts: p.Accounts,
		Logbook: p.Logbook, Oversight: p.Oversight, Ledger: c.Ledger, Pipeline: s.Pipeline, Digest: p.Digest,
		Quarantine: p.Quarantine, Witnessing: s.Witnessing,
		ReadCopy: p.ReadLogbookCopy, Members: func() ([]string, error) { return MemberIDs(c.Ledger.State()) },
	})
	s.Remains = remains.New(remains.Config{
		Node: c.Config, ServerID: c.ServerID, Keys: c.Keys, Ledger: c.Ledger, Lists: s.Lists, Index: s.ItemIndex, ScanText: s.ScanText,
		Repositories: l.Repos, Quarantine: p.Quarantine, Leftovers: s.Leftovers,
		ForgetInPlans: func(ctx context.Context) (bool, error) { return s.Imports.ForgetDeleted(ctx) },
		AwaitsCopies: func(ctx context.Context, order *registrypb.Release) (bool, error) {
			return s.Preservation.AwaitsCopies(ctx, order)
		},
	})
	s.Whereabouts = whereabouts.New(whereabouts.Config{Centre: c.Config.Centre, Keys: c.Keys, Ledger: c.Ledger, Repositories: l.Repos, Offsite: s.Offsite})
	s.Preservation = preservation.New(preservation.Config{
		Node: c.Config, Log: c.Log, Incidents: c.Incidents, Keys: c.Keys, Ledger: c.Ledger, Outbox: l.Outbox, Losses: p.Losses,
		Repositories: l.Repos, Catalogue: s.Catalogue, Pipeline: s.Pipeline, Storage: l.Storage, Offsite: s.Offsite, Records: s.Records,
		Files: s.FileLists, Units: s.Units, Lists: s.Lists, Quarantine: p.Quarantine, Leftovers: s.Leftovers, Remains: s.Remains,
		Whereabouts:      s.Whereabouts,
		UnverifiedImport: func(ctx context.Context, rec *registrypb.Record) bool { return s.Imports.IsUnverified(ctx, rec) },
	})
	s.Corrections = correction.New(correction.Config{
		Centre: c.Config.Centre, Keys: c.Keys, Ledger: c.Ledger, Storage: l.Storage, Lists: s.Lists, Retrieval: s.Retrieval,
		Preservation: s.Preservation, Files: s.FileLists, Repositories: l.Repos,
	})
	s.Guard = guard.New(guard.Config{
		Node: c.Config, Log: c.Log, Incidents: c.Incidents, Keys: c.Keys, Ledger: c.Ledger, Storage: l.Storage, PresentAccount: s.presentAccount,
	})
	remainders := remainder.New(remainder.Config{
		Node: c.Config, Keys: c.Keys, Ledger: c.Ledger, Losses: p.Losses, Repositories: l.Repos, Lists: s.Lists, Search: s.Search,
		Quarantine: p.Quarantine, Pipeline: s.Pipeline, Ingest: s.Ingest, Renderer: s.Renderer,
	})
	s.Purge = purge.New(purge.Config{
		Node: c.Config, Log: c.Log, ServerID: c.ServerID, Keys: c.Keys, Raft: c.Raft, Ledger: c.Ledger, Outbox: l.Outbox,
		Losses: p.Losses, Repositories: l.Repos, Storage: l.Storage, Catalogue: s.Catalogue, Index: s.ItemIndex, Lists: s.Lists,
		Files: s.FileLists, Quarantine: p.Quarantine, Reviews: p.Reviews, Alarms: c.Alarms, Logbook: p.Logbook, Records: s.Records,
		Preservation: s.Preservation, Exclusions: s.Exclusions, ScanText: s.ScanText, ForgetCarriers: s.Offsite.ForgetCarriers,
		Continuity: s.Continuity, Remainders: remainders, Leftovers: s.Leftovers, Remains: s.Remains,
		CarryOpenings: func(ctx context.Context, blocked, later *registrypb.Record) error {
			return s.Openings.Carry(ctx, blocked, later)
		},
	})
	s.Settings = &settings.Server{Config: c.Config, Keys: c.Keys.Deciding, Notify: p.UseNotifications, Restart: p.RestartWith}
	s.Administration = settings.Administration{File: s.Settings, Ledger: c.Ledger, Info: s.Info, Units: s.Units, Volumes: s.Volumes}
	s.Statements = settings.Statements{Administration: s.Administration, Changed: s.Pipeline.CiteStatement}
	s.Reinstate, err = reinstate.Open(reinstate.Config{
		Node: c.Config, ServerID: c.ServerID, Log: c.Log, Keys: c.Keys, Accounts: p.Accounts, Ledger: c.Ledger, Repositories: l.Repos,
		Volumes: s.Volumes, Pipeline: s.Pipeline, Ingest: s.Ingest, Conversion: s.Conversion, Imports: s.Imports, Settings: s.Settings,
		Restricted: p.Rollback.Restricted, Audit: p.Oversight.Note, ReadCopy: p.ReadLogbookCopy, ReportedNames: s.Superior.FormerNames,
		Incidents: c.Incidents, SignPolicy: s.Cluster.SignApproval, Decisions: s.CarriedDecisions(), Remains: s.Remains,
	})
	if err != nil {
		return err
	}
	s.Recovery = recovery.New(recovery.Config{
		Node: c.Config, Log: c.Log, Incidents: c.Incidents, Network: p.Network, Keys: c.Keys, Accounts: p.Accounts, Ledger: c.Ledger,
		Outbox: l.Outbox, Losses: p.Losses, Loss: s.Loss, Documents: c.Docs, Repositories: l.Repos, Holdings: l.Holdings, Catalogue: s.Catalogue,
		Pipeline: s.Pipeline, Cluster: s.Cluster, Integrity: s.Integrity, Offsite: s.Offsite, Units: s.Units, Storage: l.Storage,
		Preservation: s.Preservation, Reinstate: s.Reinstate.Restore, Audit: p.Oversight.Note, Superior: s.Superior.Officers,
		Recoverable: func(ctx context.Context) map[string][]string { return s.Readiness.Sentences(ctx) },
		OnSetUntil:  func(ctx context.Context) int64 { return s.Offline.EscrowedUntil(ctx) },
		Peers:       p.Peers,
	})
	if err := s.Recovery.LoadTask(); err != nil {
		return err
	}
	if err := s.Recovery.LoadShares(); err != nil {
		return err
	}
	s.Transfers = transfer.New(transfer.Config{
		Node: c.Config, Keys: c.Keys, Ledger: c.Ledger, Outbox: l.Outbox, Losses: p.Losses, Repositories: l.Repos, Catalogue: s.Catalogue,
		Lists: s.Lists, Records: s.Records, Successions: s.Successions, Units: s.Units, Retrieval: s.Retrieval,
		Preservation: s.Preservation,
	})
	s.Decisions = &decisions.Server{
		Member: p.Network.GetMember(), Keys: c.Keys, Ledger: c.Ledger, AuditDir: datadir.AuditLogs.Path(c.Config, c.ServerID), Approval: s.Retrieval.Approval,
		Rollback: p.Rollback, Confirmed: s.Witnessing.DropQuestion,
	}
	s.Resealing = reseal.New(reseal.Config{Node: c.Config, Log: c.Log, Keys: c.Keys, Ledger: c.Ledger, Refill: s.Catalogue.Refill})
	s.SingleSignOn = sso.New(c.Config, p.Accounts, c.Log)
	s.Staffing = staffing.New(staffing.Config{
		Centre: c.Config.Centre, Accounts: p.Accounts, Ledger: c.Ledger, Auditor: s.Superior.Auditor, StandIn: s.Superior.StandIn,
		Link: func(secret string) string { return weburl.Origin(c.Config.Web.Advertise) + setup.LinkPath(secret) },
	})
	s.Successors = successor.New(successor.Config{
		Centre: c.Config.Centre, Alarms: c.Alarms, Accounts: p.Accounts, Reviews: p.Reviews, Ledger: c.Ledger, Staffing: s.Staffing,
		Shares: s.Recovery, StandIn: s.Superior.StandIn, ShowPurge: purge.Server{Service: s.Purge}.Show, Dial: p.DialPeer,
	})
	s.Openings = opening.New(opening.Config{
		Node: c.Config, Log: c.Log, Keys: c.Keys, Ledger: c.Ledger, Outbox: l.Outbox, Repositories: l.Repos, Lists: s.Lists,
		Info: s.Info, Records: s.Records, Transfers: s.Transfers, Index: s.ItemIndex, Search: s.Search, Retrieval: s.Retrieval,
	})
	s.Offline = offline.New(offline.Config{
		Node: c.Config, Log: c.Log, Keys: c.Keys, Ledger: c.Ledger, Losses: p.Losses, Repositories: l.Repos, Lists: s.Lists,
		Offsite: s.Offsite, Info: s.Info, Retrieval: s.Retrieval, Recovery: s.Recovery, Audit: p.Oversight.Note, Export: p.Export,
		Whereabouts: s.Whereabouts,
	})
	s.Readiness = &readiness.Service{
		Centre: c.Config.Centre, Ledger: c.Ledger, Losses: p.Losses, Repositories: l.Repos, Cluster: s.Cluster, Offsite: s.Offsite,
		Recovery: s.Recovery, Offline: s.Offline, Quarantined: s.Pipeline.Waiting, AlarmsReach: p.AlarmsReach,
		Online: func() []string { return slices.DeleteFunc(s.Cluster.Alive(), s.Witnessing.HasOtherHistory) },
	}
	if s.LowerCentres, err = centres.Open(s.LowerCentresConfig(p)); err != nil {
		return err
	}
	s.Setup, err = setup.Open(setup.Config{
		Shares: p.Shares, Offline: s.Offline,
		Node: c.Config, Log: c.Log, Network: p.Network, Credential: p.Cred, Accounts: p.Accounts, Ledger: c.Ledger, Repositories: l.Repos,
		Cluster: s.Cluster, Offsite: s.Offsite, Info: s.Info, Units: s.Units, Recovery: s.Recovery, Audit: p.Oversight.Note,
		Superior: s.Superior, Rename: s.Administration.Rename, Notifies: p.Notifies, Reinstate: s.Reinstate,
	})
	s.Dossiers = &dossier.Server{
		Centre: c.Config.Centre, ServerID: c.ServerID, Keys: c.Keys, Accounts: p.Accounts, Logbook: p.Logbook, Ledger: c.Ledger,
		Offsite: s.Offsite, Matters: s.Matters, Units: s.Units, Recovery: s.Recovery, Repositories: l.Repos, Preservation: s.Preservation,
		Transfers: s.Transfers, Offline: s.Offline, Openings: s.Openings, DataDir: c.Config.DataDir,
	}
	s.Features.Probes = s.featureProbes(p)
	return err
}

// presentAccount is for services that are built before the one that it asks.
func (s *Services) presentAccount(id string, atMillis int64) (string, error) {
	return s.Reinstate.PresentAccount(id, atMillis)
}

// CarriedDecisions returns the stores of decisions that travel in the profile as they are.
func (s *Services) CarriedDecisions() map[datadir.Store]reinstate.Decision {
	return map[datadir.Store]reinstate.Decision{
		datadir.ScanSettings: search.ScanDecision{Service: s.Search},
		datadir.PausedLinks:  offsite.PauseDecision{Links: s.Links},
		datadir.DriveWaits:   offsite.WaitDecision{Service: s.Offsite},
		datadir.DecisionGaps: s.Base.Gaps,
	}
}

func (s *Services) inspectionWaits() error {
	if s.Reinstate == nil { // it is built after the pipeline
		return nil
	}
	return s.Reinstate.InspectionWaits()
}

// SearchConfig returns the configuration of the item search.
func (s *Services) SearchConfig(p *Parts) search.Config {
	c, l := p.Core, s.Base
	cfg := search.Config{
		Centre: c.Config.Centre, Log: c.Log, Keys: c.Keys, Peers: p.Peers, Ledger: c.Ledger, Repositories: l.Repos, Lists: s.Lists,
		Node: c.Config, Incidents: c.Incidents, Outbox: l.Outbox, Losses: p.Losses, Index: s.ItemIndex, Text: s.Renderer.Extract,
		Pages: s.ScanText, Backups: scantext.NewBackups(c.Config.Centre, c.Ledger, l.Repos, l.Storage),
		Busy: func() bool {
			return l.Repos.Urgent.Busy() || s.Pipeline.Busy()
		},
	}
	if c.Config.Viewer.Tesseract != "" {
		cfg.Recognise, cfg.Readers = s.Renderer.Recognise, s.Renderer.OCRWorkers()
		cfg.Rereads = render.EngineOf(c.Config.Viewer.Tesseract) == render.PPOCREngine
	}
	return cfg
}

// SuperiorConfig returns the configuration of what officers of a superior centre do.
func (s *Services) SuperiorConfig(p *Parts) superior.Config {
	c := p.Core
	return superior.Config{
		Centre: c.Config.Centre, Serial: p.Network.GetMember().GetSerial(), Path: datadir.Appointments.Path(c.Config), Log: c.Log,
		Incidents: c.Incidents, Alarms: c.Alarms, Accounts: p.Accounts, Reviews: p.Reviews, Ledger: c.Ledger, Dial: p.DialPeer,
		Shares:      func() (map[string]string, bool) { return s.Recovery.AtSuperior() },
		FormerNames: func() []*nodepb.FormerName { return s.Reinstate.OwnFormerNames() },
	}
}

// LowerCentresConfig returns the configuration of the watch over the centres below this one.
func (s *Services) LowerCentresConfig(p *Parts) centres.Config {
	c := p.Core
	return centres.Config{Node: c.Config, Log: c.Log, Incidents: c.Incidents, Keys: c.Keys, Ledger: c.Ledger, Offsite: s.Offsite, Dial: p.DialPeer}
}

// ReachConfig returns the configuration of the service that tracks other centres' addresses.
func (s *Services) ReachConfig(p *Parts) reach.Config {
	c := p.Core
	return reach.Config{
		Node: c.Config, Log: c.Log, ServerID: c.ServerID, Keys: c.Keys, Credential: p.Cred, Trust: p.Trust, Members: p.Members,
		Peers: p.Peers, Gossip: p.Gossip, Raft: c.Raft, Ledger: c.Ledger, HasQuorum: s.Cluster.HasQuorum, Audit: p.Oversight.Note,
		Dialer: p.Dialer, Tunnels: p.Tunnels, IsSuperseded: func() bool { return s.Witnessing.IsSuperseded() },
		IsRecoveryCode: s.Declared.IsRecoveryCode, InvitationEnded: s.Cluster.InvitationEnded, MayAnnounce: p.MayAnnounce,
	}
}

// RecordIsBack has a record that was lost listed and inspected again.
func (s *Services) RecordIsBack(number string) {
	s.FileLists.Again(number)
	s.Lists.Again(number)
	s.Preservation.LookAgain(number)
}

// MemberIDs returns the server IDs of all members.
func MemberIDs(state *registry.State) (ids []string, err error) {
	members, err := state.Members()
	for _, m := range members {
		ids = append(ids, registry.MemberID(m))
	}
	return ids, err
}
