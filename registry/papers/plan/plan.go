// Package plan makes the recovery plan of a centre (灾难恢复预案) from the registry, and prints it.
//
// Every centre has the registry, so every centre can print the plan of one that is gone. There is no secret in it: it says who has the keys, and
// never what they are.
package plan

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"time"

	"dengbei/registry"
	"dengbei/registry/registrypb"
)

// Plan is what whoever recovers a centre has to know.
type Plan struct {
	Network string    `json:"network"`
	Origin  string    `json:"origin"`         // name of the log
	CA      string    `json:"ca_fingerprint"` // SHA-256 of the network's CA certificate, hex
	Centre  string    `json:"centre"`
	Name    string    `json:"name"`
	Server  string    `json:"server_id"` // under which the centre was last enrolled
	AsOf    time.Time `json:"as_of"`     // registry time of the replica that it was made from

	// What the centre's people have written; see [registry.Reader.Plan].
	Contacts []string  `json:"contacts"`
	Shares   []string  `json:"shares"`
	Notes    []string  `json:"notes"`
	Changed  time.Time `json:"changed_at,omitzero"`

	Escrow   *Escrow   `json:"escrow,omitempty"`        // nil: the keys were never split
	Holders  []string  `json:"share_holders,omitempty"` // of that split
	Peers    []Peer    `json:"peers"`
	Copies   []Copy    `json:"copies"` // in the order in which they are brought back
	Carriers []Carrier `json:"carriers"`
	Sealed   bool      `json:"carriers_sealed"` // the keys at hand do not open what the registry has of them

	LastDrill time.Time `json:"last_drill,omitzero"`
	LastKeys  time.Time `json:"last_keys_drill,omitzero"`

	Recovery Recovery `json:"recovery,omitzero"`
}

// Recovery is what a node adds to the plan: how the centre would come back in the network as it is.
type Recovery struct {
	FromSet    bool `json:"from_set"`   // there is no other centre
	Forced     bool `json:"forced"`     // the majority of the voters would be lost
	Incomplete bool `json:"incomplete"` // the last entries of the registry may be lost too

	Line *Line `json:"line,omitempty"` // nil if no drill has measured it

	// Only the centre itself knows these.
	Answer   map[string][]string `json:"answer,omitempty"`   // whether it could be recovered now, in sentences by language
	Accounts []string            `json:"accounts,omitempty"` // of the plan's Holders
}

// Line is how fast a drill got copies back.
type Line struct {
	BytesPerSecond uint64    `json:"bytes_per_second"`
	Measured       time.Time `json:"measured_at"`
}

// Escrow is the newest split of a centre's keys.
type Escrow struct {
	Split     uint64    `json:"split"`
	Threshold uint32    `json:"threshold"`
	Shares    uint32    `json:"shares"`
	Made      time.Time `json:"made_at"`
}

// Peer is another centre that can help.
type Peer struct {
	Code    string `json:"code"`
	Name    string `json:"name"`
	Address string `json:"address"`
	CA      bool   `json:"ca,omitempty"` // it invites the centre again
	Voter   bool   `json:"voter,omitempty"`
	Holds   bool   `json:"holds,omitempty"` // copies of this centre's
}

// Copy is a repository of the centre and who has it.
type Copy struct {
	Repository string   `json:"repository"`
	Class      string   `json:"class"`
	Priority   int      `json:"priority"` // of the most urgent records in it, from 1
	Backups    uint64   `json:"backups"`
	SizeBytes  uint64   `json:"size_bytes"`
	Holders    []Holder `json:"holders"`
}

// Holder has a copy up to a backup.
type Holder struct {
	Code    string    `json:"code"`
	Backups uint64    `json:"backups"`
	At      time.Time `json:"confirmed_at"`
}

// Carrier is a disc, tape or drive that is a copy to count on.
type Carrier struct {
	Number     string `json:"number"`
	Repository string `json:"repository"`
	Set        string `json:"set"`
	Place      string `json:"place"`
}

