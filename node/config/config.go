// Package config is the configuration of a node. The [Config] struct is the manual: meaning, unit, default, and what
// breaks if a value is wrong. A field is tagged as a "path" if it is relative to the file, and as "private" if its value is shown to nobody.
package config

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"dengbei/node/internal/host/datadisk"
)

// ErrInvalid is returned for a configuration that cannot work; the text names the key.
var ErrInvalid = errors.New("invalid configuration")

// Config is everything a node reads at start. Other centres learn only its addresses, place and failure domain.
type Config struct {
	// DataDir holds everything the node owns: keys, Raft log, state, repositories, quarantine. It is created with
	// mode 0700. Relative paths are relative to the configuration file's directory. Required.
	DataDir string `yaml:"data_dir" is:"path"`

	// Centre is this centre's GB/T 2260 code, six digits. Required; it must be the code of the invitation.
	Centre string `yaml:"centre"`

	// Division describes a centre whose code is not built in (provinces and all of Zhejiang are). It is read once, when this centre founds
	// a network. Later the network's table holds, see `dengbei network division`.
	Division Division `yaml:"division"`

	// AuthorityName is the name of the authority as on its seal, such as 长沙县档案局. Certificates are issued in it. Empty (default): the
	// name of the division, followed by 档案主管部门.
	AuthorityName string `yaml:"authority_name"`

	// Peer is the mTLS port for Raft, gRPC and the command line. Default listen 0.0.0.0:7400.
	Peer Endpoint `yaml:"peer"`

	// Gossip is the membership port, TCP and UDP. It carries hints only. Default listen 0.0.0.0:7401.
	Gossip Endpoint `yaml:"gossip"`

	// Web serves the console, health, the public log and verification. Default listen 0.0.0.0:7443.
	Web Endpoint `yaml:"web"`

	// WebCertificate and web_key are PEM files of a certificate that browsers know, with the name by which they reach the web port. Without
	// them it shows the node's own credential, of which browsers warn. They are read again every hour.
	WebCertificate string `yaml:"web_certificate" is:"path"`
	WebKey         string `yaml:"web_key" is:"path"` // of web_certificate; mode 0600

	// Proxy, if set, is the host:port of an HTTP CONNECT proxy through which this node dials its peers. TLS runs end
	// to end through it. For centres behind a gateway.
	Proxy string `yaml:"proxy" is:"private"`

	// PeerAddresses are tried for centres that do not answer at their registered address, as when most voters have moved at once.
	PeerAddresses []PeerAddress `yaml:"peer_addresses"`

	// TrustedProxies are the IP addresses or networks of gateways that report their clients' addresses. Each has to set X-Forwarded-For, or
	// use proxy_protocol. Default: none.
	TrustedProxies []string `yaml:"trusted_proxies"`

	// ProxyProtocol lists the ports, web and peer, on which every connection of a trusted proxy must begin with a PROXY header.
	// Default: none.
	ProxyProtocol []string `yaml:"proxy_protocol"`

	// Longitude and latitude are the place of the centre's store in degrees (WGS 84). Distances between copies are
	// computed from them, so wrong values make a wrong promise.
	Longitude float64 `yaml:"longitude"`
	Latitude  float64 `yaml:"latitude"` // see longitude

	// Domain names what this node shares with others and could fail together with them.
	Domain Domain `yaml:"failure_domain"`

	// HazardZone (灾害区) names what one disaster could strike as a whole, such as a river basin or a fault, by a name that the centres of the
	// network agree on. Empty (default): nobody counts on this centre's lying in another zone than theirs.
	HazardZone string `yaml:"hazard_zone"`

	// Timing is "wan" (default: heartbeat and election 3 s) or "lan" (1 s, for one site or one machine). Every node
	// of a network must use the same.
	Timing string `yaml:"timing"`

	// LogLevel is debug, info (default), warn or error.
	LogLevel string `yaml:"log_level"`

	// StateCacheBytes bounds the block cache of the state. Default 16 MiB, enough for a small centre.
	StateCacheBytes int64 `yaml:"state_cache_bytes"`

	// ReserveBytes is what stays free on the disks of the data directory: a delivery that would take more is refused until
	// there is room. Half of it is open to backups and off-site copies, so that what was received can still be registered; the
	// other half is for the registry's state and Raft's log with its snapshots, without room for which the node stops. Default
	// 2 GiB; take more for a registry of some GiB. 0 reserves nothing.
	ReserveBytes int64 `yaml:"reserve_bytes"`

	// KeepUnfinished is how long this centre keeps what it has of a delivery whose line broke, so that the unit goes on from there. If the
	// room is needed it goes earlier. Default 168h; 0 keeps nothing.
	KeepUnfinished time.Duration `yaml:"keep_unfinished"`

	// UnfinishedBytes is how much the deliveries of one registrant that broke off may take on disk together, each counted as if it were
	// whole. The oldest go first. One that is larger by itself begins anew after a break. Default 512 GiB.
	UnfinishedBytes int64 `yaml:"unfinished_bytes"`

	// KeepAnnounced is how long this centre waits for the next files of a delivery that was announced and is to come in parts. After that the
	// unit gets it back, and what is here of it is removed. Default 720h.
	KeepAnnounced time.Duration `yaml:"keep_announced"`

	// KeepTurnedDown is how long this centre keeps the files of a submission that was returned or refused. Until then the same content needs
	// not be sent again; what was decided stays in any case. Default 2160h; 0 keeps them for an hour at most.
	KeepTurnedDown time.Duration `yaml:"keep_turned_down"`

	// CertificateCopies is how many other centres have to hold a record before its certificate is made. The centre's own copy is there in any
	// case. No more do than its class asks for: see `dengbei backup plan`. Default 0.
	CertificateCopies int `yaml:"certificate_copies"`

	// CertificateTitle is the heading of this authority's certificates where they are printed in Chinese, such as 登记证明. What they say is
	// proven stays the same. Empty (default): 登记证书.
	CertificateTitle string `yaml:"certificate_title"`

	// PublicURL is where the public reaches this centre's web port, such as https://dengbei.example.gov.cn. The QR codes of certificates lead
	// to /verify below it. Empty (default): web.advertise.
	PublicURL string `yaml:"public_url"`

	// UnitsViewOwn lets a unit look at the pages of its own records without an access request, until they are transferred to the archive.
	// Downloads still need one. Default false.
	UnitsViewOwn bool `yaml:"units_view_own"`

	// CancellationValid is how long a prepared cancellation, the removal of a centre, or a review waits for another officer's decision, at most 90
	// days. Default 168h.
	CancellationValid time.Duration `yaml:"cancellation_valid"`

	// DisposalWait is how long the content of a record stays after its destruction was approved (销毁前的等待期). While this node leads the network,
	// no centre can have less. Expired versions and other files that this node holds for others also stay so long after their order.
	// Default 720h.
	DisposalWait time.Duration `yaml:"disposal_wait"`

	// KeepConverted is how long after a conversion the original cannot be appraised for destruction, though its term has ended. Default three years.
	KeepConverted time.Duration `yaml:"keep_converted"`

	// Level is for tests: the node behaves as an older build would. No file can set it. 0 = what it is.
	Level uint32 `yaml:"-"`

	// CaseDeadlineYears is how the authority reads "30 June of the second year after completion" (国办发〔2023〕26号, art. 9), by which the
	// records of a case have to be archived: 1 (default) is the year after the one in which it was completed, 2 the next.
	CaseDeadlineYears int `yaml:"case_deadline_years"`

	// LookBackYears (追溯年限) is how many years records are needed for administration, litigation and audit, whatever shorter retention
	// term they have. 0 (default) = their own terms alone count. Terms only remind: nothing is deleted when one ends.
	LookBackYears int `yaml:"look_back_years"`

	// CoverageTargets is a YAML file with the coverage (覆盖率) that this authority has to reach; `dengbei record statistics --help` shows one. It is
	// read whenever statistics are shown. Empty (default): coverage is counted, and not judged.
	CoverageTargets string `yaml:"coverage_targets" is:"path"`

	// Coverage lists further targets. The console enters its own here, so that they return with a recovery.
	Coverage []Target `yaml:"coverage"`

	// AutomaticVerification lets this node sign verification reports in the authority's name where they tell the asker nothing about other
	// records than his own: to registrants about what they have handed in, and over the web port to whoever shows a certificate about
	// that. Default true. If false every question waits for an officer, and the web port answers none.
	AutomaticVerification bool `yaml:"automatic_verification"`

	// AuthoritySM2 has the authority sign with SM2 (GB/T 32918) beside Ed25519: decisions, certificates, cancellations, verification reports. The key is made
	// with the next start. It stays in use until the centre changes its keys, whatever is said here later: certificates name it.
	AuthoritySM2 bool `yaml:"authority_sm2"`

	// Signer keeps the authority's keys in a device. By default they are files.
	Signer Signer `yaml:"signer"`

	// OIDC lets officers sign in through the institution's OpenID Connect provider instead of with their password.
	OIDC OIDC `yaml:"oidc"`

	// TimeStamps says which authorities outside the network confirm when its records were there. Only a voter has the log stamped, and one
	// of them is enough for the whole network.
	TimeStamps TimeStamps `yaml:"time_stamps"`

	// Inspection says what is looked at in deliveries, and with what.
	Inspection Inspection `yaml:"inspection"`

	// StandingStatement is what the centre has said once about the checks that are the same for every delivery. Officers make it in the console.
	StandingStatement StandingStatement `yaml:"standing_statement"`

	// Viewer says how files are displayed, and how their text is read for search.
	Viewer Viewer `yaml:"viewer"`

	// Conversion says which formats at risk are converted to PDF/A, and with what.
	Conversion Conversion `yaml:"conversion"`

	// Volumes are further disks and object stores for repositories and held copies. Each is used after `dengbei backup volume add`, which needs no
	// restart. Default: only data_dir.
	Volumes []Volume `yaml:"volumes"`

	// RepositoryBytes is the size at which a repository is full, and the next backup of its class starts a new one. A repository is also full after
	// 25,000 files. Default 274877906944 (256 GiB); 0 = no limit on the size.
	RepositoryBytes int64 `yaml:"repository_bytes"`

	// ScrubEvery is how often the node reads every file of its repositories, and of those that it holds for others, to find and replace what the disk has
	// spoilt. It takes up to half of the time for that, and reads no faster than it has to, or than scrub_rate. Default 720h; 0 = never.
	ScrubEvery time.Duration `yaml:"scrub_every"`

	// ScrubRate is how many bytes a second that reading may take on each volume when it need not hurry. Default 8388608 (8 MiB/s); 0 = as tranquil as scrub_every allows.
	ScrubRate int64 `yaml:"scrub_rate"`

	// AuditEvery is how often the node has every centre that holds copies of its repositories show a few pieces of them. Default 24h; 0 = never.
	AuditEvery time.Duration `yaml:"audit_every"`

	// DrillEvery is how often the node gets one record back from every centre that holds copies, and compares it with its certificate. Default 720h; 0 = never.
	DrillEvery time.Duration `yaml:"drill_every"`

	// CompareEvery is how often the node compares the content of its registry with a voter's. It reads 4 MiB a second. Default 24h; 0 = never.
	CompareEvery time.Duration `yaml:"compare_every"`

	// Import says where the holdings of an earlier system may be read.
	Import Import `yaml:"import"`

	// Carriers says how often copies on media are read.
	Carriers Carriers `yaml:"carriers"`

	// Preservation says how often registered records are read again, and how fast.
	Preservation Preservation `yaml:"preservation"`

	// Accounts says what is asked of passwords and sessions.
	Accounts Accounts `yaml:"accounts"`

	// Logbook says what a node sounds the alarm about that stands in its logbook (审计日志).
	Logbook Logbook `yaml:"logbook"`

	// PullBytesPerSecond limits what this node fetches from its peers for off-site copies. 0 (default) = no limit.
	PullBytesPerSecond int64 `yaml:"pull_bytes_per_second"`

	// Links says how much off-site copies may take of the lines to other centres at which hours. Default: all there is, always.
	Links []Link `yaml:"links"`

	// Quotas says how much this centre keeps for others. Default: as much as the disk takes.
	Quotas []Quota `yaml:"quotas"`

	// Witnesses are centres of other networks that countersign this network's log, so that it cannot show two people two histories even
	// if all its voters agree to. None by default; one or two centres of a network are enough to ask them.
	Witnesses []Witness `yaml:"witnesses"`

	// WitnessFor are the verifier keys of other networks' logs that this centre countersigns, below /witness/ of its web port. With none
	// (default) it is no witness.
	WitnessFor []string `yaml:"witness_for"`

	// Notifications says who is told of alarms, and how. Default: nobody.
	Notifications Notifications `yaml:"notifications"`

	// Traces has the node tell a collector how long its calls take. Default: it does not.
	Traces Traces `yaml:"traces"`

	file, text string
	lines      map[string]int          // of the file, by key
	reloaded   *atomic.Pointer[Config] // see [Config.Reloadable]
}

