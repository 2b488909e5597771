package rpc

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/experimental"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/status/message"
)

// MaxMessageBytes is the largest message either side takes. Files travel in many.
const MaxMessageBytes = 4 << 20

// Target says whom to talk to and as whom.
type Target struct {
	// Address is the host:port of a node's peer port.
	Address string

	// CredentialDir and Name are where the caller's credential lies: CredentialDir/Name.crt and .key. An empty Name is
	// "client". The CA in the credential is the only one trusted. The secret of a session or API token lies beside it: see
	// [Target.SignIn], and [Target.Pin] for callers without a credential.
	CredentialDir, Name string

	// Proxy, if set, is the host:port of an HTTP CONNECT proxy. TLS runs end to end through it.
	Proxy string

	// HeaderFrom has the networks from which the port requires a PROXY header. The caller sends one if its own address is in them, as on
	// a machine that runs both the node and its gateway.
	HeaderFrom []netip.Prefix

	// Through, if set, is the server ID of a member that accepts no connection. The node at Address, which must be of the caller's own
	// centre, passes the connection on to it.
	Through string

	// Expect decides whether the one who answered is the one meant. Nil takes any centre of the credential's network.
	Expect func(identity.Subject) error
}

// Client speaks to one node. It is safe for concurrent use. Errors of its calls are [*Error] values.
type Client struct {
	Enrolment     nodepb.EnrolmentClient
	Network       nodepb.NetworkClient
	Submissions   nodepb.SubmissionsClient
	Records       nodepb.RecordsClient
	Viewer        nodepb.ViewerClient
	Conversions   nodepb.ConversionsClient
	Verifications nodepb.VerificationsClient
	Uses          nodepb.UsesClient
	Items         nodepb.ItemsClient
	ItemOrders    nodepb.ItemOrdersClient
	Backups       nodepb.BackupsClient
	Carriers      nodepb.CarriersClient
	Divisions     nodepb.DivisionsClient
	Closures      nodepb.ClosuresClient
	LostCentres   nodepb.LostCentresClient
	Replacement   nodepb.ReplacementClient
	Survivors     nodepb.SurvivorsClient
	Witnessing    nodepb.WitnessingClient

	LaterDecisions nodepb.LaterDecisionsClient
	Corroboration  nodepb.CorroborationClient
	Regions        nodepb.RegionsClient
	Losses         nodepb.LossesClient

	Placement     nodepb.PlacementClient
	Peering       nodepb.PeeringClient
	Registrants   nodepb.RegistrantsClient
	Browsers      nodepb.BrowsersClient
	Transport     nodepb.TransportClient
	Volumes       nodepb.VolumesClient
	Disposals     nodepb.DisposalsClient
	Drills        nodepb.DrillsClient
	Recovery      nodepb.RecoveryClient
	Logbooks      nodepb.LogbooksClient
	Accounts      nodepb.AccountsClient
	Setup         nodepb.SetupClient
	Reviews       nodepb.ReviewsClient
	Operation     nodepb.OperationClient
	Settings      nodepb.SettingsClient
	Supervision   nodepb.SupervisionClient
	Successions   nodepb.SuccessionsClient
	Custody       nodepb.CustodyClient
	Amendments    nodepb.AmendmentsClient
	Centres       nodepb.CentresClient
	Dossiers      nodepb.DossiersClient
	Guards        nodepb.GuardsClient
	Purges        nodepb.PurgesClient
	Readers       nodepb.ReadersClient
	Inbox         nodepb.InboxClient
	Rollbacks     nodepb.RollbacksClient
	Suspects      nodepb.SuspectVersionsClient
	Reinstatement nodepb.ReinstatementClient
	Reachability  nodepb.ReachabilityClient
	Endpoints     nodepb.EndpointsClient
	AccountRescue nodepb.AccountRescueClient
	Staffing      nodepb.StaffingClient
	Successors    nodepb.SuccessorsClient
	SingleSignOn  nodepb.SingleSignOnClient

	AuthorityChains nodepb.AuthorityChainsClient

	Appointments  nodepb.AppointmentsClient
	Duties        nodepb.DutiesClient
	LowerLogbooks nodepb.LowerLogbooksClient

	Administration nodepb.AdministrationClient
	Statements     nodepb.StatementsClient
	Shares         nodepb.SharesClient
	ShareFiles     nodepb.ShareFilesClient
	SealingKeys    nodepb.SealingKeysClient
	RecoverySheets nodepb.RecoverySheetsClient
	Shortfalls     nodepb.ShortfallsClient
	OfflineSets    nodepb.OfflineSetsClient
	Seedings       nodepb.SeedingsClient
	Openings       nodepb.OpeningsClient
	FondsNames     nodepb.FondsNamesClient
	Corrections    nodepb.CorrectionsClient
	ItemSearch     nodepb.ItemSearchClient
	FullText       nodepb.FullTextClient
	Imports        nodepb.ImportsClient
	ImportChecks   nodepb.ImportChecksClient
	ImportChanges  nodepb.ImportChangesClient
	ItemScans      nodepb.ItemScansClient
	Series         nodepb.SeriesClient
	CAEscrow       nodepb.CAEscrowClient

	// Subject is who the caller is, by its credential; without one, only its network and code are known.
	Subject identity.Subject

	conn *grpc.ClientConn
}

