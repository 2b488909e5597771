package node

import (
	"context"

	"dengbei/node/internal/chain"

	"google.golang.org/grpc"

	"dengbei/node/internal/centres"
	"dengbei/node/internal/cluster"
	"dengbei/node/internal/conversion"
	"dengbei/node/internal/dossier"
	"dengbei/node/internal/dualcontrol"
	"dengbei/node/internal/ingest"
	"dengbei/node/internal/offline"
	"dengbei/node/internal/offsite"
	"dengbei/node/internal/opening"
	"dengbei/node/internal/preservation"
	"dengbei/node/internal/purge"
	"dengbei/node/internal/reach"
	"dengbei/node/internal/records"
	"dengbei/node/internal/recovery"
	"dengbei/node/internal/reinstate"
	"dengbei/node/internal/retrieval"
	"dengbei/node/internal/rollback"
	"dengbei/node/internal/search"
	"dengbei/node/internal/setup"
	"dengbei/node/internal/storage"
	"dengbei/node/internal/transfer"
	"dengbei/node/internal/volumes"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/replication"
	"dengbei/replication/replicationpb"
)

// Three gRPC services span packages. Each embeds the handlers of its packages; the Unimplemented type that gRPC wants lies one level
// deeper, so that a handler takes precedence over it.

// networkService is about members, agreements and registrants, and asks every part for Status, Due and Drain.
type networkService struct {
	cluster.NetworkServer
	records.RegistrationServer
	unimplementedNetwork
	n *Node
}

type unimplementedNetwork struct {
	nodepb.UnimplementedNetworkServer
}

func (n *Node) networkService() networkService {
	return networkService{NetworkServer: cluster.NetworkServer{Service: n.cluster}, RegistrationServer: records.RegistrationServer{Service: n.records}, n: n}
}

// backupsService is about repositories: what lies where, and getting it back.
type backupsService struct {
	offsite.BackupsServer
	recovery.EscrowServer
	unimplementedBackups
}

type unimplementedBackups struct {
	nodepb.UnimplementedBackupsServer
}

func (n *Node) backupsService() backupsService {
	return backupsService{BackupsServer: offsite.BackupsServer{Service: n.offsite}, EscrowServer: recovery.EscrowServer{Service: n.recovery}}
}

// recordsService answers about registered records.
type recordsService struct {
	records.RecordsServer
	preservation.InspectionServer
	unimplementedRecords
}

type unimplementedRecords struct {
	nodepb.UnimplementedRecordsServer
}

func (n *Node) recordsService() recordsService {
	return recordsService{RecordsServer: records.RecordsServer{Service: n.records}, InspectionServer: preservation.InspectionServer{Service: n.preservation}}
}

func (n *Node) chains() chain.Server {
	return chain.Server{Centre: n.cfg.Centre, Keys: n.keys, Ledger: n.ledger}
}

func (n *Node) rpcServer() (*grpc.Server, error) {
	copies, err := replication.NewServer(replication.ServerConfig{
		Allow: n.holdings.Allow, Open: n.storage.Lend, Document: n.holdings.OpenDocument,
		Caller:  func(ctx context.Context) string { return rpc.CallerOf(ctx).Subject.Code },
		Damaged: n.storage.ReportSuspect, Flow: n.offsite.ServeFlow,
	})
	if err != nil {
		return nil, err
	}
	s := rpc.NewServer(n.guard(), n.tracer.Server...)
	n.registerServices(s)
	replicationpb.RegisterTransferServer(s, copies)
	return s, nil
}