// Witness is somebody who countersigns a log by C2SP tlog-witness.
type Witness struct {
	VKey string `yaml:"vkey"`             // its verifier key
	URL  string `yaml:"url" is:"private"` // what its call add-checkpoint stands below, such as https://192.0.2.40:7443/witness
}

// maxWitnesses leaves room in a signed note for the voters.
const maxWitnesses = 16

// TimeStamps is how a voter has the log time-stamped (RFC 3161).
type TimeStamps struct {
	// Authorities are asked in this order until one answers. Without any, nobody is asked.
	Authorities []TimeStamping `yaml:"authorities"`

	// Every is the time between two requests. One time-stamp covers all that was published before it, so this is how long a record may wait
	// for its own. Nothing is asked for while nothing is new. Default 1h, at least 1s.
	Every time.Duration `yaml:"every"`

	// RenewBefore is how long before a time-stamp's certificates end certificates of records carry a newer one beside it. Default 2160h.
	RenewBefore time.Duration `yaml:"renew_before"`
}

// TimeStamping is a time-stamping authority.
type TimeStamping struct {
	URL string `yaml:"url" is:"private"` // http or https

	// Roots is a PEM file with the root certificates that vouch for it. Relative paths are relative to the configuration file's directory.
	Roots string `yaml:"roots" is:"path"`

	Policy string `yaml:"policy"` // object identifier of the policy that it is asked for; empty: its own choice
	Hash   string `yaml:"hash"`   // sha256 (default), sha384, sha512 or sm3

	// WeakFrom is the day, as 2030-12-31, from which its algorithm or key length counts as too weak: its time-stamps are renewed as if their
	// certificates ended then. Default: not before they do.
	WeakFrom time.Time `yaml:"weak_from"`
}