// Dial loads the credential and returns a client of the node at t.Address. The connection is made by the first call, and made again
// when it was lost, so an unreachable node shows there.
func Dial(ctx context.Context, t Target) (*Client, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if _, _, err := net.SplitHostPort(t.Address); err != nil {
		return nil, fmt.Errorf("dial node %q: want host:port: %w", t.Address, err)
	}
	secret, err := identity.ReadPrivate(t.path(sessionSuffix))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("dial node %s: %w", t.Address, err)
	}
	if strings.ContainsFunc(strings.TrimSpace(string(secret)), func(r rune) bool { return r <= ' ' || r > '~' }) {
		secret = nil // a damaged file must not keep its owner from signing in again
	}
	conf, subject, err := t.tls()
	if err != nil {
		return nil, fmt.Errorf("dial node %s: %w", t.Address, err)
	}
	options := []grpc.DialOption{grpc.WithPerRPCCredentials(home(subject.Code))}
	if t.Through != "" {
		options = append(options, grpc.WithContextDialer(t.connectThrough))
	}
	c, err := dial(t, strings.TrimSpace(string(secret)), conf, options...)
	if err != nil {
		return nil, err
	}
	c.Subject = subject
	return c, nil
}

func (t Target) connect(ctx context.Context, address string) (net.Conn, error) {
	d := identity.Dialer{Proxy: proxyURL(t.Proxy)}
	c, err := d.DialContext(ctx, address)
	if err != nil {
		return nil, err
	}
	if own := identity.Address(c.LocalAddr().String()); slices.ContainsFunc(t.HeaderFrom, func(p netip.Prefix) bool { return p.Contains(own) }) {
		if _, err := io.WriteString(c, "PROXY UNKNOWN\r\n"); err != nil {
			return nil, errors.Join(err, c.Close())
		}
	}
	return c, nil
}

func (t Target) connectThrough(ctx context.Context, address string) (net.Conn, error) {
	t.Expect = identity.ExpectCentre // the caller's is about the member
	conf, _, err := t.tls()
	if err != nil {
		return nil, err
	}
	conf.NextProtos = []string{identity.ProtoRelay}

	raw, err := t.connect(ctx, address)
	if err != nil {
		return nil, err
	}
	conn := tls.Client(raw, conf)
	return conn, identity.RelayRequest{Verb: identity.RelayForward, Object: t.Through}.Send(ctx, conn)
}

func dial(t Target, secret string, conf *tls.Config, opts ...grpc.DialOption) (*Client, error) {
	return newClient(t.Address, secret, append([]grpc.DialOption{
		grpc.WithContextDialer(t.connect), // so only the configured proxy counts, not the environment's
		grpc.WithTransportCredentials(credentials.NewTLS(conf)),
		grpc.WithReadBufferSize(0), // TLS has one
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 20 * time.Second}), // else a dead line is noticed after a quarter of an hour
	}, opts...)...)
}