// Of makes the plan of a centre, without its carriers. A code that was never enrolled gives an error matching [registry.ErrNotFound].
func Of(state *registry.State, code string) (*Plan, error) {
	network, err := state.Network()
	if err != nil {
		return nil, err
	}
	members, err := state.AllMembers()
	if err != nil {
		return nil, err
	}
	ca := sha256.Sum256(network.GetCaCertificate())
	p := &Plan{
		Network: network.GetName(), Origin: network.GetOrigin(), CA: hex.EncodeToString(ca[:]),
		Centre: code, Name: state.Divisions().FullName(code), AsOf: at(state.NowMillis()),
	}
	for _, m := range members {
		if m.GetCode() == code {
			p.Server = registry.MemberID(m) // the newest comes last
		}
	}
	if p.Server == "" {
		if _, err := state.Member(code); err != nil {
			return nil, err
		}
	}
	written, err := state.Plan(code)
	if err != nil && !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	p.Contacts, p.Shares, p.Notes, p.Changed = written.GetContacts(), written.GetShares(), written.GetNotes(), at(written.GetChangedAtMillis())
	e, err := state.Escrow(code, 0)
	if err == nil {
		p.Escrow = &Escrow{Split: e.GetNumber(), Threshold: e.GetThreshold(), Shares: e.GetShares(), Made: at(e.GetRegisteredAtMillis())}
		p.Holders = e.GetHolders()
	} else if !errors.Is(err, registry.ErrNotFound) {
		return nil, err
	}
	if err := p.addCopies(state); err != nil {
		return nil, err
	}
	p.addPeers(state.Divisions(), members, network.GetCaHolder())
	drills, err := state.Drills(code)
	for _, d := range drills {
		if d.GetKind() == registry.DrillOfKeys {
			p.LastKeys = at(d.GetRegisteredAtMillis())
		} else {
			p.LastDrill = at(d.GetRegisteredAtMillis())
		}
	}
	return p, err
}

func (p *Plan) addCopies(state *registry.State) error {
	repositories, err := state.Repositories(p.Centre)
	if err != nil {
		return err
	}
	for _, r := range repositories {
		manifests, err := state.Manifests(r.GetId(), 0, 0)
		if err != nil {
			return err
		}
		if len(manifests) == 0 {
			continue
		}
		head := manifests[len(manifests)-1]
		c := Copy{Repository: r.GetId(), Class: r.GetClass(), Priority: registry.Scope("").Priority(),
			Backups: head.GetSequence(), SizeBytes: head.GetSizeBytes()}
		for _, m := range manifests {
			c.Priority = min(c.Priority, registry.Scope(m.GetScope()).Priority())
		}
		// A record before the first backup lies in every copy.
		receipts, err := state.OffsiteCopies(&registrypb.Record{Repository: r.GetId()})
		if err != nil {
			return err
		}
		for _, x := range receipts {
			if x.GetHolder() != p.Centre {
				c.Holders = append(c.Holders, Holder{x.GetHolder(), x.GetManifestSequence(), at(x.GetVerifiedAtMillis())})
			}
		}
		p.Copies = append(p.Copies, c)
	}
	slices.SortStableFunc(p.Copies, func(a, b Copy) int { return cmp.Compare(a.Priority, b.Priority) })
	return nil
}

// addPeers lists whoever has the CA, copies or a vote, in this order.
func (p *Plan) addPeers(divisions *registry.DivisionTable, members []*registrypb.Member, caHolder string) {
	for _, m := range members {
		if !registry.Active(m) || m.GetCode() == p.Centre {
			continue
		}
		x := Peer{Code: m.GetCode(), Name: divisions.FullName(m.GetCode()), Address: m.GetPeerAddress(), CA: registry.MemberID(m) == caHolder, Voter: m.GetVoter()}
		x.Holds = slices.ContainsFunc(p.Copies, func(c Copy) bool {
			return slices.ContainsFunc(c.Holders, func(h Holder) bool { return h.Code == x.Code })
		})
		if x.CA || x.Voter || x.Holds {
			p.Peers = append(p.Peers, x)
		}
	}
	rank := func(x Peer) int {
		return slices.Index([]bool{x.CA, x.Holds, true}, true)
	}
	slices.SortStableFunc(p.Peers, func(a, b Peer) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Code, b.Code)) })
}

// at is an instant of the registry; 0 is none.
func at(millis int64) time.Time {
	if millis == 0 {
		return time.Time{}
	}
	return time.UnixMilli(millis).UTC()
}