func (n *Node) registerServices(s grpc.ServiceRegistrar) {
	nodepb.RegisterEnrolmentServer(s, cluster.EnrolmentServer{Service: n.cluster})
	nodepb.RegisterNetworkServer(s, n.networkService())
	nodepb.RegisterDivisionsServer(s, cluster.DivisionsServer{Service: n.cluster})
	nodepb.RegisterClosuresServer(s, recovery.ClosuresServer{Service: n.recovery})
	nodepb.RegisterSubmissionsServer(s, ingest.SubmissionsServer{Service: n.ingest})
	nodepb.RegisterSeriesServer(s, n.ingest.SeriesServer())
	nodepb.RegisterSuspectVersionsServer(s, preservation.SuspectsServer{Service: n.preservation})
	nodepb.RegisterViewerServer(s, n.viewer)
	nodepb.RegisterConversionsServer(s, conversion.Server{Service: n.conversion})
	nodepb.RegisterRecordsServer(s, n.recordsService())
	nodepb.RegisterItemSearchServer(s, search.Server{Service: n.search})
	nodepb.RegisterVerificationsServer(s, records.VerificationsServer{Service: n.records})
	nodepb.RegisterUsesServer(s, retrieval.UsesServer{Service: n.retrieval})
	nodepb.RegisterItemsServer(s, retrieval.ItemsServer{Service: n.retrieval})
	nodepb.RegisterItemOrdersServer(s, retrieval.ItemsServer{Service: n.retrieval})
	nodepb.RegisterBackupsServer(s, n.backupsService())
	nodepb.RegisterCarriersServer(s, offsite.CarriersServer{Service: n.offsite, Proofs: n.offline.CarrierProofs})
	nodepb.RegisterOfflineSetsServer(s, offline.Server{Service: n.offline})
	nodepb.RegisterOpeningsServer(s, opening.Server{Service: n.openings})
	nodepb.RegisterPlacementServer(s, offsite.PlacementServer{Service: n.offsite})
	nodepb.RegisterPeeringServer(s, cluster.PeeringServer{Service: n.cluster})
	nodepb.RegisterRegistrantsServer(s, records.RegistrantsServer{Service: n.records})
	nodepb.RegisterBrowsersServer(s, records.BrowsersServer{Service: n.records})
	nodepb.RegisterTransportServer(s, offsite.TransportServer{Service: n.offsite})
	nodepb.RegisterVolumesServer(s, volumes.Server{Service: n.volumes})
	nodepb.RegisterDisposalsServer(s, preservation.DisposalsServer{Service: n.preservation})
	nodepb.RegisterPurgesServer(s, purge.Server{Service: n.purge})
	nodepb.RegisterSuccessionsServer(s, records.SuccessionsServer{Service: n.records})
	nodepb.RegisterCustodyServer(s, transfer.Server{Service: n.transfers})
	nodepb.RegisterDrillsServer(s, recovery.DrillsServer{Service: n.recovery})
	nodepb.RegisterRecoveryServer(s, recovery.RecoveryServer{Service: n.recovery})
	nodepb.RegisterLogbooksServer(s, logbooksService{n: n})
	nodepb.RegisterAccountsServer(s, accountsService{n: n})
	nodepb.RegisterSetupServer(s, setup.Server{Service: n.setup})
	nodepb.RegisterReviewsServer(s, dualcontrol.Server{Service: n.dualControl})
	nodepb.RegisterOperationServer(s, operationService{n: n})
	nodepb.RegisterSettingsServer(s, n.settings)
	nodepb.RegisterEndpointsServer(s, n.endpoints())
	nodepb.RegisterAdministrationServer(s, n.administration())
	nodepb.RegisterSharesServer(s, recovery.SharesServer{Service: n.recovery})
	nodepb.RegisterAuthorityChainsServer(s, n.chains())
	nodepb.RegisterSingleSignOnServer(s, n.singleSignOn)
	nodepb.RegisterAccountRescueServer(s, rescueService{n: n})
	nodepb.RegisterReachabilityServer(s, reach.Server{Service: n.reach})
	nodepb.RegisterReinstatementServer(s, reinstate.Server{Service: n.reinstate})
	nodepb.RegisterRollbacksServer(s, rollback.Server{Service: n.rollbacks})
	nodepb.RegisterReplicasServer(s, n.comparer)
	nodepb.RegisterOrdersServer(s, storage.OrdersServer{Service: n.storage})
	nodepb.RegisterCAEscrowServer(s, recovery.CAEscrowServer{Service: n.recovery})
	nodepb.RegisterSupervisionServer(s, records.SupervisionServer{Service: n.records})
	nodepb.RegisterCentresServer(s, &centres.Server{
		Centre: n.cfg.Centre, Keys: n.keys, Ledger: n.ledger, Peers: n.peers, Records: n.records, Offsite: n.offsite, OpenAlarms: n.allAlarms,
	})
	nodepb.RegisterDossiersServer(s, &dossier.Server{
		Centre: n.cfg.Centre, ServerID: n.serverID, Keys: n.keys, Accounts: n.accounts, Logbook: n.logbook, Ledger: n.ledger, Offsite: n.offsite,
		Records: n.records, Recovery: n.recovery, Repositories: n.repos, Preservation: n.preservation, Transfers: n.transfers, Offline: n.offline,
		Openings: n.openings,
	})
}
