package node

import (
	"context"

	"google.golang.org/grpc"

	"dengbei/node/internal/access/retrieval"
	"dengbei/node/internal/access/verification"
	"dengbei/node/internal/accession/amendment"
	"dengbei/node/internal/accession/conversion"
	"dengbei/node/internal/accession/importer"
	"dengbei/node/internal/accession/ingest"
	"dengbei/node/internal/accession/rescan"
	"dengbei/node/internal/admin/centres"
	"dengbei/node/internal/admin/setup"
	"dengbei/node/internal/custody/correction"
	"dengbei/node/internal/custody/opening"
	"dengbei/node/internal/custody/preservation"
	"dengbei/node/internal/custody/purge"
	"dengbei/node/internal/custody/transfer"
	"dengbei/node/internal/disaster/offline"
	"dengbei/node/internal/disaster/recovery"
	"dengbei/node/internal/disaster/reinstate"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/disaster/rollback"
	"dengbei/node/internal/holdings/certificates"
	"dengbei/node/internal/holdings/records"
	"dengbei/node/internal/holdings/search"
	"dengbei/node/internal/network/cluster"
	"dengbei/node/internal/network/corroboration"
	"dengbei/node/internal/network/offsite"
	"dengbei/node/internal/network/reach"
	"dengbei/node/internal/network/region"
	"dengbei/node/internal/network/witnessing"
	"dengbei/node/internal/people/dualcontrol"
	"dengbei/node/internal/people/matters"
	"dengbei/node/internal/people/succession"
	"dengbei/node/internal/people/superior"
	"dengbei/node/internal/people/units"
	"dengbei/node/internal/store/guard"
	"dengbei/node/internal/store/loss"
	"dengbei/node/internal/store/orderhandoff"
	"dengbei/node/internal/store/storage"
	"dengbei/node/internal/store/volumes"
	"dengbei/node/internal/trust/chain"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/node/version"
	"dengbei/replication"
	"dengbei/replication/replicationpb"
)

// Three gRPC services span packages. Each embeds the handlers of its packages; the Unimplemented type that gRPC wants lies one level
// deeper, so that a handler takes precedence over it.

// networkService is about members, agreements and registrants, and asks every part for Status, Due and Drain.
type networkService struct {
	cluster.NetworkServer
	units.RegistrationServer
	unimplementedNetwork
	n *Node
}

type unimplementedNetwork struct {
	nodepb.UnimplementedNetworkServer
}

func (n *Node) networkService() networkService {
	return networkService{
		NetworkServer:      cluster.NetworkServer{Service: n.services.Cluster},
		RegistrationServer: units.RegistrationServer{Service: n.services.Units}, n: n,
	}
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
	return backupsService{
		BackupsServer: offsite.BackupsServer{Service: n.services.Offsite},
		EscrowServer:  recovery.EscrowServer{Service: n.services.Recovery},
	}
}

// recordsService answers about registered records.
type recordsService struct {
	records.RecordsServer
	*certificates.Server
	preservation.InspectionServer
	unimplementedRecords
}

type unimplementedRecords struct {
	nodepb.UnimplementedRecordsServer
}

func (n *Node) recordsService() recordsService {
	return recordsService{
		RecordsServer: records.RecordsServer{Service: n.services.Records}, Server: n.services.Certificates,
		InspectionServer: preservation.InspectionServer{Service: n.services.Preservation},
	}
}

func (n *Node) chains() chain.Server {
	return chain.Server{Centre: n.cfg.Centre, Keys: n.keys, Ledger: n.ledger}
}

