package admin

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"dengbei/cmd/dengbei/internal/backup"
	"dengbei/cmd/dengbei/internal/cli"
	"dengbei/cmd/dengbei/term"
	"dengbei/node"
	"dengbei/node/config"
	"dengbei/node/identity"
	"dengbei/node/nodepb"
	"dengbei/node/rpc"
	"dengbei/registry"
)

func networkCommand(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{Use: "network", Short: "found a network, invite and remove centres, see who is there"}
	cmd.AddCommand(networkInitCommand(a), networkInviteCommand(a), networkMembersCommand(a), networkStatusCommand(a), networkConnectionsCommand(a),
		networkTakeCACommand(a), networkPromoteCommand(a), networkDemoteCommand(a), networkRemoveCommand(a), networkApproveRemovalCommand(a),
		networkDrainCommand(a), networkTransferLeadershipCommand(a), networkRecoverCommand(a), networkSnapshotCommand(a), divisionCommand(a),
		networkCertifyAloneCommand(a), networkConfirmDateCommand(a), regionCommand(a))
	return cmd
}

func networkInitCommand(a *cli.App) *cobra.Command {
	var file string
	var opt node.FoundOptions
	cmd := &cobra.Command{
		Use:   "init --config FILE --name NAME [--origin ORIGIN]",
		Short: "found a network: its CA, its keys and its first voter, here",
		Long: `Found a network on this machine: the CA, the gossip key, the key of the log and the first voter. This is done once in the
life of a network, usually at the province. The CA's key stays in this node's data directory: keep a copy off-line.
A city or county outside Zhejiang states its name and parent under "division" in the configuration.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if opt.Name == "" {
				return term.Usagef("give --name NAME")
			}
			c, err := loadConfig(file)
			if err != nil {
				return err
			}
			f, err := node.Found(c, opt)
			repeated := errors.Is(err, node.ErrEnrolled)
			if repeated {
				f, err = node.FoundedAs(c, opt)
			}
			if err != nil {
				return fmt.Errorf("found network %s: %w", opt.Name, err)
			}
			v := struct {
				ServerID    string `json:"server_id"`
				Origin      string `json:"origin"`
				Fingerprint string `json:"ca_fingerprint"`
			}{f.ServerID, f.Origin, f.CAFingerprint}
			return a.Print(v, func(w io.Writer) {
				fmt.Fprintf(w, "network\t%s\nlog\t%s\nfirst voter\t%s\nCA fingerprint\t%s\n", opt.Name, v.Origin, v.ServerID, v.Fingerprint)
				if repeated {
					a.Note("this network is founded already, and nothing was changed")
					return
				}
				fmt.Fprintln(w, firstSignIn)
			})
		},
	}
	f := cmd.Flags()
	f.StringVar(&file, "config", "", "configuration `FILE` of the first voter (required)")
	f.StringVar(&opt.Name, "name", "", "`NAME` of the network: a-z, 0-9, dot, hyphen (required)")
	f.StringVar(&opt.Origin, "origin", "", "name of the public log in every certificate, for ever, such as archives.zj.example/log (default: NAME/registry/1)")
	f.Uint32Var(&opt.Quorum, "quorum", 0, "cosignatures a certificate needs (0 = a majority of the voters)")
	return cmd
}

func networkInviteCommand(a *cli.App) *cobra.Command {
	var voter, replace bool
	var valid time.Duration
	var name, parent, parentName string
	cmd := &cobra.Command{
		Use:   "invite CODE",
		Short: "make a single-use token that enrols the centre CODE",
		Long: `Make a token with which the centre of this GB/T 2260 code enrols once. With --replace the centre's present identity is revoked
by this very command: use it after a machine was lost. A centre that answers is not lost, and is not replaced: see "network remove". The
token is a secret until it is used. A division that the table lacks is entered with --name and --parent; see "network division".
For a centre that is a member the command prints no token, and exits with 0. "network region" invites several centres at once.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if valid < 0 || valid > 0 && valid < time.Second {
				return term.Usagef("--valid %v: want at least one second", valid)
			}
			return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error {
				r, err := c.Network.Invite(cmd.Context(), &nodepb.InviteRequest{
					Code: args[0], Voter: voter, Replace: replace, ValidSeconds: int64(valid / time.Second), Name: name, Parent: parent, ParentName: parentName,
				})
				if errors.Is(err, registry.ErrActiveMember) && !replace {
					return showInvitedMember(cmd.Context(), a, c, args[0], cmd.Flags().Changed("voter"), voter)
				}
				if err != nil {
					return fmt.Errorf("invite %s: %w", args[0], err)
				}
				v := struct {
					Token   string `json:"token"`
					Expires string `json:"expires_at"`
					Revoked string `json:"revoked_server_id,omitempty"`
				}{r.GetToken(), term.Instant(r.GetExpiresAtMillis()), r.GetRevokedServerId()}
				return a.Print(v, func(w io.Writer) {
					fmt.Fprintln(w, v.Token)
					if v.Revoked != "" {
						a.Note("revoked: %s", v.Revoked)
					}
					a.Note("valid until %s, for one enrolment of %s", v.Expires, args[0])
					if t, err := identity.ParseToken(v.Token); err == nil && slices.ContainsFunc(t.Addresses, config.LocalOnly) {
						a.Note("it works only on this machine: for another, give this centre its real address in peer.listen and peer.advertise, restart it and invite again")
					}
				})
			})
		},
	}
	a.AddTargetFlags(cmd)
	cmd.Flags().StringVar(&name, "name", "", "`NAME` of the division, if the table lacks it")
	cmd.Flags().StringVar(&parent, "parent", "", "`CODE` of the division above it")
	cmd.Flags().StringVar(&parentName, "parent-name", "", "`NAME` of that parent, if the table lacks it too")
	cmd.Flags().BoolVar(&voter, "voter", false, "the centre will vote")
	cmd.Flags().BoolVar(&replace, "replace", false, "revoke the centre's present identity")
	cmd.Flags().DurationVar(&valid, "valid", time.Hour, "how long the token may be used")
	return cmd
}