// Inspection is how a centre inspects what is handed in. The files are read again with every inspection, so a new version of one counts from the next
// delivery on; their digests stand in the report. Relative paths are relative to the configuration file's directory.
type Inspection struct {
	// Scheme is a YAML file with the items that are looked at, and those that hold a delivery up until somebody has. Empty: the scheme for transfer and
	// receipt that comes with the program.
	Scheme string `yaml:"scheme" is:"path"`

	// MetadataScheme is a YAML file that says what metadata have to be like. Empty: the one that comes with the program, which only warns.
	MetadataScheme string `yaml:"metadata_scheme" is:"path"`

	// Units have metadata schemes of their own, which take the place of that one, and their own names for columns of catalogues.
	Units []UnitScheme `yaml:"units"`

	// Clamd is where a clamav-daemon listens on this machine: the path of its socket, such as /run/clamav/clamd.ctl, or 127.0.0.1:3310. Empty: nobody looks
	// for malicious programs, and reports say so. What a daemon that is named here has not looked at holds a delivery up.
	Clamd string `yaml:"clamd"`

	// ClamdMaxBytes is the daemon's MaxFileSize. It calls a larger member of an archive clean without scanning it, so anything larger is left to an
	// officer. 0: 26214400 (25 MB).
	ClamdMaxBytes int64 `yaml:"clamd_max_bytes"`

	// OCREveryPage has OCR look for a secrecy mark at the head of every scanned page before the decision. false: of each item's first two,
	// unless an auto-approval policy may decide.
	OCREveryPage bool `yaml:"ocr_every_page"`

	// SignatureRoots is a PEM file with the root certificates that vouch for signatures and seals in files. Empty: officers have to.
	SignatureRoots string `yaml:"signature_roots" is:"path"`
}

