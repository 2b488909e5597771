package setup

import (
	"cmp"
	"errors"
	"io/fs"
	"math"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/internal/disaster/replacement"
	"dengbei/node/internal/host/datadisk"
	"dengbei/node/officer/account"
	"dengbei/node/status/message"
	"dengbei/registry"
	"dengbei/registry/text/typed"
)

// way is how a centre comes to be.
type way string

const (
	wayFound   way = "found"
	wayJoin    way = "join"
	wayRecover way = "recover"
)

func ways() []way { return []way{wayFound, wayJoin, wayRecover} }

// form is what was typed.
type form struct {
	Way        way       `json:"way"`
	Invitation string    `json:"invitation,omitempty"`
	Division   string    `json:"division,omitempty"` // name or code, from the list
	Unlisted   unlisted  `json:"unlisted,omitzero"`
	Authority  string    `json:"authority"`
	Archive    string    `json:"archive"`
	Storage    string    `json:"storage"`
	Officers   []officer `json:"officers"`
	Host       string    `json:"host"`
	PeerPort   string    `json:"peer_port"`
	GossipPort string    `json:"gossip_port"`
	Longitude  string    `json:"longitude,omitempty"`
	Latitude   string    `json:"latitude,omitempty"`
	Network    string    `json:"network,omitempty"`
	PublicURL  string    `json:"public_url,omitempty"`

	Distinct bool   `json:"distinct,omitempty"` // officers with similar names are different people
	Superior bool   `json:"superior,omitempty"` // with two people, the third share goes to an officer of the superior, not into an envelope
	Keeper   string `json:"keeper,omitempty"`   // of the envelope

	Media   []string `json:"media,omitempty"`    // folders of an offline set, in the place of a recovery code
	AllLost bool     `json:"all_lost,omitempty"` // no server of that set's network will run again
	Today   string   `json:"today,omitempty"`    // by people's calendar, to check this machine's clock

	shares replacement.Shares // of a recovery; never stored
}

// blankForm proposes the ports that lie as far below the web port as the defaults do.
func blankForm(dir, host string, webPort int) form {
	peer := webPort - 43
	if peer < 1024 {
		peer = 7400
	}
	return form{Storage: dir, Host: host, PeerPort: strconv.Itoa(peer), GossipPort: strconv.Itoa(peer + 1)}
}

func textOf(values url.Values, name string) string {
	return strings.TrimSpace(strings.ToValidUTF8(values.Get(name), "?"))
}

func readForm(w way, values url.Values) form {
	text := func(name string) string { return textOf(values, name) }
	ascii := func(name string) string { return typed.Compact(text(name)) } // undoes what an input method or a chat has added
	f := form{
		Way: w, Invitation: ascii("invitation"), Division: ascii("division"), Authority: text("authority"), Archive: text("archive"),
		Storage: text("storage"), Host: strings.Trim(ascii("host"), "[]"), PeerPort: ascii("peer"), GossipPort: ascii("gossip"),
		Longitude: ascii("longitude"), Latitude: ascii("latitude"), Network: strings.ToLower(ascii("network")),
		Unlisted: unlisted{Code: ascii("code"), Name: text("name"), City: ascii("parent"), CityName: text("parent_name")},
		Officers: readOfficers(w, values), Distinct: values.Has("distinct"), PublicURL: strings.ToLower(ascii("public_url")),
		Superior: w != wayFound && text("third") == "superior", Keeper: text("keeper"),
	}
	if w == wayRecover {
		f.Media, f.AllLost, f.Today = readFolders(values), text("all_lost") != "", ascii("today")
	}
	if w == wayRecover && !values.Has("name0") { // they are asked for once the registry names the share holders
		f.Officers = nil
	}
	if f.PublicURL != "" && !strings.Contains(f.PublicURL, "://") {
		f.PublicURL = "https://" + f.PublicURL
	}
	return f
}

// problem is what a person has to correct, as a text of the catalogue.
type problem struct {
	Key, Value string
	Role       identity.Role    // in place of Value
	Candidates []string         // divisions that may be meant
	Cause      *message.Message // says what is wrong, in either language
	Detail     string           // in English, for whoever is asked for help
}

// Error implements error.
func (p *problem) Error() string { return strings.TrimSpace(p.Key + " " + p.Value + " " + p.Detail) }

