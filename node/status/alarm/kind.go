package alarm

import (
	"embed"
	"maps"
	"slices"

	"dengbei/registry/papers/page"
)

// Kind says what is wrong, and with that what to do. The values stand in files, metrics and messages: add, never rename.
type Kind string

// The kinds; [Kind.What] explains them.
const (
	Lost        Kind = "lost"
	Damaged     Kind = "damaged"
	MassDamage  Kind = "mass-damage"
	Inspection  Kind = "inspection"
	Stuck       Kind = "stuck"
	Recovering  Kind = "recovering"
	Reduced     Kind = "reduced"
	Holder      Kind = "holder"
	Shortfall   Kind = "shortfall"
	Lag         Kind = "lag"
	Line        Kind = "line"
	Paused      Kind = "paused"
	Escrow      Kind = "escrow"
	Quorum      Kind = "quorum"
	Diverged    Kind = "diverged"
	LeftOut     Kind = "left-out"
	Draining    Kind = "draining"
	Keys        Kind = "keys"
	KeyFile     Kind = "key-file"
	Web         Kind = "web"
	Space       Kind = "space"
	Disk        Kind = "disk"
	Volume      Kind = "volume"
	Healed      Kind = "healed"
	Interrupted Kind = "interrupted"
	Clock       Kind = "clock"
	Build       Kind = "build"
	PeerBuild   Kind = "peer-build"
	Failure     Kind = "failure"
	Undelivered Kind = "undelivered"
	Forged      Kind = "forged"
	Certificate Kind = "certificate"
	Uncertified Kind = "uncertified"
	Withheld    Kind = "withheld"
	Logbook     Kind = "logbook"
	Strangers   Kind = "strangers"
	Rollback    Kind = "rollback"
	PutBack     Kind = "put-back"
	PeerPutBack Kind = "peer-put-back"
	Duplicate   Kind = "duplicate"
	Conversion  Kind = "conversion"
	Version     Kind = "version"
	DataRequest Kind = "data-request"
	Address     Kind = "address"
	Unreachable Kind = "unreachable"
	Collector   Kind = "collector"
	Signer      Kind = "signer"
	Secrecy     Kind = "secrecy"
	Deletion    Kind = "deletion"
	Purge       Kind = "purge"
	StandIn     Kind = "stand-in"
	Successor   Kind = "successor"
	Import      Kind = "import"
	Classified  Kind = "classified"
	Overrun     Kind = "overrun"
	Timestamp   Kind = "time-stamp"
	CatchUp     Kind = "catch-up"
	Undeleted   Kind = "undeleted"
	LowerCentre Kind = "lower-centre"
)

// Severity says how soon somebody has to act.
type Severity string

// The severities.
const (
	Notice   Severity = "notice"   // somebody wanted it so, and should not forget it
	Warning  Severity = "warning"  // on the next working day
	Critical Severity = "critical" // now
)

// Severities returns all of them, the lowest first.
func Severities() []Severity { return []Severity{Notice, Warning, Critical} }

// Rank rises with the severity.
func (s Severity) Rank() int { return slices.Index(Severities(), s) }

// Subject says whose business an alarm is.
type Subject string

// The subjects.
const (
	Records  Subject = "records"
	Copies   Subject = "copies"
	Network  Subject = "network"
	Node     Subject = "node"
	Security Subject = "security"
)

// Subjects returns all of them.
func Subjects() []Subject { return []Subject{Records, Copies, Network, Node, Security} }

var kinds = map[Kind]struct {
	severity Severity
	subject  Subject
}{
	Lost: {Critical, Records}, Damaged: {Critical, Records}, Inspection: {Warning, Records}, Stuck: {Warning, Records}, Recovering: {Critical, Records},
	Holder: {Warning, Copies}, Shortfall: {Warning, Copies}, Lag: {Warning, Copies}, Line: {Notice, Copies}, Paused: {Notice, Copies}, Escrow: {Critical, Copies},
	Quorum: {Critical, Network}, Diverged: {Critical, Network}, LeftOut: {Critical, Network}, Draining: {Notice, Network}, Keys: {Warning, Network},
	Web:   {Warning, Network}, // not the node's: it casts no doubt on records
	Space: {Critical, Node}, Healed: {Warning, Node}, Clock: {Warning, Node}, Build: {Critical, Node}, Failure: {Warning, Node}, Undelivered: {Warning, Node},
	MassDamage:  {Critical, Records},
	PeerBuild:   {Critical, Network},
	KeyFile:     {Critical, Node},
	Disk:        {Critical, Node},
	Reduced:     {Warning, Node},
	Conversion:  {Warning, Records},
	Version:     {Warning, Records},
	DataRequest: {Warning, Records},
	Address:     {Warning, Network},
	Unreachable: {Warning, Network},
	Collector:   {Warning, Security},
	Signer:      {Critical, Node},
	Certificate: {Critical, Security},
	Secrecy:     {Critical, Security},
	Deletion:    {Warning, Security},
	Purge:       {Critical, Security},
	StandIn:     {Warning, Security},
	Successor:   {Warning, Security},
	Import:      {Warning, Records},
	Classified:  {Critical, Security},
	Overrun:     {Warning, Copies},
	Timestamp:   {Warning, Network},
	Uncertified: {Warning, Network},
	Withheld:    {Warning, Node},
	CatchUp:     {Warning, Network},
	Undeleted:   {Warning, Records},
	LowerCentre: {Warning, Network}, // if it were critical, a county's fault would make its city faulty at the province
	Volume:      {Critical, Records},
	Rollback:    {Critical, Node},
	PutBack:     {Critical, Records},
	PeerPutBack: {Critical, Copies},
	Duplicate:   {Critical, Node},
	Interrupted: {Notice, Node},                                                                     // nothing that was acknowledged is lost by it
	Forged:      {Critical, Security}, Logbook: {Critical, Security}, Strangers: {Notice, Security}, // anybody can cause it
}

// Kinds returns all of them, by name.
func Kinds() []Kind { return slices.Sorted(maps.Keys(kinds)) }

// known is k, or [Failure] for one of a later build.
func (k Kind) known() Kind {
	if _, ok := kinds[k]; ok {
		return k
	}
	return Failure
}

// Severity is the same for all alarms of a kind.
func (k Kind) Severity() Severity { return kinds[k.known()].severity }

// Subject is the same for all alarms of a kind.
func (k Kind) Subject() Subject { return kinds[k.known()].subject }

//go:embed locale/*.json
var locale embed.FS

var texts = page.Builtin(locale)

// What says in a language what is wrong. It names no record and no person.
func (k Kind) What(lang string) string { return texts(lang).T(string(k.known())) }

// Name is [Kind.What] for a kind that another centre reports. One of a later build stands for itself.
func (k Kind) Name(lang string) string {
	if k.known() != k {
		return string(k)
	}
	return k.What(lang)
}

// Advice says in a language what to do.
func (k Kind) Advice(lang string) string { return texts(lang).T(string(k.known()) + ".advice") }

// In names the severity in a language.
func (s Severity) In(lang string) string { return texts(lang).T("severity." + string(s)) }