// StandingStatement is cited by inspection reports for checks that did not run. They stay unchecked.
type StandingStatement struct {
	Scanner string `yaml:"scanner"` // how the centre deals with viruses while it has no clamd: items 4-1 and 4-2; empty: an officer is asked
	Process string `yaml:"process"` // how it keeps a hand-over safe: item 4-7; empty: an officer is asked
	Officer string `yaml:"officer"` // who made it
	Date    string `yaml:"date"`    // the day on which it was made, such as 2027-12-31
}

func (s StandingStatement) validate() error {
	if _, err := time.Parse(time.DateOnly, s.Date); s.Scanner+s.Process != "" && (err != nil || s.Officer == "") {
		return invalid("date", "a statement needs its officer, and a date such as 2027-12-31")
	}
	return nil
}

// Target is a coverage that the authority has to reach.
type Target struct {
	Name    string  `yaml:"name"`    // such as 进馆单位登记备份
	Area    string  `yaml:"area"`    // a division code
	By      string  `yaml:"by"`      // a day, such as 2027-12-31
	Percent float64 `yaml:"percent"` // above 0, and at most 100
	Units   uint64  `yaml:"units"`   // of how many units; 0: of those in scope
}

// UnitScheme is how one unit describes what it hands in.
type UnitScheme struct {
	Registrant     string `yaml:"registrant"`                // such as 330102/minzheng
	MetadataScheme string `yaml:"metadata_scheme" is:"path"` // a YAML file; empty: the centre's
	Columns        string `yaml:"columns" is:"path"`         // a file that says for the console what columns of its catalogues stand for
	CodeRule       string `yaml:"code_rule"`                 // the parts of its archival codes, such as 全宗号-门类·年度-保管期限-件号; empty: as the metadata scheme says
}