func (n *Node) rpcServer() (*grpc.Server, error) {
	copies, err := replication.NewServer(replication.ServerConfig{
		Allow: n.base.Holdings.Allow, Open: n.base.Storage.Lend, Document: n.base.Holdings.OpenDocument,
		Caller:  func(ctx context.Context) string { return rpc.CallerOf(ctx).Subject.Code },
		Damaged: n.base.Storage.ReportSuspect, Flow: n.services.Offsite.ServeFlow,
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
	nodepb.RegisterEnrolmentServer(s, cluster.EnrolmentServer{Service: n.services.Cluster})
	nodepb.RegisterLaterDecisionsServer(s, n.services.Decisions)
	nodepb.RegisterLossesServer(s, loss.Server{Service: n.services.Loss})
	nodepb.RegisterLostCentresServer(s, replacement.LostCentresServer{Service: n.services.Replacement})
	nodepb.RegisterReplacementServer(s, replacement.Server{Service: n.services.Replacement})
	nodepb.RegisterSurvivorsServer(s, replacement.SurvivorsServer{Service: n.services.Replacement, NoticeOf: n.services.Witnessing.NoticeOf})
	nodepb.RegisterWitnessingServer(s, witnessing.Server{Service: n.services.Witnessing})
	nodepb.RegisterNetworkServer(s, n.networkService())
	nodepb.RegisterDivisionsServer(s, cluster.DivisionsServer{Service: n.services.Cluster})
	nodepb.RegisterRegionsServer(s, region.Server{Service: n.services.Regions})
	nodepb.RegisterClosuresServer(s, recovery.ClosuresServer{Service: n.services.Recovery, Papers: n.services.Certificates})
	nodepb.RegisterSubmissionsServer(s, ingest.SubmissionsServer{Service: n.services.Ingest})
	nodepb.RegisterAmendmentsServer(s, amendment.Server{Service: n.services.Amendments})
	nodepb.RegisterSeriesServer(s, n.services.Series)
	nodepb.RegisterSuspectVersionsServer(s, preservation.SuspectsServer{Service: n.services.Preservation})
	nodepb.RegisterViewerServer(s, n.services.Viewer)
	nodepb.RegisterConversionsServer(s, conversion.Server{Service: n.services.Conversion})
	nodepb.RegisterItemScansServer(s, rescan.Server{Service: n.services.Rescan})
	nodepb.RegisterImportsServer(s, importer.Server{Service: n.services.Imports})
	nodepb.RegisterImportChecksServer(s, importer.Server{Service: n.services.Imports})
	nodepb.RegisterImportChangesServer(s, importer.Server{Service: n.services.Imports})
	nodepb.RegisterRecordsServer(s, n.recordsService())
	nodepb.RegisterFondsNamesServer(s, search.FondsServer{Service: n.services.Search})
	nodepb.RegisterItemSearchServer(s, search.Server{Service: n.services.Search})
	nodepb.RegisterFullTextServer(s, search.FullTextServer{Service: n.services.Search})
	nodepb.RegisterVerificationsServer(s, verification.VerificationsServer{Service: n.services.Verifications})
	nodepb.RegisterUsesServer(s, retrieval.UsesServer{Service: n.services.Retrieval})
	nodepb.RegisterReadersServer(s, retrieval.ReadersServer{Service: n.services.Retrieval})
	nodepb.RegisterItemsServer(s, retrieval.ItemsServer{Service: n.services.Retrieval})
	nodepb.RegisterItemOrdersServer(s, retrieval.ItemsServer{Service: n.services.Retrieval})
	nodepb.RegisterBackupsServer(s, n.backupsService())
	nodepb.RegisterCarriersServer(s, offsite.CarriersServer{Service: n.services.Offsite, Proofs: n.services.Offline.CarrierProofs})
	nodepb.RegisterOfflineSetsServer(s, offline.Server{Service: n.services.Offline})
	nodepb.RegisterSeedingsServer(s, n.services.Offline.SeedingsServer())
	nodepb.RegisterOpeningsServer(s, opening.Server{Service: n.services.Openings})
	nodepb.RegisterCorrectionsServer(s, correction.Server{Service: n.services.Corrections})
	nodepb.RegisterPlacementServer(s, offsite.PlacementServer{Service: n.services.Offsite})
	nodepb.RegisterPeeringServer(s, cluster.PeeringServer{Service: n.services.Cluster})
	nodepb.RegisterRegistrantsServer(s, units.RegistrantsServer{Service: n.services.Units})
	nodepb.RegisterBrowsersServer(s, units.BrowsersServer{Service: n.services.Units})
	nodepb.RegisterTransportServer(s, offsite.TransportServer{Service: n.services.Offsite})
	nodepb.RegisterVolumesServer(s, volumes.Server{Service: n.services.Volumes})
	nodepb.RegisterDisposalsServer(s, preservation.DisposalsServer{Service: n.services.Preservation})
	nodepb.RegisterGuardsServer(s, guard.Server{Service: n.services.Guard})
	nodepb.RegisterPurgesServer(s, purge.Server{Service: n.services.Purge})
	nodepb.RegisterSuccessionsServer(s, succession.SuccessionsServer{Service: n.services.Successions})
	nodepb.RegisterCustodyServer(s, transfer.Server{Service: n.services.Transfers})
	nodepb.RegisterDrillsServer(s, recovery.DrillsServer{Service: n.services.Recovery})
	nodepb.RegisterRecoveryServer(s, recovery.RecoveryServer{Service: n.services.Recovery})
	nodepb.RegisterLogbooksServer(s, logbooksService{n: n})
	nodepb.RegisterAccountsServer(s, accountsService{n: n})
	nodepb.RegisterSetupServer(s, setup.Server{Service: n.services.Setup})
	nodepb.RegisterInboxServer(s, inboxService{n: n})
	nodepb.RegisterReviewsServer(s, dualcontrol.Server{Service: n.dualControl})
	nodepb.RegisterOperationServer(s, operationService{n: n})
	nodepb.RegisterSettingsServer(s, n.services.Settings)
	nodepb.RegisterEndpointsServer(s, n.endpoints())
	nodepb.RegisterAdministrationServer(s, n.services.Administration)
	nodepb.RegisterStatementsServer(s, n.services.Statements)
	nodepb.RegisterSharesServer(s, recovery.SharesServer{Service: n.services.Recovery})
	nodepb.RegisterShareFilesServer(s, recovery.ShareFilesServer{Service: n.services.Recovery})
	nodepb.RegisterSealingKeysServer(s, recovery.SealingKeysServer{Service: n.services.Recovery})
	nodepb.RegisterRecoverySheetsServer(s, recovery.SheetsServer{Service: n.services.Recovery})
	nodepb.RegisterShortfallsServer(s, offsite.ShortfallsServer{Service: n.services.Offsite})
	nodepb.RegisterCorroborationServer(s, corroboration.Server{Service: n.services.Corroboration})
	nodepb.RegisterAuthorityChainsServer(s, n.chains())
	nodepb.RegisterSingleSignOnServer(s, n.services.SingleSignOn)
	nodepb.RegisterStaffingServer(s, n.services.Staffing)
	nodepb.RegisterSuccessorsServer(s, n.services.Successors)
	nodepb.RegisterAccountRescueServer(s, rescueService{n: n})
	nodepb.RegisterReachabilityServer(s, reach.Server{Service: n.services.Reach})
	nodepb.RegisterReinstatementServer(s, reinstate.Server{Service: n.services.Reinstate})
	nodepb.RegisterRollbacksServer(s, rollback.Server{Service: n.services.Rollbacks})
	nodepb.RegisterReplicasServer(s, n.services.Comparer)
	nodepb.RegisterOrdersServer(s, storage.OrdersServer{Service: n.base.Storage})
	nodepb.RegisterOrderDocumentsServer(s, orderhandoff.Server{Service: n.base.Holdings.Handoff})
	nodepb.RegisterCAEscrowServer(s, recovery.CAEscrowServer{Service: n.services.Recovery})
	nodepb.RegisterSupervisionServer(s, matters.SupervisionServer{Service: n.services.Matters})
	nodepb.RegisterCentresServer(s, &centres.Server{
		Centre: n.cfg.Centre, Ledger: n.ledger, Watch: n.services.LowerCentres, Records: n.services.Records, Matters: n.services.Matters,
		Readiness: n.services.Readiness, OpenAlarms: n.allAlarms, Staffing: n.services.Superior.Staffing, Release: version.String(),
	})
	nodepb.RegisterSuperiorsServer(s, superior.Server{Service: n.services.Superior})
	nodepb.RegisterAppointmentsServer(s, superior.AppointmentsServer{Service: n.services.Superior, Referrals: n.dualControl})
	nodepb.RegisterDutiesServer(s, superior.DutiesServer{
		Service: n.services.Superior, Referrals: n.dualControl, Shares: n.services.Recovery, Oversee: n.oversee,
	})
	nodepb.RegisterLowerLogbooksServer(s, lowerLogbooksService{n: n})
	nodepb.RegisterDossiersServer(s, n.services.Dossiers)
}