// showInvitedMember answers the invitation of a centre that has joined. It has no token to print.
func showInvitedMember(ctx context.Context, a *cli.App, c *rpc.Client, code string, voteAsked, voter bool) error {
	all, err := c.Network.Members(ctx, &nodepb.MembersRequest{Level: nodepb.ReadLevel_LINEARIZABLE})
	if err != nil {
		return fmt.Errorf("invite %s: %w", code, err)
	}
	i := slices.IndexFunc(all.GetMembers(), func(m *nodepb.MemberStatus) bool { return m.GetMember().GetCode() == code })
	if i < 0 {
		return fmt.Errorf("invite %s: it has just left the network, repeat the command: %w", code, term.ErrFalse)
	}

	m := memberOf(all.GetMembers()[i])
	vote, change := "without a vote", "promote"
	if m.Voter {
		vote, change = "with a vote", "demote"
	}
	if voteAsked && m.Voter != voter {
		return fmt.Errorf("invite %s: it is a member already, but %s: see `dengbei network %s`: %w", code, vote, change, term.ErrFalse)
	}
	return a.Print(map[string]any{"member": m}, func(io.Writer) {
		a.Note("%s is a member already, %s, and needs no token; if its machine is lost, invite it with --replace", m.ServerID, vote)
	})
}