// For returns how what a registrant hands in is inspected.
func (i Inspection) For(registrant string) Inspection {
	for _, u := range i.Units {
		if u.Registrant == registrant && u.MetadataScheme != "" {
			i.MetadataScheme = u.MetadataScheme
		}
	}
	return i
}

func (i Inspection) validate() error {
	if i.ClamdMaxBytes < 0 {
		return fmt.Errorf("clamd_max_bytes is %d: want the daemon's MaxFileSize in bytes", i.ClamdMaxBytes)
	}
	for n, u := range i.Units {
		twice := slices.ContainsFunc(i.Units[:n], func(o UnitScheme) bool { return o.Registrant == u.Registrant })
		if twice || !strings.Contains(u.Registrant, "/") || u.MetadataScheme == "" && u.Columns == "" && u.CodeRule == "" {
			return invalid(fmt.Sprint("units.", n, ".registrant"), "registrant %q: want each once, as CODE/NAME, with metadata_scheme, columns or code_rule",
				u.Registrant)
		}
	}
	return nil
}

// Carriers is how often a sample of the carriers (载体) that were written in one year is read, and how large it is. The defaults are the most
// that the rules of the profession allow: optical discs after four years, all others after two, a tenth of them.
type Carriers struct {
	// Loaded are directories below which carriers appear when somebody loads them, such as /media. A restore or repair takes from there what this centre's
	// repositories lack, before it asks other centres. None by default. Relative paths are relative to the configuration file's directory.
	Loaded []string `yaml:"loaded" is:"path"`

	// Folders are the directories in and below which the node writes and reads the media of complete sets. Empty: /media and /mnt.
	Folders []string `yaml:"folders" is:"path"`

	OpticalEvery  time.Duration `yaml:"optical_every"`  // for optical discs, at most four years
	MagneticEvery time.Duration `yaml:"magnetic_every"` // for all others, at most two years
	SamplePercent int           `yaml:"sample_percent"` // of the carriers of a year
}

const year = 365 * 24 * time.Hour

func (c Carriers) validate() error {
	if c.OpticalEvery <= 0 || c.OpticalEvery > 4*year || c.MagneticEvery <= 0 || c.MagneticEvery > 2*year {
		return invalid("optical_every", "optical_every %s, magnetic_every %s; want at most %s and %s", c.OpticalEvery, c.MagneticEvery, 4*year, 2*year)
	}
	if c.SamplePercent < 10 || c.SamplePercent > 100 {
		return invalid("sample_percent", "sample_percent %d, want 10 to 100", c.SamplePercent)
	}
	return nil
}

// Preservation (长期保存) is how a centre looks after the records that it keeps: each is read from the repository as for a restore, compared with
// its certificate and inspected, the one whose last inspection is oldest first. Restores and backups go before it.
type Preservation struct {
	// Every is how long after its last inspection a record is due for the next.
	// Default 8760h, at least 24h; 0: none is made unless an officer asks for it.
	Every time.Duration `yaml:"every"`

	// BytesPerSecond is how fast records are read, in the mean. Default 16 MiB; 0: as fast as the disk gives them.
	BytesPerSecond int64 `yaml:"bytes_per_second"`

	// Hours are those in which inspections begin, in UTC+8, such as 20-6 for the night. Empty (default): all.
	Hours string `yaml:"hours"`

	// Scheme is a YAML file with the items that are looked at, and the formats that can be kept for long. Empty: the scheme for 长期保存 that comes with
	// the program. Relative paths are relative to the configuration file's directory.
	Scheme string `yaml:"scheme" is:"path"`
}

// Open reports whether an inspection may begin at an instant.
func (p Preservation) Open(at time.Time) bool { return Link{Hours: p.Hours}.Fits(at) }