func newClient(address, secret string, opts ...grpc.DialOption) (*Client, error) {
	opts = append(opts,
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(MaxMessageBytes), grpc.MaxCallSendMsgSize(MaxMessageBytes)),
		grpc.WithUnaryInterceptor(unaryErrors),
		grpc.WithStreamInterceptor(streamErrors),
		experimental.WithBufferPool(newFrames()),
		grpc.WithInitialWindowSize(streamWindow),
		grpc.WithInitialConnWindowSize(2*streamWindow),
	)
	if secret != "" {
		opts = append(opts, grpc.WithPerRPCCredentials(bearer(secret)))
	}
	conn, err := grpc.NewClient("passthrough:///"+address, opts...)
	if err != nil {
		return nil, fmt.Errorf("dial node %s: %w", address, err)
	}
	return &Client{
		Enrolment:     nodepb.NewEnrolmentClient(conn),
		Network:       nodepb.NewNetworkClient(conn),
		Submissions:   nodepb.NewSubmissionsClient(conn),
		Records:       nodepb.NewRecordsClient(conn),
		Viewer:        nodepb.NewViewerClient(conn),
		Conversions:   nodepb.NewConversionsClient(conn),
		Verifications: nodepb.NewVerificationsClient(conn),
		Uses:          nodepb.NewUsesClient(conn),
		Items:         nodepb.NewItemsClient(conn),
		ItemOrders:    nodepb.NewItemOrdersClient(conn),
		Backups:       nodepb.NewBackupsClient(conn),
		Carriers:      nodepb.NewCarriersClient(conn),
		Divisions:     nodepb.NewDivisionsClient(conn),
		Closures:      nodepb.NewClosuresClient(conn),
		LostCentres:   nodepb.NewLostCentresClient(conn),
		Replacement:   nodepb.NewReplacementClient(conn),
		Survivors:     nodepb.NewSurvivorsClient(conn),
		Witnessing:    nodepb.NewWitnessingClient(conn),

		LaterDecisions: nodepb.NewLaterDecisionsClient(conn),
		Corroboration:  nodepb.NewCorroborationClient(conn),
		Regions:        nodepb.NewRegionsClient(conn),
		Losses:         nodepb.NewLossesClient(conn),

		Placement:     nodepb.NewPlacementClient(conn),
		Drills:        nodepb.NewDrillsClient(conn),
		Recovery:      nodepb.NewRecoveryClient(conn),
		Peering:       nodepb.NewPeeringClient(conn),
		Registrants:   nodepb.NewRegistrantsClient(conn),
		Browsers:      nodepb.NewBrowsersClient(conn),
		Transport:     nodepb.NewTransportClient(conn),
		Volumes:       nodepb.NewVolumesClient(conn),
		Disposals:     nodepb.NewDisposalsClient(conn),
		Logbooks:      nodepb.NewLogbooksClient(conn),
		Accounts:      nodepb.NewAccountsClient(conn),
		Setup:         nodepb.NewSetupClient(conn),
		Reviews:       nodepb.NewReviewsClient(conn),
		Operation:     nodepb.NewOperationClient(conn),
		Settings:      nodepb.NewSettingsClient(conn),
		Supervision:   nodepb.NewSupervisionClient(conn),
		Successions:   nodepb.NewSuccessionsClient(conn),
		Custody:       nodepb.NewCustodyClient(conn),
		Amendments:    nodepb.NewAmendmentsClient(conn),
		Centres:       nodepb.NewCentresClient(conn),
		Dossiers:      nodepb.NewDossiersClient(conn),
		Readers:       nodepb.NewReadersClient(conn),
		Inbox:         nodepb.NewInboxClient(conn),
		Guards:        nodepb.NewGuardsClient(conn),
		Purges:        nodepb.NewPurgesClient(conn),
		Suspects:      nodepb.NewSuspectVersionsClient(conn),
		Rollbacks:     nodepb.NewRollbacksClient(conn),
		Reinstatement: nodepb.NewReinstatementClient(conn),
		Reachability:  nodepb.NewReachabilityClient(conn),
		Endpoints:     nodepb.NewEndpointsClient(conn),
		AccountRescue: nodepb.NewAccountRescueClient(conn),
		Staffing:      nodepb.NewStaffingClient(conn),
		Successors:    nodepb.NewSuccessorsClient(conn),
		SingleSignOn:  nodepb.NewSingleSignOnClient(conn),

		AuthorityChains: nodepb.NewAuthorityChainsClient(conn),

		Appointments:  nodepb.NewAppointmentsClient(conn),
		Duties:        nodepb.NewDutiesClient(conn),
		LowerLogbooks: nodepb.NewLowerLogbooksClient(conn),

		Administration: nodepb.NewAdministrationClient(conn),
		Statements:     nodepb.NewStatementsClient(conn),
		Shares:         nodepb.NewSharesClient(conn),
		ShareFiles:     nodepb.NewShareFilesClient(conn),
		SealingKeys:    nodepb.NewSealingKeysClient(conn),
		RecoverySheets: nodepb.NewRecoverySheetsClient(conn),
		Shortfalls:     nodepb.NewShortfallsClient(conn),
		OfflineSets:    nodepb.NewOfflineSetsClient(conn),
		Seedings:       nodepb.NewSeedingsClient(conn),
		Openings:       nodepb.NewOpeningsClient(conn),
		FondsNames:     nodepb.NewFondsNamesClient(conn),
		Corrections:    nodepb.NewCorrectionsClient(conn),
		ItemSearch:     nodepb.NewItemSearchClient(conn),
		FullText:       nodepb.NewFullTextClient(conn),
		Imports:        nodepb.NewImportsClient(conn),
		ImportChecks:   nodepb.NewImportChecksClient(conn),
		ImportChanges:  nodepb.NewImportChangesClient(conn),
		ItemScans:      nodepb.NewItemScansClient(conn),
		Series:         nodepb.NewSeriesClient(conn),
		CAEscrow:       nodepb.NewCAEscrowClient(conn),
		conn:           conn,
	}, nil
}

