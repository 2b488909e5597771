package cluster

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"dengbei/node/config"
	"dengbei/node/internal/fixture"
	"dengbei/registry"
)

func TestInviteeGetsUnregisteredAddresses(t *testing.T) {
	state, _ := fixture.LogOf(t, 0)
	for _, c := range fixture.Joining(t, fixture.CA(), fixture.MemberOf(t, "330100")) {
		fixture.Apply(t, state, c)
	}
	replica := func() *registry.State { return state }
	inviter := &Service{serverID: "330000-1", members: NewMembership(nil, replica)}
	inviter.cfg.Peer.Advertise = "127.0.0.1:2"
	other, err := state.Member("330100")
	fixture.Must(t, err)
	inviter.members.UseAddress(other, "127.0.0.1:3")
	named, err := inviter.MembersAsDialled()
	fixture.Must(t, err)

	invitee := NewMembership(named, replica)
	for id, want := range map[string]string{"330000-1": "127.0.0.1:2", "330100-2": "127.0.0.1:3"} {
		if got, err := invitee.Resolve(id); got != want {
			t.Errorf("Resolve(%s) = %s, %v; want %s", id, got, err, want)
		}
	}
	other.PeerAddress, other.AddressGeneration = "127.0.0.1:4", 1
	if got := invitee.peerAddress(other); got != other.GetPeerAddress() {
		t.Errorf("address after a registered change = %s; want %s", got, other.GetPeerAddress())
	}
}

func TestInvitationNamesTheAddressAfterTheRestart(t *testing.T) {
	file := filepath.Join(t.TempDir(), "node.yaml")
	configure := func(peer string) {
		text := "data_dir: data\ncentre: '330000'\ngossip: {listen: '127.0.0.1:8'}\nweb: {listen: '127.0.0.1:9'}\npeer: {listen: '" + peer + "'}\n"
		fixture.Must(t, os.WriteFile(file, []byte(text), 0o600))
	}
	configure("127.0.0.1:1")
	cfg, err := config.Load(file)
	fixture.Must(t, err)
	for _, want := range [][]string{{"127.0.0.1:1"}, {"127.0.0.1:1", "127.0.0.1:2"}} {
		configure(want[len(want)-1])
		if got := (&Service{cfg: cfg}).invitingAddresses(); !slices.Equal(got, want) {
			t.Errorf("invitingAddresses = %v; want %v", got, want)
		}
	}
}