func (p Preservation) validate() error {
	if p.Every != 0 && p.Every < 24*time.Hour || p.BytesPerSecond < 0 {
		return invalid("every", "every %s, bytes_per_second %d; want at least 24h or 0, and nothing negative", p.Every, p.BytesPerSecond)
	}
	if _, _, err := hoursOf(p.Hours); err != nil {
		return invalid("hours", "%v", err)
	}
	return nil
}

// Logbook is how much one caller may do before a node has the auditor look.
type Logbook struct {
	// AlarmRefusals is how often one is refused within ten minutes. Default 20; 0 = never an alarm.
	AlarmRefusals int `yaml:"alarm_refusals"`

	// AlarmReads is how many records and submissions one is shown within an hour. Default 10000; 0 = never an alarm.
	AlarmReads int `yaml:"alarm_reads"`

	// Syslog sends every entry to the institution's collector too.
	Syslog Syslog `yaml:"syslog"`
}

// Endpoint is where a port listens and how others reach it.
type Endpoint struct {
	Listen string `yaml:"listen"` // host:port on this machine
	// Advertise is the host:port others dial. Default: Listen. Required when Listen has no host that others can reach. After a
	// change, the next start tells the network.
	Advertise string `yaml:"advertise"`
}

// Local returns where the port is reached from this machine: on the loopback address if it listens everywhere.
func (e Endpoint) Local() string {
	if host, port, err := net.SplitHostPort(e.Listen); err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return e.Listen
}

// Division is the administrative division of a founder.
type Division struct {
	Name       string `yaml:"name"`        // such as 长沙县
	Parent     string `yaml:"parent"`      // code of the division above it: its city, or its province
	ParentName string `yaml:"parent_name"` // of a parent that is not built in, such as 长沙市
}

// Domain is a declared failure domain. Two copies that share any non-empty value count as one place.
type Domain struct {
	Site          string `yaml:"site"`          // building
	Power         string `yaml:"power"`         // power feed
	Array         string `yaml:"array"`         // disk array
	Administrator string `yaml:"administrator"` // organisation or duty that holds the administrator's rights
}

// Default returns the values that hold where a file says nothing.
func Default() Config {
	return Config{
		Peer:            Endpoint{Listen: "0.0.0.0:7400"},
		Gossip:          Endpoint{Listen: "0.0.0.0:7401"},
		Web:             Endpoint{Listen: "0.0.0.0:7443"},
		Timing:          "wan",
		LogLevel:        "info",
		StateCacheBytes: 16 << 20,
		ReserveBytes:    2 << 30,

		KeepUnfinished:    7 * 24 * time.Hour,
		UnfinishedBytes:   512 << 30,
		KeepAnnounced:     30 * 24 * time.Hour,
		KeepTurnedDown:    90 * 24 * time.Hour,
		CancellationValid: 7 * 24 * time.Hour,
		KeepConverted:     3*year + 24*time.Hour,
		DisposalWait:      30 * 24 * time.Hour,
		CaseDeadlineYears: 1,

		AutomaticVerification: true,
		TimeStamps:            TimeStamps{Every: time.Hour, RenewBefore: 90 * 24 * time.Hour},
		Traces:                Traces{Percent: 1},
		Viewer:                Viewer{Timeout: 30 * time.Second, MemoryBytes: 1 << 30},
		Conversion:            Conversion{LibreOffice: "soffice", Ghostscript: "gs", Timeout: 10 * time.Minute, MemoryBytes: 2 << 30},
		RepositoryBytes:       256 << 30,
		ScrubEvery:            30 * 24 * time.Hour,
		ScrubRate:             8 << 20,
		AuditEvery:            24 * time.Hour,
		DrillEvery:            30 * 24 * time.Hour,
		CompareEvery:          24 * time.Hour,
		Carriers:              Carriers{OpticalEvery: 4 * year, MagneticEvery: 2 * year, SamplePercent: 10},
		Preservation:          Preservation{Every: year, BytesPerSecond: 16 << 20},
		Accounts: Accounts{
			PasswordLength: 12, PasswordAge: 90 * 24 * time.Hour, PasswordHistory: 5, LockAfter: 5, LockFor: 15 * time.Minute,
			Idle: 30 * time.Minute, Session: 12 * time.Hour,
		},
		Logbook:       Logbook{AlarmRefusals: 20, AlarmReads: 10_000},
		Notifications: Notifications{SMTP: SMTP{TLS: "starttls"}},
	}
}

var code = regexp.MustCompile(`^[1-9][0-9]{5}$`)

