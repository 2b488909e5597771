package routine

import (
	"cmp"
	"net"
	"strings"

	"dengbei/node/config"
	"dengbei/node/internal/host/weburl"
	"dengbei/node/nodepb"
	"dengbei/registry/registrypb"
	"dengbei/registry/text/typed"
)

func addressJobs() []Job {
	return []Job{
		view("addresses", "Endpoints/Show", "config check", addresses),
		form("addresses/change", "Endpoints/Change", "config check", changeAddress),
		form("addresses/peer", "Endpoints/SetPeerAddress", "config check", setPeerAddress),
		form("addresses/certificate", "Endpoints/InstallCertificate", "config check", installCertificate),
		view("members/connections", "Reachability/Show", "network connections", connections),
	}
}

func (r *Request) ownMember(all *nodepb.MembersReply) *registrypb.Member {
	return first(all.GetMembers(), func(m *nodepb.MemberStatus) bool { return m.GetMember().GetCode() == r.Me.GetCode() }).GetMember()
}

func addresses(r *Request) error {
	e, err := r.Endpoints.Show(r.Ctx, &nodepb.ShowEndpointsRequest{})
	all, unknown := r.members()
	if err := cmp.Or(err, unknown); err != nil {
		return err
	}
	if r.page.Actions = r.links("", "addresses/change", "addresses/peer", "addresses/certificate", "members/connections"); !e.GetWritable() {
		r.page.Lead, r.page.Actions = r.Text("settings.read_only"), r.links("", "members/connections")
	}
	own, s := r.ownMember(all), r.table("addresses.own", "", "addresses.port", "addresses.address", "addresses.state")
	row := func(port, configured, registered string) {
		state := Cell{Text: r.Text("addresses.registered"), Mood: good}
		if configured != registered {
			state = Cell{Text: r.Text("addresses.waits"), Code: registered, Mood: bad}
		} else if config.LocalOnly(configured) {
			state = text(r.Text("addresses.local"))
		}
		s.row(text(port), Cell{Code: configured}, state)
	}
	row(r.Text("addresses.peer"), e.GetPeerAddress(), own.GetPeerAddress())
	row(r.Text("addresses.gossip"), e.GetGossipAddress(), own.GetGossipAddress())
	row(r.Text("addresses.web"), e.GetWebAddress(), own.GetWebAddress())
	for _, proxy := range e.GetTrustedProxies() {
		s.row(text(r.Text("addresses.proxy")), Cell{Code: proxy}, Cell{})
	}
	r.webCertificate(e.GetCertificate())
	s = r.table("addresses.peers", "addresses.no_peers", "column.centre", "addresses.address")
	for _, p := range e.GetPeers() {
		s.row(text(r.Centre(p.GetCentre())), Cell{Code: p.GetAddress()})
	}
	return nil
}

func (r *Request) webCertificate(c *nodepb.WebCertificate) {
	s := r.table("addresses.certificate", "addresses.no_certificate", "addresses.names", "addresses.issuer", "addresses.until", "addresses.fingerprint")
	if c == nil {
		return
	}
	names, issuer := Cell{Code: strings.Join(c.GetNames(), " ")}, Cell{Code: c.GetIssuer()}
	if !c.GetNamesHost() {
		names.Text, names.Mood = r.Text("addresses.other_host"), bad
	}
	if c.GetSelfSigned() {
		issuer = text(r.Text("addresses.self_signed"))
	}
	s.row(names, issuer, text(day(c.GetUntilMillis())), Cell{Code: c.GetSha256()})
}

// endpointsForm returns the addresses, and a form that names their revision.
func (r *Request) endpointsForm() (*nodepb.EndpointSettings, *Form, error) {
	_, f, revision, err := r.settingsForm()
	if err != nil {
		return nil, nil, err
	}
	e, err := r.Endpoints.Show(r.Ctx, &nodepb.ShowEndpointsRequest{})
	if err == nil {
		e.Revision = revision
	}
	return e, f, err
}

// typedAddress reads a host:port as people type or paste it: in full-width characters, as a URL, or without the port.
func typedAddress(entered, defaultPort string) string {
	address := strings.ToLower(strings.ReplaceAll(typed.Narrow(strings.TrimSpace(entered)), "。", "."))
	address, isURL := strings.CutPrefix(address, "https://")
	if isURL {
		address, _, _ = strings.Cut(address, "/")
	}
	if _, _, err := net.SplitHostPort(address); err != nil && address != "" {
		return net.JoinHostPort(strings.Trim(address, "[]"), defaultPort)
	}
	return address
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}