func networkTakeCACommand(a *cli.App) *cobra.Command {
	var file string
	var shares []string
	var reader *backup.ShareReader
	cmd := &cobra.Command{
		Use:   "take-ca [DIR] --config FILE",
		Short: "put the network's CA on this voter, from a copy of its directory or from escrow",
		Long: `Copy the network's CA from DIR, a copy of the directory "ca" of the node that had it, to this node, which must be a voter.
Restart the node then: from that moment the network has centres invited and credentials issued here. Use it when the machine with
the CA is lost, or before it is replaced; what is left of the CA there works no more.

Without DIR, stop the node and give the holders' share files. A CA that comes from escrow issues nothing until "key rotate-ca"
has replaced it, because whoever combines the shares can read its key.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			escrowed := len(args) == 0
			if escrowed != (len(shares) > 0) || !escrowed && len(reader.Identities) > 0 || reader.LacksIdentity(shares) {
				return term.Usagef("give either DIR, or --share FILE for each share and --identity FILE for each officer's key")
			}
			c, err := loadConfig(file)
			if err != nil {
				return err
			}
			if escrowed {
				err = recoverCA(c, shares, reader)
			} else {
				err = node.TakeCA(c, args[0])
			}
			if err != nil {
				return fmt.Errorf("take the network's CA: %w", err)
			}
			v := struct {
				Dir string `json:"dir"`
			}{c.Path("ca")}
			return a.Print(v, func(w io.Writer) {
				if escrowed {
					fmt.Fprintf(w, "the CA is in %s: start this node, and replace the CA with `dengbei key rotate-ca`\n", v.Dir)
					return
				}
				fmt.Fprintf(w, "the CA is in %s: restart this node, and keep a copy off-line\n", v.Dir)
			})
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "configuration `FILE` of this node (required)")
	cmd.Flags().StringArrayVar(&shares, "share", nil, "share `FILE` from the console or from escrow split --ca; once per share")
	reader = backup.NewShareReader(a, cmd)
	cmd.Flags().StringArrayVar(&reader.Identities, "identity", nil, "`FILE` with an officer's age key; once per officer")
	return cmd
}

func recoverCA(c config.Config, shares []string, reader *backup.ShareReader) error {
	secret, err := reader.Combine(shares, true)
	if err != nil {
		return err
	}
	return node.RecoverCA(c, secret)
}

type memberView struct {
	Code     string `json:"code"`
	Serial   uint64 `json:"serial"`
	ServerID string `json:"server_id"`
	Voter    bool   `json:"voter"`
	Role     string `json:"raft_role"`
	Alive    bool   `json:"alive"`
	Peer     string `json:"peer_address"`
	Web      string `json:"web_address"`
	Enrolled string `json:"enrolled_at"`
	Revoked  string `json:"revoked_at,omitempty"`
	Reason   string `json:"revoked_reason,omitempty"`

	OutgoingOnly bool `json:"outgoing_only,omitempty"`

	Level    uint32       `json:"level"`
	Draining string       `json:"draining_since,omitempty"`
	Removal  *removalView `json:"removal,omitempty"`
}

func memberOf(s *nodepb.MemberStatus) memberView {
	m := s.GetMember()
	return memberView{
		Code: m.GetCode(), Serial: m.GetSerial(), ServerID: s.GetServerId(), Voter: m.GetVoter(), Role: s.GetRaftRole(), Alive: s.GetAlive(),
		Peer: m.GetPeerAddress(), Web: m.GetWebAddress(), Enrolled: term.Instant(m.GetEnrolledAtMillis()), Revoked: term.Instant(m.GetRevokedAtMillis()),
		Reason: m.GetRevokedReason(), Level: max(m.GetLevel(), 1), Draining: term.Instant(m.GetDrainingSinceMillis()), Removal: removalOf(s),
		OutgoingOnly: m.GetOutgoingOnly(),
	}
}

func networkMembersCommand(a *cli.App) *cobra.Command {
	var all bool
	var level string
	cmd := &cobra.Command{
		Use:   "members",
		Short: "list the centres of the network",
		RunE: func(cmd *cobra.Command, _ []string) error {
			l, err := cli.ReadLevel(level)
			if err != nil {
				return err
			}
			return a.WithNode(cmd.Context(), cli.AsOperator, func(c *rpc.Client) error {
				r, err := c.Network.Members(cmd.Context(), &nodepb.MembersRequest{All: all, Level: l})
				if err != nil {
					return fmt.Errorf("list members: %w", err)
				}
				v := struct {
					Leader   string       `json:"leader"`
					CAHolder string       `json:"ca_holder"`
					Applied  uint64       `json:"applied_index"`
					Members  []memberView `json:"members"`
				}{r.GetLeader(), r.GetCaHolder(), r.GetAppliedIndex(), []memberView{}}
				for _, m := range r.GetMembers() {
					v.Members = append(v.Members, memberOf(m))
				}
				return a.Print(v, func(w io.Writer) {
					fmt.Fprintln(w, "MEMBER\tROLE\tALIVE\tPEER\tENROLLED\tREVOKED")
					for _, m := range v.Members {
						fmt.Fprintf(w, "%s\t%s\t%v\t%s\t%s\t%s\n", m.ServerID, m.Role, m.Alive, term.Safe(m.Peer), m.Enrolled, m.Revoked)
					}
					for _, m := range v.Members {
						if m.Removal != nil {
							fmt.Fprintf(w, "\n%s:\n", m.ServerID)
							m.Removal.text(w)
						}
					}
					for _, m := range r.GetBeingReplaced() {
						a.Note("centre %s is being replaced, and counts until it enrols or is removed", m.GetMember().GetCode())
					}
					a.Note("the network's CA is at %s", v.CAHolder)
				})
			})
		},
	}
	a.AddTargetFlags(cmd)
	cmd.Flags().BoolVar(&all, "all", false, "also revoked members")
	cli.AddLevelFlag(cmd, &level)
	return cmd
}

type statusView struct {
	Network       string        `json:"network"`
	ServerID      string        `json:"server_id"`
	Code          string        `json:"code"`
	Leader        string        `json:"leader"`
	Quorum        bool          `json:"quorum"`
	Applied       uint64        `json:"applied_index"`
	Registrations uint64        `json:"registrations"`
	LogSize       uint64        `json:"log_size"`
	LogRoot       string        `json:"log_root"`
	Published     uint64        `json:"published_size"`
	StateChain    string        `json:"state_chain"`
	Waiting       uint64        `json:"waiting_submissions"`
	Queues        []queueView   `json:"queues"` // in the order in which work is done
	Recovering    bool          `json:"recovering"`
	Alarms        []string      `json:"alarms"`
	Holdings      []holdingView `json:"holdings"`
	Health        *healthView   `json:"health"` // null while nobody leads
}

type holdingView struct {
	Repository string `json:"repository"`
	Owner      string `json:"owner"`
	Files      uint64 `json:"files"`
	Missing    uint64 `json:"missing"`
	Receipted  uint64 `json:"receipted_sequence"`
	Registered uint64 `json:"registered_sequence"`
	LastError  string `json:"last_error,omitempty"`
}

func statusOf(r *nodepb.StatusReply) statusView {
	v := statusView{
		Network: r.GetNetwork(), ServerID: r.GetServerId(), Code: r.GetCode(), Leader: r.GetLeader(), Quorum: r.GetQuorum(),
		Applied: r.GetAppliedIndex(), Registrations: r.GetRegistrations(), LogSize: r.GetLogSize(), LogRoot: hex.EncodeToString(r.GetLogRoot()),
		Published: r.GetPublishedSize(), StateChain: hex.EncodeToString(r.GetStateChain()), Waiting: r.GetWaitingSubmissions(),
		Recovering: r.GetRecovering(), Alarms: term.OrEmpty(r.GetAlarms()), Holdings: []holdingView{}, Queues: []queueView{},
	}
	for _, h := range r.GetHoldings() {
		v.Holdings = append(v.Holdings, holdingView{h.GetRepository(), h.GetOwner(), h.GetFiles(), h.GetMissing(), h.GetReceiptedSequence(), h.GetRegisteredSequence(), h.GetLastError()})
	}
	for _, q := range r.GetQueues() {
		v.Queues = append(v.Queues, queueView{q.GetScope(), q.GetWaiting(), term.Instant(q.GetOldestMillis()), q.GetRegistered()})
	}
	return v
}

// queueView is how the submissions of the units of one scope get on.
type queueView struct {
	Scope      string `json:"scope"`
	Waiting    uint64 `json:"waiting"`
	Oldest     string `json:"oldest_received_at,omitempty"`
	Registered uint64 `json:"registered_of_24_hours"`
}

// since says when the oldest of what waits came.
func since(instant string) string {
	if instant == "" {
		return ""
	}
	return " since " + instant
}

func networkStatusCommand(a *cli.App) *cobra.Command {
	return a.WithClient(cli.AsOperator, &cobra.Command{
		Use:   "status",
		Short: "show how this node, what it holds and the other members are",
		Long: `Show this node's state, and how the leader finds the members: one is healthy that hears from the leader and keeps up. The exit status is 1 if the node has no quorum, is recovering, lacks files of a copy it must hold or could not
bring one up to date, or raises an alarm.`,
	}, func(ctx context.Context, c *rpc.Client, _ []string) error {
		r, err := c.Network.Status(ctx, &nodepb.StatusRequest{})
		if err != nil {
			return fmt.Errorf("node status: %w", err)
		}
		v := statusOf(r)
		if v.Health, err = healthOf(ctx, c); err != nil {
			return err
		}
		if err := a.Print(v, v.text); err != nil {
			return err
		}
		return v.wrong()
	})
}

func (v statusView) text(w io.Writer) {
	leader := v.Leader
	if leader == "" {
		leader = "none known"
	}
	fmt.Fprintf(w, "node\t%s of network %s\nleader\t%s\nquorum\t%v\n", v.ServerID, v.Network, leader, v.Quorum)
	fmt.Fprintf(w, "registrations\t%d, published %d\nlog root\t%s\nwaiting submissions\t%d\n", v.Registrations, v.Published, v.LogRoot, v.Waiting)
	for _, q := range v.Queues {
		if q.Waiting > 0 || q.Registered > 0 {
			fmt.Fprintf(w, "queue\t%s: %d waiting%s, %d of the last 24 hours registered\n", q.Scope, q.Waiting, since(q.Oldest), q.Registered)
		}
	}
	for _, h := range v.Holdings {
		fmt.Fprintf(w, "holds\t%s for %s: %d files, %d missing, receipt %d of %d %s\n", h.Repository, h.Owner, h.Files, h.Missing, h.Receipted, h.Registered, term.Safe(h.LastError))
	}
	v.Health.text(w)
	for _, alarm := range v.Alarms {
		fmt.Fprintf(w, "ALARM\t%s\n", term.Safe(alarm))
	}
}

// wrong names what a person should look at, nil if nothing.
func (v statusView) wrong() error {
	var missing uint64
	var behind *holdingView
	for _, h := range v.Holdings {
		missing += h.Missing
		if h.LastError != "" && h.Receipted < h.Registered {
			behind = &h
		}
	}
	switch {
	case !v.Quorum:
		return term.Falsef("node %s reaches no quorum: submissions are received, nothing is registered", v.ServerID)
	case v.Recovering:
		return term.Falsef("node %s is recovering", v.ServerID)
	case missing > 0:
		return term.Falsef("node %s lacks %d files of copies it must hold", v.ServerID, missing)
	case behind != nil: // without a source or a manifest no file is known to be missing
		return term.Falsef("node %s could not bring its copy of %s up to date: %s", v.ServerID, behind.Repository, term.Safe(behind.LastError))
	case len(v.Alarms) > 0:
		return term.Falsef("node %s raises %d alarms", v.ServerID, len(v.Alarms))
	}
	return nil
}