// Validate reports the first value that cannot work and fills in what follows from others (advertised addresses).
func (c *Config) Validate() error {
	if c.DataDir == "" {
		return invalid("data_dir", "data_dir is empty: name the directory that holds this node's data")
	}
	if !code.MatchString(c.Centre) {
		return invalid("centre", "centre %q is not a six-digit GB/T 2260 code", c.Centre)
	}
	for _, e := range []struct {
		key string
		ep  *Endpoint
	}{{"peer", &c.Peer}, {"gossip", &c.Gossip}, {"web", &c.Web}} {
		if _, _, err := net.SplitHostPort(e.ep.Listen); err != nil {
			return invalid(e.key+".listen", "%s.listen %q: %v", e.key, e.ep.Listen, err)
		}
		if e.ep.Advertise == "" {
			e.ep.Advertise = e.ep.Listen
		}
		if _, _, err := net.SplitHostPort(e.ep.Advertise); err != nil {
			return invalid(e.key+".advertise", "%s.advertise %q: %v", e.key, e.ep.Advertise, err)
		}
	}
	if (c.WebCertificate == "") != (c.WebKey == "") {
		return invalid("web_certificate", "web_certificate and web_key go together")
	}
	if !(math.Abs(c.Longitude) <= 180) {
		return invalid("longitude", "longitude %v is no place on earth", c.Longitude)
	}
	if !(math.Abs(c.Latitude) <= 90) {
		return invalid("latitude", "latitude %v is no place on earth", c.Latitude)
	}
	switch c.Timing {
	case "wan", "lan":
	default:
		return invalid("timing", "timing %q, want wan or lan", c.Timing)
	}
	switch c.LogLevel {
	case "debug", "info", "warn", "error":
	default:
		return invalid("log_level", "log_level %q, want debug, info, warn or error", c.LogLevel)
	}
	if c.StateCacheBytes < 1<<20 {
		return invalid("state_cache_bytes", "state_cache_bytes %d, want at least 1 MiB", c.StateCacheBytes)
	}
	if c.ReserveBytes < 0 {
		return invalid("reserve_bytes", "reserve_bytes %d is negative", c.ReserveBytes)
	}
	if c.KeepUnfinished < 0 || c.UnfinishedBytes < 0 {
		return invalid("keep_unfinished", "keep_unfinished %s, unfinished_bytes %d: neither may be negative", c.KeepUnfinished, c.UnfinishedBytes)
	}
	if c.KeepAnnounced <= 0 {
		return invalid("keep_announced", "keep_announced %s: nothing could come in parts; give the time that units have for the next one", c.KeepAnnounced)
	}
	if c.KeepTurnedDown < 0 {
		return invalid("keep_turned_down", "keep_turned_down %s is negative", c.KeepTurnedDown)
	}
	if c.CertificateCopies < 0 {
		return invalid("certificate_copies", "certificate_copies %d is negative", c.CertificateCopies)
	}
	if c.CancellationValid < time.Minute || c.CancellationValid > 90*24*time.Hour {
		return invalid("cancellation_valid", "cancellation_valid %s, want 1m to 2160h", c.CancellationValid)
	}
	if c.RepositoryBytes < 0 {
		return invalid("repository_bytes", "repository_bytes %d is negative", c.RepositoryBytes)
	}
	if c.ScrubRate < 0 {
		return invalid("scrub_rate", "scrub_rate %d is negative", c.ScrubRate)
	}
	if c.KeepConverted < 0 {
		return invalid("keep_converted", "keep_converted %s is negative", c.KeepConverted)
	}
	if c.DisposalWait < 0 || c.DisposalWait > 10*366*24*time.Hour {
		return invalid("disposal_wait", "disposal_wait %s, want 0 to ten years", c.DisposalWait)
	}
	if len(c.Witnesses) > maxWitnesses {
		return invalid("witnesses", "%d witnesses, at most %d", len(c.Witnesses), maxWitnesses)
	}
	if i := slices.IndexFunc(c.Witnesses, func(w Witness) bool { return w.VKey == "" || w.URL == "" }); i >= 0 {
		return invalid(fmt.Sprint("witnesses.", i), "a witness needs vkey and url")
	}
	if c.CaseDeadlineYears < 1 || c.CaseDeadlineYears > 2 {
		return invalid("case_deadline_years", "case_deadline_years %d, want 1 or 2", c.CaseDeadlineYears)
	}
	if c.LookBackYears < 0 || c.LookBackYears > 100 {
		return invalid("look_back_years", "look_back_years %d, want 0 to 100", c.LookBackYears)
	}
	if c.Logbook.AlarmRefusals < 0 || c.Logbook.AlarmReads < 0 {
		return invalid("logbook", "logbook: alarm_refusals %d, alarm_reads %d: neither may be negative", c.Logbook.AlarmRefusals, c.Logbook.AlarmReads)
	}
	if c.PullBytesPerSecond < 0 {
		return invalid("pull_bytes_per_second", "pull_bytes_per_second %d is negative", c.PullBytesPerSecond)
	}
	for i, l := range c.Links {
		if err := l.validate(); err != nil {
			return below("links."+strconv.Itoa(i), err)
		}
	}
	if err := c.validateVolumes(); err != nil {
		return below("volumes", err)
	}
	if err := validateQuotas(c.Quotas); err != nil {
		return below("quotas", err)
	}
	for key, every := range map[string]time.Duration{"scrub_every": c.ScrubEvery, "audit_every": c.AuditEvery, "drill_every": c.DrillEvery, "compare_every": c.CompareEvery} {
		if every != 0 && every < time.Second {
			return invalid(key, "%s %s: want 0 for never, or a second at least", key, every)
		}
	}
	faults := []error{
		below("carriers", c.Carriers.validate()), below("accounts", c.Accounts.validate()), below("preservation", c.Preservation.validate()),
		below("time_stamps", c.TimeStamps.validate()), below("notifications", c.Notifications.validate()), below("traces", c.Traces.validate()),
		below("standing_statement", c.StandingStatement.validate()),
		below("inspection", c.Inspection.validate()), below("viewer", c.Viewer.validate()), below("conversion", c.Conversion.validate()),
		c.validateNetwork(), c.validatePublicURL(),
	}
	return cmp.Or(faults...)
}