func changeAddress(r *Request) error {
	e, f, err := r.endpointsForm()
	if err != nil {
		return err
	}
	port := portOf(e.GetPeerAddress())
	peer := typedAddress(f.Text("host", config.HostOf(e.GetPeerAddress()), required), port)
	f.Want(config.ValidAddress(peer) && portOf(peer) == port, "addresses.bad_host")
	entered, webPort := f.Text("web_address", "", optional), portOf(e.GetWebAddress())
	if strings.Contains(entered, "://") {
		webPort = "443"
	}
	web := typedAddress(entered, webPort)
	if f.Want(web == "" || config.ValidAddress(web), "addresses.bad_address"); !f.Accepted() {
		return nil
	}
	if e, err = r.Endpoints.Change(r.Ctx, &nodepb.ChangeEndpointsRequest{Revision: e.GetRevision(), Host: config.HostOf(peer), WebAddress: web}); err != nil {
		return err
	}
	r.result(good, r.Text("addresses.restarting"), r.Text("addresses.tell_units"))
	s := r.table("", "", "addresses.port", "addresses.address")
	s.row(text(r.Text("addresses.web")), Cell{Code: weburl.Origin(e.GetWebAddress()) + "/"})
	s.row(text(r.Text("addresses.peer")), Cell{Code: e.GetPeerAddress()})
	return nil
}

func setPeerAddress(r *Request) error {
	e, f, err := r.endpointsForm()
	others, unknown := r.otherCentres()
	if err := cmp.Or(err, unknown); err != nil {
		return err
	}
	p := &nodepb.LocalPeerAddress{Centre: f.Select("peer_centre", r.id(), required, others)}
	p.Address = typedAddress(f.Text("peer_address", "", optional), portOf(config.Default().Peer.Listen))
	if f.Want(p.GetAddress() == "" || config.ValidAddress(p.GetAddress()), "addresses.bad_address"); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Endpoints.SetPeerAddress(r.Ctx, &nodepb.SetPeerAddressRequest{Revision: e.GetRevision(), Peer: p})))
}

func installCertificate(r *Request) error {
	e, f, err := r.endpointsForm()
	if err != nil {
		return err
	}
	req := &nodepb.InstallCertificateRequest{Revision: e.GetRevision(), Certificate: f.File("web_certificate", required).Content}
	req.Key = f.File("web_key", optional).Content
	if req.Password = f.Password("web_password"); !f.Accepted() {
		return nil
	}
	return r.done(failure(r.Endpoints.InstallCertificate(r.Ctx, req)))
}

func connections(r *Request) error {
	all, err := r.Reachability.Show(r.Ctx, &nodepb.ShowReachabilityRequest{AllPairs: true})
	s := r.table("", "connections.alone", "column.centre", "connections.outgoing", "connections.incoming", "connections.others", "addresses.gossip")
	for _, p := range all.GetPeers() {
		code, _, _ := strings.Cut(p.GetOutgoing().GetServerId(), "-")
		out, others, gossip := r.connection(p.GetOutgoing()), Cell{Text: r.Text("connections.all"), Mood: good}, text(r.Text("connections.no_gossip"))
		if p.GetProvisional() {
			out.Note = r.Text("connections.provisional")
		}
		if p.GetOutgoingRelayed() {
			out.Code, out.Note = "", r.Text("connections.relayed")
		} else if out.Mood == bad {
			out.Links = r.links(code, "addresses/peer")
		}
		in := r.connection(p.GetIncoming())
		if p.GetIncomingRelayed() {
			in.Code, in.Note = "", r.Text("connections.relayed")
		}
		var failed []string
		for _, c := range p.GetFailed() {
			failed = append(failed, r.Centre(c.GetServerId()))
			others = Cell{Text: r.Text("connections.failed", r.list(failed)), Mood: bad}
		}
		if p.GetIncoming() == nil {
			others = r.connection(nil)
		}
		if p.GetGossip() {
			gossip = text(r.Text("members.online"))
		}
		s.row(text(r.Centre(code)), out, in, others, gossip)
	}
	return err
}

func (r *Request) connection(c *nodepb.Connection) Cell {
	cell := Cell{Text: r.word("connection", strings.ToLower(c.GetResult().String())), Code: c.GetAddress()}
	if c.GetResult() == nodepb.Connection_CONNECTED {
		cell.Mood = good
	} else if c.GetResult() != nodepb.Connection_UNTESTED {
		cell.Mood = bad
	}
	return cell
}

// asksForAddress shows, in place of the invitation form, that this centre has no address which another machine could dial.
func (r *Request) asksForAddress() bool {
	if r.Post || r.id() == "local" {
		return false
	}
	e, err := r.Endpoints.Show(r.Ctx, &nodepb.ShowEndpointsRequest{})
	if err != nil || !config.LocalOnly(e.GetPeerAddress()) {
		return false
	}
	s := r.result(bad, r.Text("invitation.loopback"))
	s.Actions = append(r.links("", "addresses/change"), Link{Text: r.Text("invitation.same_machine"), Href: href(r.job.Path, "local")})
	return true
}