// plan checks the form. dir is where the configuration will lie, listen the address of the pages, and used the data directory of an
// earlier attempt.
func (f form) plan(dir string, listen *net.TCPAddr, used string) (plan, error) {
	p := plan{Form: f, DataDir: filepath.Clean(f.Storage)}
	if err := p.identify(); err != nil {
		return p, err
	}
	p.proposeNames()
	for _, name := range []string{p.Form.Authority, p.Form.Archive} {
		if name == "" && f.Way != wayRecover || !account.ValidFullName(name) {
			return p, &problem{Key: "problem.names"}
		}
	}
	if err := f.checkOfficers(); err != nil && (f.Way != wayRecover || f.Officers != nil) {
		return p, err
	}
	if f.PublicURL != "" && !config.ValidPublicURL(f.PublicURL) {
		return p, &problem{Key: "problem.public_url", Value: f.PublicURL}
	}
	if err := p.place(); err != nil {
		return p, err
	}
	if err := p.address(listen); err != nil {
		return p, err
	}
	return p, checkStorage(p.DataDir, dir, used)
}

// identify finds the centre's code and its network's name.
func (p *plan) identify() error {
	if len(p.Form.Media) > 0 {
		return p.identifyBySet()
	}
	if p.Form.Way == wayRecover && p.Form.Invitation == "" {
		return &problem{Key: "problem.code_or_media"}
	}
	if p.Form.Way != wayFound {
		token, err := identity.ParseToken(p.Form.Invitation)
		if err != nil {
			return &problem{Key: "problem.invitation"}
		}
		p.Code, p.Network = token.Code, token.Network
		return nil
	}
	if err := p.locate(); err != nil {
		return err
	}
	p.Network = cmp.Or(p.Form.Network, "dengbei-"+p.Code)
	if !validNetwork(p.Network, p.Code) {
		return &problem{Key: "problem.network"}
	}
	return nil
}

// place reads the coordinates. Without any, those of the division count, if the table has them.
func (p *plan) place() error {
	if p.Form.Longitude == "" && p.Form.Latitude == "" {
		if d, err := registry.BuiltinDivisions().Of(p.Code); err == nil {
			p.Longitude, p.Latitude = float64(d.LongitudeE6)/1e6, float64(d.LatitudeE6)/1e6
		}
		return nil
	}
	var errLongitude, errLatitude error
	p.Longitude, errLongitude = strconv.ParseFloat(p.Form.Longitude, 64)
	p.Latitude, errLatitude = strconv.ParseFloat(p.Form.Latitude, 64)
	if errLongitude != nil || errLatitude != nil || !(math.Abs(p.Longitude) <= 180 && math.Abs(p.Latitude) <= 90) {
		return &problem{Key: "problem.place"}
	}
	return nil
}

// address decides where the ports listen: where the pages do, unless those are on loopback and the centre is to be reached from outside.
// What would keep the node from starting is refused here, while it can be corrected.
func (p *plan) address(listen *net.TCPAddr) error {
	host := p.Form.Host
	if !config.ValidAddress(net.JoinHostPort(host, "1")) {
		return &problem{Key: "problem.host", Value: host}
	}
	reached, err := net.ResolveIPAddr("ip", host)
	if err != nil || reached.IP.IsUnspecified() {
		return &problem{Key: "problem.host", Value: host}
	}
	p.Bind = listen.IP.String()
	if listen.IP.IsUnspecified() || listen.IP.IsLoopback() && !reached.IP.IsLoopback() {
		p.Bind = "0.0.0.0"
	}
	p.Ports.Web = listen.Port
	taken := []int{listen.Port}
	for _, text := range []string{p.Form.PeerPort, p.Form.GossipPort} {
		port, err := strconv.Atoi(text)
		if err != nil || port < 1 || port > math.MaxUint16 || slices.Contains(taken, port) || !free(p.endpoint(port).Listen) {
			return &problem{Key: "problem.port", Value: text}
		}
		taken = append(taken, port)
	}
	p.Ports.Peer, p.Ports.Gossip = taken[1], taken[2]
	return nil
}

func free(address string) bool {
	tcp, err := net.Listen("tcp", address)
	if err != nil {
		return false
	}
	defer tcp.Close()
	udp, err := net.ListenPacket("udp", address)
	return err == nil && udp.Close() == nil
}

func checkStorage(storage, dir, used string) error {
	if !filepath.IsAbs(storage) {
		return &problem{Key: "problem.storage_path", Value: storage}
	}
	if storage == dir || storage == used {
		return nil
	}
	if err := datadisk.CheckMounted(storage); err != nil {
		return &problem{Key: "problem.storage_unmounted", Value: storage, Detail: err.Error()}
	}
	switch other, err := foreignEntry(storage); {
	case err != nil:
		return &problem{Key: "problem.storage", Value: storage, Detail: err.Error()}
	case other != "":
		return &problem{Key: "problem.storage_used", Value: storage}
	}
	return nil
}

// foreignEntry returns a name in dir that neither a new file system nor set-up has left there; nothing if there is none, or no dir.
func foreignEntry(dir string) (string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	for _, e := range entries {
		if !slices.Contains([]string{"lost+found", tokenFile, webCertificate, webKey}, e.Name()) && !strings.HasPrefix(e.Name(), ".tmp-") {
			return e.Name(), nil
		}
	}
	return "", nil
}