// Traces says where OpenTelemetry spans go.
type Traces struct {
	// Collector is a URL that takes OTLP over HTTP, such as http://127.0.0.1:4318/v1/traces.
	Collector string `yaml:"collector" is:"private"`
	// Percent is how many of a hundred calls are traced. Default 1.
	Percent int `yaml:"percent"`
}

func (t Traces) validate() error {
	switch {
	case t.Collector != "" && !isWebAddress(t.Collector):
		return invalid("collector", "collector: want http://… or https://…")
	case t.Percent < 0 || t.Percent > 100:
		return invalid("percent", "percent %d, want 0 to 100", t.Percent)
	}
	return nil
}

func isWebAddress(text string) bool {
	u, err := url.Parse(text)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != ""
}

func (t TimeStamps) validate() error {
	if len(t.Authorities) > 0 && (t.Every < time.Second || t.RenewBefore < 0) {
		return invalid("every", "every %s, renew_before %s; want at least 1s and nothing negative", t.Every, t.RenewBefore)
	}
	for i, a := range t.Authorities {
		if !isWebAddress(a.URL) {
			return invalid(fmt.Sprint("authorities.", i, ".url"), "url %q, want http://… or https://…", a.URL)
		}
		if a.Roots == "" {
			return invalid(fmt.Sprint("authorities.", i, ".roots"), "roots of %s is empty: name the file with its root certificates", a.URL)
		}
	}
	return nil
}

// Path returns a path below DataDir.
func (c Config) Path(elem ...string) string {
	return filepath.Join(append([]string{c.DataDir}, elem...)...)
}

// ProxyURL returns Proxy as a URL, empty if there is none.
func (c Config) ProxyURL() string {
	if c.Proxy == "" {
		return ""
	}
	return "http://" + c.Proxy
}

// CheckDataDir returns an error if DataDir is empty or missing, as when its disk is not mounted. It writes nothing.
func (c Config) CheckDataDir() error { return datadisk.Check(c.DataDir) }

// MakeDataDir creates DataDir with mode 0700. It refuses one that others may read, or whose disk is known not to be mounted.
func (c Config) MakeDataDir() error {
	if err := datadisk.CheckNew(c.DataDir); err != nil {
		return err
	}
	if err := os.MkdirAll(c.DataDir, 0o700); err != nil {
		return fmt.Errorf("create data_dir: %w", err)
	}
	info, err := os.Stat(c.DataDir)
	if err != nil {
		return fmt.Errorf("data_dir: %w", err)
	}
	if info.Mode().Perm()&0o077 != 0 {
		return invalid("data_dir", "data_dir %s has mode %04o: see that its disk is mounted, then run chmod 0700 on it, keys lie there",
			c.DataDir, info.Mode().Perm())
	}
	return nil
}
