package node

import (
	"context"
	"fmt"
	"time"

	"dengbei/node/alarm"
	"dengbei/node/config"
	"dengbei/node/console"
	"dengbei/node/internal/call"
	"dengbei/node/internal/checkpoint"
	"dengbei/node/internal/cluster"
	"dengbei/node/internal/conversion"
	"dengbei/node/internal/ingest"
	"dengbei/node/internal/inspection"
	"dengbei/node/internal/integrity"
	"dengbei/node/internal/itemindex"
	"dengbei/node/internal/itemlist"
	"dengbei/node/internal/keyring"
	"dengbei/node/internal/ledger"
	"dengbei/node/internal/objectstore"
	"dengbei/node/internal/offline"
	"dengbei/node/internal/offsite"
	"dengbei/node/internal/opening"
	"dengbei/node/internal/papercheck"
	"dengbei/node/internal/preservation"
	"dengbei/node/internal/purge"
	"dengbei/node/internal/reach"
	"dengbei/node/internal/records"
	"dengbei/node/internal/recovery"
	"dengbei/node/internal/render"
	"dengbei/node/internal/replica"
	"dengbei/node/internal/retrieval"
	"dengbei/node/internal/rollback"
	"dengbei/node/internal/search"
	"dengbei/node/internal/setup"
	"dengbei/node/internal/sso"
	"dengbei/node/internal/storage"
	"dengbei/node/internal/syslog"
	"dengbei/node/internal/transfer"
	"dengbei/node/internal/viewer"
	"dengbei/node/internal/volumes"
	"dengbei/node/links"
	"dengbei/node/message"
	"dengbei/registry"
	"dengbei/registry/catalogue"
	"dengbei/registry/registrypb"
	"dengbei/replication"
)

// assemble opens what lies on disk and follows the registry.
func (n *Node) assemble(onClose func(func() error)) (err error) {
	if err := inspection.Check(n.cfg.Inspection); err != nil {
		return fmt.Errorf("%w: inspection: %w", config.ErrInvalid, err)
	}
	if _, _, err := inspection.OfKept(n.cfg); err != nil {
		return fmt.Errorf("%w: preservation: %w", config.ErrInvalid, err)
	}
	if n.cosigner, err = checkpoint.OpenCosigner(checkpoint.PromisePath(n.cfg), n.keys.Cosigner, n.fsm.State); err != nil {
		return err
	}
	looked := func(rec *registrypb.Record) (catalogue.Look, bool) {
		return preservation.LastLook(n.cfg.Centre, n.ledger.State(), n.keys, n.log, rec)
	}
	opts := records.CatalogueOptions(n.fsm.State, n.cfg.Centre, n.keys, looked, preservation.HasUnreadTerms)
	opts.Size = func() uint64 { return n.fsm.State().Size() }
	opts.Damaged = func(err error) {
		n.incidents.Raise(alarm.Healed, message.New("catalogue.rebuilt"), err)
	}
	if n.catalogue, err = catalogue.Open(n.cfg.Path("catalogue.db"), opts); err != nil {
		return err
	}
	onClose(n.catalogue.Close)
	n.itemIndex = itemindex.Open(n.cfg.Path("items"), search.IndexOptions(n.cfg, n.ledger, func(err error) {
		n.incidents.Raise(alarm.Healed, message.New("catalogue.item_index_rebuilt"), err)
	}))
	onClose(n.itemIndex.Close)
	n.renderer = render.New(render.Config(n.cfg.Viewer))
	onClose(n.renderer.Close)
	n.links, err = links.Open(n.cfg.Path("paused-links.json"), n.cfg.Links)
	return err
}

// wire builds the parts that keep their state in memory, and then the services on top of them.
func (n *Node) wire(ctx context.Context, onClose func(func() error)) error {
	if err := n.wireParts(); err != nil {
		return err
	}
	if err := n.volumeSet.Load(ctx, n.network.GetOrigin(), objectstore.Open, n.log); err != nil {
		return err
	}
	n.quarantine.Guard(n.pipeline.Gate())
	return n.wireServices(onClose)
}