// proxyURL is a proxy's host:port as a URL; one that has a scheme stays.
func proxyURL(proxy string) string {
	if proxy == "" || strings.Contains(proxy, "://") {
		return proxy
	}
	return "http://" + proxy
}

// streamWindow is how many bytes may be on their way unread: 1 MiB fills 100 Mbit/s at 80 ms.
const streamWindow = 1 << 20

// Conn returns the connection, for callers that know methods by name.
func (c *Client) Conn() grpc.ClientConnInterface { return c.conn }

// Close ends the connection. Calls under way fail.
func (c *Client) Close() error { return c.conn.Close() }

// Error is what a node answered instead of a result.
type Error struct {
	Code    codes.Code
	Reason  string // machine-readable and stable ("NOT_PUBLISHED"); empty if the node gave none or was not reached
	Message string

	coded *message.Message
}

// Coded implements [message.Carrier].
func (e *Error) Coded() *message.Message { return e.coded }

// Error returns the node's message and its reason.
func (e *Error) Error() string {
	switch {
	case e.Reason != "":
		return e.Message + " (" + e.Reason + ")"
	case e.Code == codes.Unavailable:
		return "node cannot be reached: " + e.Message
	default:
		return e.Message
	}
}

// Unwrap lets a call that ended with its context match the context's error.
func (e *Error) Unwrap() error {
	switch e.Code {
	case codes.Canceled:
		return context.Canceled
	case codes.DeadlineExceeded:
		return context.DeadlineExceeded
	}
	return nil
}

// GRPCStatus lets [status.Code] see the code.
func (e *Error) GRPCStatus() *status.Status { return status.New(e.Code, e.Message) }

// Reason returns the reason code in err, and "" if there is none.
func Reason(err error) string {
	var e *Error
	if errors.As(err, &e) {
		return e.Reason
	}
	return ""
}

// fromStatus turns what gRPC gives into an [*Error]. io.EOF is no error but the end of a stream.
func fromStatus(err error) error {
	if err == nil || errors.Is(err, io.EOF) {
		return err
	}
	var known *Error
	if errors.As(err, &known) {
		return err
	}
	s, ok := status.FromError(err)
	if !ok {
		return err
	}
	e := &Error{Code: s.Code(), Message: s.Message()}
	var parts []*nodepb.MessagePart
	for _, d := range s.Details() {
		switch d := d.(type) {
		case *errdetails.ErrorInfo:
			e.Reason = d.GetReason()
		case *nodepb.MessagePart:
			parts = append(parts, d)
		}
	}
	if len(parts) > 0 {
		e.coded = MessageOf(e.Message, parts)
	}
	return e
}

func unaryErrors(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	return fromStatus(invoke(ctx, method, req, reply, cc, opts...))
}

func streamErrors(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, open grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	s, err := open(ctx, desc, cc, method, opts...)
	if err != nil {
		return nil, fromStatus(err)
	}
	return &clientStream{s}, nil
}

// clientStream is a stream whose errors are [*Error] values.
type clientStream struct{ grpc.ClientStream }

func (s *clientStream) RecvMsg(m any) error { return fromStatus(s.ClientStream.RecvMsg(m)) }
func (s *clientStream) SendMsg(m any) error { return fromStatus(s.ClientStream.SendMsg(m)) }