func (n *Node) wireParts() error {
	_, serial, err := registry.ParseServerID(n.serverID)
	if err != nil {
		return err
	}
	n.holdings = storage.NewHoldings(n.cfg, n.ledger, n.keys, n.docs, n.dial, serial)
	n.volumeSet = n.holdings.Volumes
	n.repos = storage.NewRepositories(n.holdings, n.incidents, n.log)
	seal := func(h keyring.Hidden) ([]byte, error) { return n.keys.SealHidden(n.ledger.State(), h) }
	n.outbox = ledger.NewOutbox(n.cfg.Path("events"), n.cfg.Centre, n.ledger, seal, n.incidents.Logger(alarm.Failure))
	n.lists = itemlist.New(n.cfg, n.ledger, n.repos)
	n.files = records.NewFileLists(n.cfg.Centre, n.catalogue, n.ledger, n.repos, n.lists, n.log)
	n.pipeline = ingest.NewPipeline(ingest.PipelineConfig{
		Node: n.cfg, Log: n.log, Incidents: n.incidents, Keys: n.keys, Ledger: n.ledger, Outbox: n.outbox, Losses: n.losses,
		Repositories: n.repos, Documents: n.docs, Files: n.files, Quarantine: n.quarantine, Restricted: n.rollback.Restricted,
		OCR: n.renderer.RecogniseFirstPage, Audit: n.oversight.Note,
	})
	n.asks = call.NewLimiter(records.AsksAtOnce, records.AsksPerSec)
	n.replicator, err = replication.New(replication.Config{
		Ledger: n.holdings, Documents: n.docs, Peers: n.holdings, OpenStore: n.holdings.OpenStore,
		CacheDir: n.cfg.Path("sets"), BytesPerSecond: n.cfg.PullBytesPerSecond, RetryMin: 500 * time.Millisecond, RetryMax: 30 * time.Second,
		Flow: func(ctx context.Context, serverID string, bytes int) error {
			return offsite.FetchFlow(ctx, n.links, serverID, bytes)
		},
		Observer: observer{n}, Logger: n.log,
	})
	return err
}

// wireServices builds the services from the bottom up: each knows only those before it.
func (n *Node) wireServices(onClose func(func() error)) (err error) {
	n.comparer = replica.NewComparer(replica.Config{
		ServerID: n.serverID, Every: n.cfg.CompareEvery, Level: cluster.BuildLevel(n.cfg), Raft: n.raft, State: n.ledger.State, Peers: n.peers,
		Incidents: n.incidents,
	})
	n.storage = storage.New(storage.Config{
		Node: n.cfg, Log: n.log, Incidents: n.incidents, Keys: n.keys, Ledger: n.ledger, Outbox: n.outbox, Documents: n.docs,
		Repositories: n.repos, Holdings: n.holdings, Replicator: n.replicator, Pauser: n.pipeline,
	})
	n.volumes = volumes.NewService(n.volumeSet, n.storage)
	n.checkpoint, err = checkpoint.Open(checkpoint.Config{
		Node: n.cfg, Log: n.log, Incidents: n.incidents, ServerID: n.serverID, Network: n.network, Keys: n.keys, Peers: n.peers,
		Raft: n.raft, Ledger: n.ledger, Cosigner: n.cosigner, Repositories: n.repos,
	})
	if err != nil {
		return err
	}
	onClose(n.checkpoint.Close)
	n.lister = itemlist.NewLister(n.lists, n.keys, n.storage, n.checkpoint.Signer, n.log)
	n.cluster = cluster.New(cluster.Config{
		Node: n.cfg, Log: n.log, Incidents: n.incidents, ServerID: n.serverID, Network: n.network, Keys: n.keys, CA: n.ca,
		Credential: n.cred, Trust: n.trust, Accounts: n.accounts, Members: n.members, Mux: n.mux, Peers: n.peers, Gossip: n.gossip,
		Raft: n.raft, Ledger: n.ledger, Cosigner: n.cosigner,
	})
	n.reach, n.syslog = reach.New(n.reachConfig()), syslog.New(n.cfg, n.logbook)
	n.integrity = integrity.New(integrity.Config{
		Node: n.cfg, Incidents: n.incidents, ServerID: n.serverID, Network: n.network, Keys: n.keys, CA: n.ca, Accounts: n.accounts,
		Log: n.log, Raft: n.raft, Ledger: n.ledger, Repositories: n.repos,
	})
	n.offsite, err = offsite.New(offsite.Config{
		Node: n.cfg, Log: n.log, Incidents: n.incidents, ServerID: n.serverID, Network: n.network, Keys: n.keys, Raft: n.raft,
		Ledger: n.ledger, Outbox: n.outbox, Repositories: n.repos, Holdings: n.holdings, Replicator: n.replicator, Links: n.links,
		Catalogue: n.catalogue, Storage: n.storage, Cluster: n.cluster,
	})
	if err != nil {
		return err
	}
	n.records = records.New(records.Config{
		Node: n.cfg, Incidents: n.incidents, ServerID: n.serverID, Keys: n.keys, Accounts: n.accounts, Peers: n.peers,
		Ledger: n.ledger, Outbox: n.outbox, Repositories: n.repos, Catalogue: n.catalogue, Files: n.files, Asks: n.asks,
		Quarantine: n.quarantine, Cluster: n.cluster, Offsite: n.offsite,
	})
	n.retrieval = retrieval.New(retrieval.Config{
		Node: n.cfg, Log: n.log, Keys: n.keys, Ledger: n.ledger, Outbox: n.outbox, Losses: n.losses, Repositories: n.repos,
		Holdings: n.holdings, Catalogue: n.catalogue, Asks: n.asks, Offsite: n.offsite, Records: n.records, Lists: n.lists, Peers: n.peers,
	})
	checker := papercheck.New(papercheck.Config{Node: &n.cfg, Keys: n.keys, Ledger: n.ledger, Repositories: n.repos, Lists: n.lists, Records: n.records})
	n.papers = papercheck.NewHandler(checker, n.log, n.centreName, console.Policy)
	n.search = search.New(n.searchConfig())
	n.ingest = ingest.New(ingest.Config{
		Node: n.cfg, Log: n.log, Incidents: n.incidents, ServerID: n.serverID, Keys: n.keys, Ledger: n.ledger, Losses: n.losses,
		Repositories: n.repos, Quarantine: n.quarantine, Pipeline: n.pipeline, Records: n.records, FreeBytes: n.freeBytes,
		NoteReceipt: n.noteReceipt,
	})
	n.viewer = viewer.New(viewer.Config{
		Node: n.cfg, Quarantine: n.quarantine, Repositories: n.repos, Renderer: n.renderer, Records: n.records, Retrieval: n.retrieval,
		Ingest: n.ingest, Lists: n.lists, Audit: n.oversight.Note,
	})
	n.conversion, err = conversion.Open(conversion.Config{
		Node: n.cfg, Log: n.log, Ledger: n.ledger, Repositories: n.repos, Catalogue: n.catalogue, Lists: n.lists, Records: n.records,
		Renderer: n.renderer, Quarantine: n.quarantine, Pipeline: n.pipeline, Ingest: n.ingest, Audit: n.oversight.Note,
		Outbox: n.outbox, Keys: n.keys, Incidents: n.incidents,
	})
	if err != nil {
		return err
	}
	n.rollbacks = rollback.New(rollback.Config{
		Centre: n.cfg.Centre, ServerID: n.serverID, Log: n.log, Alarms: &n.alarms, Store: n.rollback, Accounts: n.accounts, Logbook: n.logbook,
		Oversight: n.oversight, Ledger: n.ledger, Pipeline: n.pipeline, Digest: n.digestOf, ReadCopy: n.readLogbookAt,
		Members: func() ([]string, error) { return memberIDs(n.ledger.State()) },
	})
	n.preservation = preservation.New(preservation.Config{
		Node: n.cfg, Log: n.log, Incidents: n.incidents, Keys: n.keys, Ledger: n.ledger, Outbox: n.outbox, Losses: n.losses,
		Repositories: n.repos, Catalogue: n.catalogue, Pipeline: n.pipeline, Storage: n.storage, Offsite: n.offsite,
		Records: n.records, Lists: n.lists,
	})
	n.purge = purge.New(purge.Config{
		Node: n.cfg, Log: n.log, ServerID: n.serverID, Keys: n.keys, Raft: n.raft, Ledger: n.ledger, Outbox: n.outbox, Losses: n.losses,
		Repositories: n.repos, Storage: n.storage, Catalogue: n.catalogue, Index: n.itemIndex, Lists: n.lists, Files: n.files,
		Quarantine: n.quarantine, Reviews: n.reviews, Alarms: &n.alarms, Logbook: n.logbook, Records: n.records, Preservation: n.preservation,
	})
	if err := n.wireReinstatement(); err != nil {
		return err
	}
	n.recovery = recovery.New(recovery.Config{
		Node: n.cfg, Log: n.log, Incidents: n.incidents, Network: n.network, Keys: n.keys, Accounts: n.accounts, Ledger: n.ledger,
		Outbox: n.outbox, Losses: n.losses, Documents: n.docs, Repositories: n.repos, Holdings: n.holdings, Catalogue: n.catalogue,
		Pipeline: n.pipeline, Cluster: n.cluster, Integrity: n.integrity, Offsite: n.offsite, Records: n.records, Preservation: n.preservation,
		Reinstate: n.reinstate.Restore,
	})
	if err := n.recovery.LoadShares(); err != nil {
		return err
	}
	n.transfers = transfer.New(transfer.Config{
		Node: n.cfg, Keys: n.keys, Ledger: n.ledger, Outbox: n.outbox, Losses: n.losses, Repositories: n.repos, Catalogue: n.catalogue,
		Lists: n.lists, Records: n.records, Retrieval: n.retrieval, Preservation: n.preservation,
	})
	n.singleSignOn = sso.New(n.cfg, n.accounts, n.log)
	n.openings = opening.New(opening.Config{
		Node: n.cfg, Log: n.log, Keys: n.keys, Ledger: n.ledger, Outbox: n.outbox, Repositories: n.repos, Lists: n.lists, Records: n.records,
		Transfers: n.transfers, Text: n.itemIndex.TextOf,
	})
	n.offline = offline.New(offline.Config{
		Node: n.cfg, Log: n.log, Keys: n.keys, Ledger: n.ledger, Losses: n.losses, Repositories: n.repos, Lists: n.lists, Offsite: n.offsite,
		Retrieval: n.retrieval, Recovery: n.recovery, Audit: n.oversight.Note, Export: n.exportTo,
	})
	n.setup, err = setup.Open(setup.Config{
		Node: n.cfg, Log: n.log, Network: n.network, Credential: n.cred, Accounts: n.accounts, Ledger: n.ledger, Repositories: n.repos,
		Cluster: n.cluster, Offsite: n.offsite, Records: n.records, Recovery: n.recovery, Audit: n.oversight.Note,
		Rename:   n.administration().Rename,
		Notifies: func() bool { return len(n.notifier.Load().Outcomes()) > 0 },
	})
	n.wireDualControl()
	return err
}

func (n *Node) searchConfig() search.Config {
	return search.Config{
		Centre: n.cfg.Centre, Log: n.log, Keys: n.keys, Peers: n.peers, Ledger: n.ledger, Repositories: n.repos, Lists: n.lists,
		Index: n.itemIndex, Text: n.renderer.Extract,
	}
}

// recordIsBack has a record that was lost listed and inspected again.
func (n *Node) recordIsBack(number string) {
	n.files.Again(number)
	n.lists.Again(number)
	n.preservation.LookAgain(number)
}
